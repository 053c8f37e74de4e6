package simulation

import (
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestEachMemberLogsWhenCopyingBeginsAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged testkit.Buffer
		w := newWorld(t, mirrored, 3, names)
		defer w.close()
		w.logger = slog.New(slog.NewTextHandler(&logged, nil))
		s := replicationScript{script: script{world: w, rng: rand.New(rand.NewPCG(1, 1))}}
		s.mend()
		s.settle()
		before := len(logged.String())
		s.halt(s.member())
		s.pass(settling)
		for _, line := range []string{"copying responses to their replicas", "has copied its responses"} {
			if text := logged.String()[before:]; strings.Count(text, line) != 2 {
				t.Errorf("want %q once from each of two members:\n%s", line, text)
			}
		}
	})
}

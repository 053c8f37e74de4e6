package copies_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/fleet/link"
)

func TestOnlyALeafThatKnowsHandlersGetsWhatOneGuards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web", "db")
		parent := member(t, nil, watched("r", f))
		released, current := orphan(t), leafOf(parent)
		released.minor = 1
		released.connect(parent)
		released.says("a", "web")
		current.says("a", "web")

		parent.needs.Store(link.MinorOfHandlers)
		f.Put("web", instance("guarded"))
		pass(time.Second)
		current.says("guarded", "web", onlyCached)
		current.says("a", "db")
		if a, err := released.ask("db"); err == nil {
			t.Errorf("a released leaf gets %v", a.Record)
		}
		if a, _ := released.ask("web"); strings.Contains(released.frames.got(), "guarded") || a.Record != nil && a.Record.Instances[0].ID != "a" {
			t.Error("a released leaf is sent a change")
		}
	})
}

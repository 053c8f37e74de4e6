package freeze_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/registry"
)

// audited returns an audit log, and a function that closes and reads it.
func audited(t *testing.T) (*audit.Log, func() []string) {
	o := audit.Defaults()
	o.Path = filepath.Join(t.TempDir(), "audit.jsonl")
	log := audit.New(o)
	log.Open()
	return log, func() (lines []string) {
		must(t, log.Close())
		text, err := os.ReadFile(o.Path)
		must(t, err)
		for line := range strings.Lines(string(text)) {
			var e audit.Entry
			must(t, json.Unmarshal([]byte(line), &e))
			lines = append(lines, fmt.Sprintf("%s [%s] %s", e.What, e.Selectors[0].Service, e.Detail))
		}
		return lines
	}
}

func TestEachStartAndEndIsLoggedAndAudited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, lines := audited(t)
		n := startWith(t, vfs.NewCrashableMem(), false, freeze.Options{Audit: log})
		for _, name := range []string{"a", "b", "c"} {
			n.put(name, 1)
		}
		n.freeze(registry.FreezeRequest{DryRun: true})
		n.freeze(registry.FreezeRequest{})
		n.unfreeze(registry.FreezeRequest{FreezeScope: only("a")})
		n.purge(only("b").Selector())
		n.purge(only("b").Selector())
		n.unfreeze(registry.FreezeRequest{})
		n.freeze(registry.FreezeRequest{FreezeScope: only("c"), For: time.Minute})
		stopped := n.disk.CrashClone(vfs.CrashCloneCfg{})
		time.Sleep(2 * time.Minute)
		late := startWith(t, stopped, false, freeze.Options{Audit: log})

		want := []string{"freeze-start [] as of", "freeze-end [a] unfreeze or", "freeze-end [b] unfreeze or", "freeze-end [] a command",
			"freeze-start [c] as of", "freeze-end [c] its time was over", "freeze-end [c] its time was over"}
		got, logged := lines(), n.log.String()+late.log.String()
		if len(got) != len(want) || strings.Count(logged, `msg="freeze: `) != len(want) {
			t.Fatalf("the audit log has %q, and the log\n%s", got, logged)
		}
		for i := range want {
			if !strings.HasPrefix(got[i], want[i]) {
				t.Errorf("got %q, want %q", got[i], want[i])
			}
		}
	})
}

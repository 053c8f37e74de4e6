package freeze_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/registry"
)

func TestEachChangeOfAFreezeOutlastsACrashOnceItHasReturned(t *testing.T) {
	for name, end := range map[string]func(*node){
		"unfreeze":            func(n *node) { n.unfreeze(registry.FreezeRequest{FreezeScope: only("web")}) },
		"a hard invalidation": func(n *node) { n.purge(only("web").Selector()) },
	} {
		t.Run(name, func(t *testing.T) {
			collapsed(t, func(t *testing.T, n *node, before time.Time) {
				n.freeze(registry.FreezeRequest{At: before})
				n.crashed().want("web", -1, "10 frozen")
				end(n)
				n = n.crashed()
				n.want("web", -1, "0")
				n.want("payroll", -1, "10 frozen")
			})
		})
	}
}

func TestACommandThatTheDiskLacksSaysSo(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		must(t, n.Store.Close())
		_, began := n.Freeze(t.Context(), registry.FreezeRequest{At: before})
		n.want("web", -1, "10 frozen")
		_, ended := n.Unfreeze(t.Context(), registry.FreezeRequest{})
		if n.want("web", -1, "1"); !errors.Is(began, registry.ErrNotDurable) || !errors.Is(ended, registry.ErrNotDurable) {
			t.Errorf("the freeze has the error %v, and its end %v", began, ended)
		}
	})
}

func TestAHardInvalidationWritesOnlyItsOwnEnd(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		n.freeze(registry.FreezeRequest{At: before})
		n.purge(only("payroll").Selector())
		held := n.Store.Notes("/freeze/")
		n.purge(only("web").Selector())
		var changed []string
		for name, text := range n.Store.Notes("/freeze/") {
			if text != held[name] {
				changed = append(changed, text)
			}
		}
		if len(changed) != 1 || strings.Contains(changed[0], "payroll") {
			t.Errorf("it has written %q", changed)
		}
	})
}

// filesOf08 returns a folder with a node's only freeze, as release 0.8 has stored it. An end takes payroll out.
func filesOf08(t *testing.T, n *node) (dir, snapshot string) {
	f := n.Freezes()[0]
	_, packed, _ := strings.Cut(n.Store.Notes("")[fmt.Sprint("/freeze/", f.ID)], "\n")
	state := fmt.Sprintf(`{"freezes":[{"id":"%d","registry":"r","at":%q,"until":%q,"services":2}],"ends":[
		{"of":{"Key":{"Registry":"r"}},"command":%[1]d,"keep":%[4]d},{"of":{"Key":{"Name":"payroll"}},"purged":%[4]d,"keep":%[4]d}]}`,
		f.ID, f.At.Format(time.RFC3339), f.Until.Format(time.RFC3339), f.Until.UnixMilli())
	dir, snapshot = t.TempDir(), fmt.Sprint(f.ID, ".snapshot")
	must(t, os.WriteFile(filepath.Join(dir, "state.json"), []byte(state), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, snapshot), []byte(packed), 0o600))
	return dir, snapshot
}

func TestTheFilesOfRelease08MoveIntoTheStore(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		n.freeze(registry.FreezeRequest{At: before})
		dir, _ := filesOf08(t, n)
		n = startWith(t, vfs.NewCrashableMem(), false, freeze.Options{FormerDir: dir})
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the folder is still there: %v", err)
		}
		for _, n := range []*node{n.crashed(), n} {
			n.want("web", -1, "10 frozen")
			n.want("payroll", -1, "0")
		}
	})
}

func TestDamagedFilesOfRelease08FreezeNothingAndAreTold(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		n.freeze(registry.FreezeRequest{At: before})
		_, snapshot := filesOf08(t, n)
		for _, file := range []string{"state.json", snapshot} {
			for _, harm := range []func(string) error{os.Remove, func(path string) error { return os.Truncate(path, 40) }} {
				dir, _ := filesOf08(t, n)
				must(t, harm(filepath.Join(dir, file)))
				log, lines := audited(t)
				upgraded := startWith(t, vfs.NewMem(), false, freeze.Options{FormerDir: dir, Audit: log})
				upgraded.want("web", -1, "0")
				if got := lines(); len(got) != 1 || !strings.Contains(got[0], "the disk has lost it") || !strings.Contains(upgraded.log.String(), "has lost a freeze") {
					t.Errorf("%s: the audit log has %q, and the log %s", file, got, upgraded.log)
				}
			}
		}
	})
}

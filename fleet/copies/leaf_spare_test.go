package copies_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestAParentWatchesOnlyWhatTheClientsOfLeavesComeBackFor(t *testing.T) {
	for _, warmUpTo := range []int{0, 10} {
		synctest.Test(t, func(t *testing.T) {
			f := fake("web", "db", "followed")
			f.Caps.WatchAll, f.Caps.WatchList = false, false
			f.SetDelay(200 * time.Millisecond)
			r := watched("r", f)
			r.WarmUpTo = warmUpTo
			parent := member(t, nil, r)
			leaf, other := leafOf(parent), leafOf(parent)
			watches := func(want int) {
				t.Helper()
				if f.Watches() != want {
					t.Errorf("with %d names loaded at once: %d watches, want %d", warmUpTo, f.Watches(), want)
				}
			}
			pass(10 * time.Second)
			leaf.says("a", "web")
			leaf.says("a", "db")
			pass(20 * time.Second)
			watches(0)

			f.Put("web", instance("b"))
			f.Put("db", instance("b"))
			leaf.says("b", "web")
			other.says("b", "db")
			pass(time.Second)
			watches(2)

			sub := leaf.Subscribe(registry.Subscribe{Names: []string{"followed"}})
			defer sub.Close()
			leaf.says("a", "followed")
			pass(700 * time.Millisecond)
			watches(3)
		})
	}
}

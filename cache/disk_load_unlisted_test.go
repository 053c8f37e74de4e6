package cache_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// listWatched returns a registry with the names web and db, of which only the list has a watch.
func listWatched() *registrytest.Fake {
	f := fill(registrytest.NewFake("r"))
	f.Put("db", instance("b"))
	f.Caps = registry.Capabilities{List: true, WatchList: true}
	return f
}

func failForMinutes(f *registrytest.Fake) {
	f.SetError(errors.New("down"))
	f.DropWatches(errors.New("down"))
	time.Sleep(5 * time.Minute)
}

func TestAnOutageBringsBackNoNameThatAWatchedListHasDenied(t *testing.T) {
	for when, wasDown := range map[string]bool{"deleted while the node was down": true, "deleted while only the disk had it": false} {
		t.Run(when, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := listWatched()
				s, _ := onDisk(t, f, nil)
				if wasDown {
					f.Remove("web")
				}
				c := openOver(t, s, nil, watched("r", f))
				defer closeCache(t, c)
				time.Sleep(time.Minute)
				f.Remove("web")
				time.Sleep(time.Minute)
				mustLack(t, c, "web")
				failForMinutes(f)
				if a, err := asked(c, "web"); err == nil || s.names() != "" {
					t.Errorf("%s, with %q on disk", describe(a, err), s.names())
				}
			})
		})
	}
}

func TestTheDiskKeepsANameThatAListHasLackedOnlyBriefly(t *testing.T) {
	for then, returns := range map[string]bool{"the name returns": true, "the registry fails": false} {
		t.Run(then, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := listWatched()
				s, _ := onDisk(t, f, nil)
				f.Vanish("web")
				c := openOver(t, s, nil, watched("r", f))
				defer closeCache(t, c)
				time.Sleep(cache.Defaults().Empty.Grace - time.Second)
				if returns {
					fill(f)
					time.Sleep(time.Minute)
				}
				failForMinutes(f)
				if a, err := asked(c, "web"); err != nil {
					t.Error(describe(a, err))
				}
			})
		})
	}
}

package cache_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// A madeSource has its records made beforehand, so it allocates nothing. It gives each once.
type madeSource map[string]*registry.Record

func (madeSource) Can() registry.Capabilities { return registry.Capabilities{} }

func (s madeSource) Lookup(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	return s[name], nil
}

// No time passes in the bubble, so no background work that waits for a timer is counted.
func TestEachPathOfALookupKeepsToItsCosts(t *testing.T) {
	if testkit.Race {
		t.Skip("the race detector makes pools drop what they hold")
	}
	synctest.Test(t, func(t *testing.T) {
		const names = 200
		source, store := madeSource{}, newStore(t)
		queries := make([]*registry.Query, names)
		for i := range queries {
			queries[i] = query(fmt.Sprint("web", i))
			source[queries[i].Name] = typical(queries[i].Name)
		}
		source["first"] = typical("first")
		c := openOver(t, store, nil, unwatched("r", source))
		defer closeCache(t, c)
		_, _ = c.Lookup(t.Context(), query("first"))
		release := store.stop("write") // the writer's batches depend on the scheduler
		evict := func() { cache.Squeeze(c) }
		for _, path := range []struct {
			name           string
			before         func()
			allocs         float64
			reads, fetches int
		}{
			{"miss", evict, 46, 1, 1},
			{"hit", release, 0, 0, 0},
			{"disk hit", evict, 30, 1, 0},
			{"kept hit", evict, 16, 0, 0},
		} {
			synctest.Wait()
			path.before()
			synctest.Wait()
			next, reads, fetches := 0, store.called("get"), c.Stats().Fills
			allocs := testing.AllocsPerRun(names-1, func() { // it runs once more than it counts
				if a, err := c.Lookup(t.Context(), queries[next]); err != nil || a.Stale {
					t.Fatalf("%s: %s", path.name, describe(a, err))
				}
				next++
			})
			reads, fetches = store.called("get")-reads, c.Stats().Fills-fetches
			if allocs > path.allocs || reads != names*path.reads || int(fetches) != names*path.fetches {
				t.Errorf("%s: %v allocations each, and %d reads and %d fetches for %d names; want at most %v, and %d and %d each",
					path.name, allocs, reads, fetches, names, path.allocs, path.reads, path.fetches)
			}
		}
	})
}

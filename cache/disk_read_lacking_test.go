package cache_test

import (
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestDiskIsSearchedAgainOnlyAfterAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowded(t, registry.Capabilities{})
		before := c.store.called("get")
		if _, err := cached(c.Cache, "web"); err == nil {
			t.Error("found before it was fetched")
		}
		c.fetch("web")
		if reads := c.store.called("get") - before; reads != 1 {
			t.Errorf("%d reads for a look at the cache and a miss, want 1", reads)
		}
		c.evict()
		if a, err := cached(c.Cache, "web"); err != nil {
			t.Errorf("after the eviction: %s, want it from disk", describe(a, err))
		}
	})
}

// A filteringStore knows exactly which keys it lacks.
type filteringStore struct{ *testStore }

func (s filteringStore) Lacks(k registry.Key) bool { return s.stored(k) == nil }

func TestDiskIsNotSearchedForWhatItsFilterLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t)
		c := openOver(t, s, func(o *cache.Options) { o.Store = filteringStore{s} }, unwatched("r", tagged()))
		defer closeCache(t, c)
		release := s.stop("write")
		_, _ = c.Lookup(t.Context(), query("web"))
		for reads, from := range []string{"queue", "disk"} {
			synctest.Wait()
			cache.Squeeze(c)
			if a, err := cached(c, "web"); err != nil || s.called("get") != reads {
				t.Errorf("from the %s: %s after %d reads, want it after %d", from, describe(a, err), s.called("get"), reads)
			}
			if reads == 0 {
				release()
			}
		}
	})
}

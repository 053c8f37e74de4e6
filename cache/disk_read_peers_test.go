package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

var evictedKey = registry.Key{Registry: "r", Name: "web"}

// withEvicted runs a test on a cache whose entry of evictedKey is a minute old, and only on disk.
// The test must cause so many calls to the registry.
func withEvicted(t *testing.T, name string, calls int, test func(t *testing.T, c *crowded)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := newCrowded(t, registry.Capabilities{})
			c.fetch("web")
			time.Sleep(time.Minute)
			c.evict()
			test(t, c)
			synctest.Wait()
			if got := c.fake.Calls("web") - 1; got != calls {
				t.Errorf("%d calls, want %d", got, calls)
			}
		})
	})
}

func TestOwnerGivesAPeerAnEvictedEntryThatSuitsIt(t *testing.T) {
	for name, test := range map[string]struct {
		younger time.Duration
		before  func(*crowded)
		calls   int
	}{
		"any fresh copy":         {younger: -1},
		"a bound that it meets":  {younger: 2 * time.Minute},
		"a bound that it misses": {younger: time.Second, calls: 1},
		"its TTL has ended":      {-1, func(*crowded) { time.Sleep(time.Hour) }, 1},
		"an invalidation":        {-1, func(c *crowded) { invalidate(c.t, c.Cache, registry.ModeSoft, web) }, 1},
		"void ghost entries":     {-1, func(c *crowded) { cache.VoidGhosts(c.Cache) }, 1},
		"a disk that hangs":      {-1, func(c *crowded) { c.t.Cleanup(c.store.stop("get")) }, 1},
	} {
		withEvicted(t, name, test.calls, func(t *testing.T, c *crowded) {
			if test.before != nil {
				test.before(c)
			}
			a := registry.Ask{Key: evictedKey, Source: c.Fingerprint("r"), Younger: test.younger}
			filled := c.Fill(t.Context(), a)
			if cp, ok := c.Copy(a); !filled || !ok || !cp.Suits(a) {
				t.Errorf("filled: %t, and the copy is %+v", filled, cp)
			}
		})
	}
}

func TestParentGivesALeafAnEvictedEntry(t *testing.T) {
	withEvicted(t, "fresh", 0, func(t *testing.T, c *crowded) {
		q := ask.Question{Key: evictedKey, Shape: cache.ShapeForLeaves(c.Cache, "r"), Timeout: time.Second}
		if a := c.Prepare(t.Context(), q, nil, true)(); a.Record == nil || a.Stale {
			t.Errorf("%+v, want a fresh record", a)
		}
	})
}

func TestFlightEndsWithAFreshEntryFromDiskIfAllCallersTakeIt(t *testing.T) {
	for name, test := range map[string]struct {
		must      bool
		meanwhile func(*crowded)
		calls     int
	}{
		"any fresh entry":           {},
		"a caller demands a fetch":  {must: true, calls: 1},
		"a later caller demands it": {meanwhile: func(c *crowded) { cache.FetchSoon(c.Cache, evictedKey, true) }, calls: 1},
		"void ghost entries":        {meanwhile: func(c *crowded) { cache.VoidGhosts(c.Cache) }, calls: 1},
	} {
		withEvicted(t, name, test.calls, func(t *testing.T, c *crowded) {
			release := c.store.stop("get")
			cache.FetchSoon(c.Cache, evictedKey, test.must)
			if synctest.Wait(); test.meanwhile != nil {
				test.meanwhile(c)
			}
			release()
			synctest.Wait()
			if a, err := cached(c.Cache, "web"); err != nil || a.Stale {
				t.Error(describe(a, err))
			}
		})
	}
}

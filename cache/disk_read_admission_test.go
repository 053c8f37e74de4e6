package cache_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestFullMemoryAdmitsOnlyWhatIsAskedForAgainOrMayNeedRenewal(t *testing.T) {
	for name, test := range map[string]struct {
		before, after func(c *cache.Cache, q *registry.Query)
		admitted      bool
	}{
		"a rare name":     {},
		"a second lookup": {after: func(c *cache.Cache, q *registry.Query) { _, _ = c.Lookup(context.Background(), q) }, admitted: true},
		"an explanation":  {after: func(c *cache.Cache, q *registry.Query) { c.Explain(q, "") }, admitted: true},
		"a bound on age":  {before: func(_ *cache.Cache, q *registry.Query) { q.MaxAge = time.Hour }, admitted: true},
		"a follower":      {before: func(c *cache.Cache, q *registry.Query) { c.Subscribe(registry.Subscribe{Names: []string{q.Name}}) }, admitted: true},
		"a stale entry":   {before: func(c *cache.Cache, _ *registry.Query) { cache.VoidGhosts(c) }, admitted: true},
		"the end of its TTL": {before: func(c *cache.Cache, q *registry.Query) {
			rows, _ := c.Entries(registry.EntriesQuery{Limit: tightNames})
			for _, row := range rows {
				if row.Name == q.Name {
					time.Sleep(time.Duration(row.TTLMS)*time.Millisecond - time.Second)
				}
			}
		}, admitted: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := openSmall(t, newStore(t))
				defer closeCache(t, c)
				upsertMany(t, c, "r", 10, "a")
				cache.Squeeze(c)
				q := query("n0")
				if q.OnlyCached = true; test.before != nil {
					test.before(c, q)
				}
				defer cache.Crowd(c)()
				if a, err := c.Lookup(t.Context(), q); err != nil || ids(a) != "a" {
					t.Fatal(describe(a, err))
				}
				if test.after != nil {
					test.after(c, q)
				}
				if admitted := c.Peek(registry.Key{Registry: "r", Name: q.Name}) != nil; admitted != test.admitted {
					t.Errorf("admitted: %t, want %t", admitted, test.admitted)
				}
			})
		})
	}
}

func TestHitsFromDiskStayWithinTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		c := openSmall(t, store)
		defer closeCache(t, c)
		upsertMany(t, c, "r", tightNames, "a")
		freshOf(c, tightNames)
		reads := store.called("get")
		for i := range 3 * tightNames {
			if a, err := cached(c, fmt.Sprint("n", i/3)); err != nil || a.Stale {
				t.Fatal(describe(a, err))
			}
		}
		if reads = store.called("get") - reads; reads > tightNames/4 {
			t.Errorf("%d of %d names were searched for again", reads, tightNames)
		}
		if used := c.Memory().Bytes; used > tightMemory+tightMemory/64 || used < tightMemory*3/4 {
			t.Errorf("%d of %d bytes are in use", used, tightMemory)
		}
	})
}

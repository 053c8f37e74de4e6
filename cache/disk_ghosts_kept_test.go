package cache_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestKeptReadAnswersAsTheDiskWould(t *testing.T) {
	const notCached = "not cached"
	db := registry.Selector{Key: registry.Key{Name: "db"}}
	for name, test := range map[string]struct {
		do    func(*crowded)
		want  string
		reads int
	}{
		"nothing happens": {func(*crowded) {}, "r: a age=0s hit", 0},
		"a newer record": {func(c *crowded) {
			c.fake.Put("web", instance("b"))
			c.fetch("web")
		}, "r: b age=0s hit", 1},
		"a soft invalidation": {func(c *crowded) {
			invalidate(c.t, c.Cache, registry.ModeSoft, web)
		}, "r: a stale age=0s hit invalidated disk", 0},
		"a hard invalidation of its tag": {func(c *crowded) {
			invalidate(c.t, c.Cache, registry.ModeHard, registry.Selector{Tag: "x"})
		}, notCached, 0},
		"a hard invalidation that only the disk remembers": {func(c *crowded) {
			cache.Forget(c.Cache, 1, 2)
			invalidate(c.t, c.Cache, registry.ModeHard, web)
			invalidate(c.t, c.Cache, registry.ModeSoft, db)
		}, notCached, 1},
		"a forgotten invalidation of another name": {func(c *crowded) {
			cache.Forget(c.Cache, 1, 2)
			invalidate(c.t, c.Cache, registry.ModeHard, db)
			invalidate(c.t, c.Cache, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "queue"}})
		}, "r: a stale age=0s hit disk", 1},
		"the kernel has evicted it": {func(c *crowded) { c.store.scratch = nil }, "r: a age=0s hit", 1},
		"its bytes are damaged":     {func(c *crowded) { c.store.scratch[len(c.store.scratch)-40]++ }, "r: a age=0s hit", 1},
		"a fresh directory":         {func(c *crowded) { c.store.renew(2) }, notCached, 1},
		"its registry was removed": {func(c *crowded) {
			c.Reload([]cache.Registry{unwatched("other", tagged())}, cache.Defaults())
			synctest.Wait()
			c.Reload(c.list, cache.Defaults())
		}, notCached, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrowded(t, registry.Capabilities{})
				c.fetch("web")
				c.evict()
				_, _ = cached(c.Cache, "web") // this read is kept
				synctest.Wait()
				c.evict()
				test.do(c)
				synctest.Wait()
				c.evict()
				before := c.store.called("get")
				got := describe(cached(c.Cache, "web"))
				if reads := c.store.called("get") - before; got != test.want || reads != test.reads {
					t.Errorf("%s after %d reads, want %s after %d", got, reads, test.want, test.reads)
				}
			})
		})
	}
}

// typical returns a service of six instances, with a document of about 1 KB.
func typical(name string) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Registry: "r", Name: name}, Wishes: registry.NoWishes}
	for i := range 6 {
		in := instance(fmt.Sprint(name, "-", i))
		in.Endpoints[0].Address, in.Node, in.Zone = fmt.Sprintf("10.0.%d.%d", i, 10+i), fmt.Sprint("host-", i), fmt.Sprintf("eu-1%c", 'a'+i%3)
		rec.Instances = append(rec.Instances, in)
		rec.Document = fmt.Appendf(rec.Document, `{"id":%q,"address":%q,"port":8080,"health":"passing","node":%q,"zone":%q,`+
			`"version":"1.4.2","tags":["v1"],"metadata":{"canary":"false"}},`, in.ID, in.Endpoints[0].Address, in.Node, in.Zone)
	}
	return rec
}

// A stuckScratch is a store whose scratch file hangs until free is closed.
type stuckScratch struct {
	*testStore
	free chan struct{}
}

func (s stuckScratch) WriteScratch([]byte, int64) { <-s.free }

func TestScratchFileThatHangsHoldsUpNoLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := stuckScratch{newStore(t), make(chan struct{})}
		c := openOver(t, s, func(o *cache.Options) { o.TTL = time.Hour }, unwatched("r", registrytest.NewFake("r")))
		defer closeCache(t, c)
		defer close(s.free)
		const names = 300 // more than may be read at once
		upsertMany(t, c, "r", names, "a")
		for range 2 {
			cache.Squeeze(c)
			if began, fresh := time.Now(), freshOf(c, names); fresh["a"] != names || time.Since(began) > 0 {
				t.Errorf("fresh: %v after %s, want %d at once", fresh, time.Since(began), names)
			}
		}
	})
}

// A looseFilter lets all keys through, unless it is exact.
type looseFilter struct {
	filteringStore
	exact *atomic.Bool
}

func (s looseFilter) Lacks(k registry.Key) bool { return s.exact.Load() && s.filteringStore.Lacks(k) }

func TestKeptReadIsNotFreshAfterNewsOfWhatTheStoreHasEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := looseFilter{filteringStore{newStore(t)}, new(atomic.Bool)}
		c := openOver(t, s, func(o *cache.Options) { o.TTL = time.Hour }, unwatched("r", registrytest.NewFake("r")))
		defer closeCache(t, c)
		time.Sleep(time.Second)
		upsertMany(t, c, "r", 1, "a")
		cache.Squeeze(c)
		freshOf(c, 1) // this read is kept
		synctest.Wait()
		cache.Squeeze(c)
		s.renew(1)
		s.exact.Store(true)
		key := registry.Key{Registry: "r", Name: "n0"}
		rec := &registry.Record{Key: key, Kind: registry.KindService, Instances: []registry.Instance{instance("b")}, Wishes: registry.NoWishes}
		rec.Seal(c.NextIndex())
		c.Offer(registry.Copy{Entry: registry.Entry{Key: key, Record: rec}, Fresh: true}, c.Fingerprint("r"), 0)
		s.exact.Store(false)
		if fresh := freshOf(c, 1); fresh["a"] > 0 {
			t.Error("the older record is fresh")
		}
	})
}

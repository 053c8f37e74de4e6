package cache_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A crowded is a cache with a disk, whose memory has been full.
type crowded struct {
	*cache.Cache
	t     *testing.T
	fake  *registrytest.Fake
	store *testStore
	list  []cache.Registry
}

func newCrowded(t *testing.T, can registry.Capabilities) *crowded {
	c := &crowded{t: t, fake: tagged(), store: newStore(t)}
	c.fake.Caps = can
	c.list = []cache.Registry{watched("r", c.fake)}
	c.Cache = openOver(t, c.store, func(o *cache.Options) { o.TTL, o.Jitter = time.Hour, 0.5 }, c.list...)
	t.Cleanup(func() { closeCache(t, c.Cache) })
	c.fake.Put("first", instance("a"))
	time.Sleep(time.Second) // the first entries of a process need ghost entries
	c.fetch("first")
	c.evict()
	return c
}

func (c *crowded) fetch(name string) registry.Answer {
	a, _ := c.Lookup(c.t.Context(), now(name))
	synctest.Wait()
	return a
}

func (c *crowded) evict() { cache.Squeeze(c.Cache) }

func TestEvictedEntryComesBackAsItWouldBeInMemory(t *testing.T) {
	for _, from := range []string{"disk", "queue"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCrowded(t, registry.Capabilities{})
			if from == "queue" {
				defer c.store.stop("write")()
			}
			want := c.fetch("web")
			for range 3 {
				c.evict()
				time.Sleep(time.Minute + time.Microsecond)
				want.Age, want.TTL = want.Age+time.Minute+time.Microsecond, want.TTL-time.Minute-time.Microsecond
				a, err := c.Lookup(t.Context(), query("web"))
				if err != nil || a.Stale || !a.Hit || a.Details != 0 || a.Age != want.Age || a.TTL != want.TTL || a.Index != want.Index {
					t.Errorf("from the %s: %s, want a fresh hit, %s old, for %s more", from, describe(a, err), want.Age, want.TTL)
				}
			}
			if calls := c.fake.Calls("web"); calls != 1 {
				t.Errorf("from the %s: %d calls, want the first alone", from, calls)
			}
			time.Sleep(want.TTL)
			if calls := c.fake.Calls("web"); calls != 2 {
				t.Errorf("from the %s: %d calls, want a refresh before the TTL ends", from, calls)
			}
		})
	}
}

func TestEvictedEntryIsNotFreshIfAnythingSpeaksAgainstIt(t *testing.T) {
	other := func(c *crowded, name string) {
		invalidate(c.t, c.Cache, registry.ModeSoft, registry.Selector{Key: registry.Key{Name: name}})
	}
	unwritten := func(change func(*crowded)) func(*crowded) {
		return func(c *crowded) {
			c.store.breakDown("write", errors.New("input/output error"))
			change(c)
			c.fetch("web")
		}
	}
	cases := map[string]struct {
		can registry.Capabilities
		do  func(*crowded)
	}{
		"its TTL has ended":           {do: func(*crowded) { time.Sleep(time.Hour) }},
		"a watch":                     {can: registry.Capabilities{Watch: true}},
		"a watch of all names":        {can: registry.Capabilities{Watch: true, WatchAll: true}},
		"another spelling":            {registry.Capabilities{FoldCase: true}, func(c *crowded) { other(c, "WEB") }},
		"an invalidation of its name": {do: func(c *crowded) { other(c, "web") }},
		"an invalidation of its tag":  {do: func(c *crowded) { invalidate(c.t, c.Cache, registry.ModeVerify, registry.Selector{Tag: "x"}) }},
		"a forgotten generation that left no mark": {do: func(c *crowded) {
			cache.Forget(c.Cache, 1, 2)
			c.Apply(&registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{web}})
			other(c, "db")
		}},
		"a newer record that was not written":  {do: unwritten(func(c *crowded) { c.fake.Put("web", instance("b")) })},
		"an empty answer that was not written": {do: unwritten(func(c *crowded) { c.fake.SetEmpty("web") })},
		"a failed fetch": {do: func(c *crowded) {
			c.fake.SetError(errors.New("down"))
			c.fetch("web")
		}},
		"a refresh of its prefix": {do: func(c *crowded) { c.Refresh(c.t.Context(), []registry.Selector{{Prefix: "w"}}) }},
		"a reload":                {do: func(c *crowded) { c.Reload(c.list, cache.Defaults()) }},
		"another source": {do: func(c *crowded) {
			next := tagged()
			next.Caps = registry.Capabilities{Ordered: true}
			c.Replace(watched("r", next))
		}},
		"a feed that nobody follows": {do: func(c *crowded) {
			c.SetFeeds([]ownership.Lease{{Feed: "topic", Registry: "r"}})
			time.Sleep(time.Minute)
		}},
		"a peer's newer copy": {do: func(c *crowded) {
			key := registry.Key{Registry: "r", Name: "web"}
			rec := &registry.Record{Key: key, Kind: registry.KindService, Instances: []registry.Instance{instance("b")}, Wishes: registry.NoWishes}
			rec.Seal(c.NextIndex())
			c.Offer(registry.Copy{Entry: registry.Entry{Key: key, Record: rec}, Fresh: true}, c.Fingerprint("r"), 0)
		}},
		"a list without it": {registry.Capabilities{List: true, WatchList: true}, func(c *crowded) {
			c.fake.Remove("web")
			synctest.Wait()
			c.fake.Put("web", instance("b"))
		}},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrowded(t, test.can)
				c.fetch("web")
				if c.evict(); test.do != nil {
					test.do(c)
				}
				synctest.Wait()
				for range 2 { // what came back stale must not get a ghost entry
					c.evict()
					if a, err := cached(c.Cache, "web"); err != nil || !a.Stale || a.Details&registry.DetailDisk == 0 {
						t.Errorf("%s, want it stale and from disk", describe(a, err))
					}
				}
			})
		})
	}
}

// upsertMany stores the names from n0 on, each with one instance, and waits for the writer.
func upsertMany(t *testing.T, c *cache.Cache, registryName string, names int, id string) {
	t.Helper()
	for i := range names {
		rec := &registry.Record{Key: registry.Key{Registry: registryName, Name: fmt.Sprint("n", i)}, Instances: []registry.Instance{instance(id)}, Wishes: registry.NoWishes}
		if err := c.Upsert(t.Context(), rec); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(5 * time.Second)
}

// freshOf counts the fresh answers for those names by their instance.
func freshOf(c *cache.Cache, names int) map[string]int {
	fresh := map[string]int{}
	for i := range names {
		if a, err := cached(c, fmt.Sprint("n", i)); err == nil && !a.Stale {
			fresh[ids(a)]++
		}
	}
	return fresh
}

const tightMemory, tightNames = 1 << 20, 5000 // twice as many names as ghost entries fit

func openSmall(t *testing.T, store *testStore) *cache.Cache {
	c := openOver(t, store, func(o *cache.Options) { o.Memory, o.TTL = tightMemory, time.Hour }, unwatched("r", registrytest.NewFake("r")))
	time.Sleep(time.Second)
	return c
}

func TestAnyNumberOfEvictedEntriesComesBackFresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openSmall(t, newStore(t))
		defer closeCache(t, c)
		upsertMany(t, c, "r", tightNames, "a")
		for i := range tightNames {
			_, _ = c.Lookup(t.Context(), query(fmt.Sprint("invented", i)))
		}
		if fresh, ghosts := freshOf(c, tightNames), cache.Ghosts(c); fresh["a"] != tightNames || ghosts != 0 {
			t.Errorf("fresh: %v, with %d ghost entries; want %d with none", fresh, ghosts, tightNames)
		}
	})
}

// A changingSource is a madeSource that may change while the cache fetches in the background.
type changingSource struct {
	mu sync.Mutex // protects madeSource
	madeSource
}

func (s *changingSource) put(rec *registry.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.madeSource[rec.Key.Name] = rec
}

func (s *changingSource) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.madeSource.Lookup(ctx, name, have)
}

func TestOlderCopyIsNotFreshOnceItsGhostEntryHasFoundNoRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		source := &changingSource{madeSource: madeSource{}}
		c := openOver(t, store, func(o *cache.Options) { o.Memory, o.TTL = tightMemory, time.Hour }, unwatched("r", source))
		defer closeCache(t, c)
		fetchAll := func(id string) { // an upsert would invalidate the older copy
			for i := range tightNames {
				name := fmt.Sprint("n", i)
				source.put(&registry.Record{Key: registry.Key{Registry: "r", Name: name}, Instances: []registry.Instance{instance(id)}, Wishes: registry.NoWishes})
				time.Sleep(time.Millisecond)
				_, _ = c.Lookup(t.Context(), now(name))
			}
			time.Sleep(5 * time.Second)
		}
		fetchAll("old")
		store.breakDown("write", errors.New("input/output error"))
		fetchAll("new")
		time.Sleep(time.Minute) // each batch fails
		cache.Squeeze(c)
		if left := c.Memory().Bytes; left > tightMemory/4 || cache.Ghosts(c) != tightMemory/8/56 {
			t.Errorf("%d ghost entries and the index of kept reads take %d bytes, want an eighth of the memory each", cache.Ghosts(c), left)
		}
		if fresh := freshOf(c, tightNames); fresh["old"] > 0 {
			t.Errorf("fresh: %v, want none of the old ones", fresh)
		}
		store.breakDown("write", nil)
		time.Sleep(time.Minute)
		fetchAll("newest")
		if fresh, ghosts := freshOf(c, tightNames), cache.Ghosts(c); fresh["newest"] != tightNames || ghosts != 0 {
			t.Errorf("after the repair: %v, with %d ghost entries; want %d with none", fresh, ghosts, tightNames)
		}
	})
}

func TestCopyFromBeforeARestartIsNotFresh(t *testing.T) {
	for _, step := range []time.Duration{-time.Hour, 0, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			store := newStore(t)
			c := openSmall(t, store)
			upsertMany(t, c, "r", 10, "a")
			closeCache(t, c)
			store.skew = step
			c = openSmall(t, store)
			defer closeCache(t, c)
			for range 3 {
				if fresh := freshOf(c, 10); len(fresh) > 0 {
					t.Errorf("with a clock that is off by %s: %v are fresh", step, fresh)
				}
				time.Sleep(40 * time.Minute)
				cache.Squeeze(c)
			}
		})
	}
}

// The store's clock stands still while the machine sleeps.
func TestEvictedEntryIsNeverYoungerThanItWouldBeInMemory(t *testing.T) {
	for _, step := range []time.Duration{-time.Minute, -50 * time.Millisecond, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			c := newCrowded(t, registry.Capabilities{})
			c.fetch("web")
			c.store.mu.Lock()
			c.store.skew += step
			c.store.mu.Unlock()
			time.Sleep(time.Minute)
			for _, later := range []string{"db", "queue"} {
				c.evict()
				if a, err := cached(c.Cache, "web"); err != nil || !a.Stale && a.Age < time.Minute {
					t.Errorf("after a step of %s: %s, want it a minute old", step, describe(a, err))
				}
				c.fake.Put(later, instance("a"))
				c.fetch(later)
				time.Sleep(time.Second)
			}
			c.evict()
			if a, err := cached(c.Cache, "queue"); err != nil || a.Stale || a.Age < time.Second || a.Age > 2*time.Second {
				t.Errorf("written after a step of %s: %s, want it fresh and a second old", step, describe(a, err))
			}
		})
	}
}

// Whatever becomes of writes and of entries in memory, a fresh answer is the last
// that the registry gave, and no invalidation came since.
func TestFreshAnswerIsTheLastThatTheRegistryGave(t *testing.T) {
	s := newSeed(t)
	synctest.Test(t, func(t *testing.T) {
		c, rng := newCrowded(t, registry.Capabilities{}), rand.New(rand.NewPCG(s, 6))
		cache.Forget(c.Cache, 1, 2)
		names, last, cameBack := []string{"a", "b", "c"}, map[string]string{}, 0
		covered := map[string]int{} // how many calls came before the last invalidation
		for step := range *modelSteps {
			name := names[rng.IntN(len(names))]
			switch rng.IntN(12) {
			case 0, 1:
				c.fake.Put(name, instance(fmt.Sprint("v", step)))
				last[name] = ids(c.fetch(name))
			case 2:
				covered[name] = c.fake.Calls(name)
				sel := []registry.Selector{{Key: registry.Key{Name: name}}, {Prefix: name}}[rng.IntN(2)]
				_ = c.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeSoft + registry.Mode(rng.IntN(3)), Selectors: []registry.Selector{sel}})
			case 3:
				c.store.breakDown([]string{"write", "append", "mark"}[rng.IntN(3)], []error{nil, errors.New("input/output error")}[rng.IntN(2)])
			case 4:
				time.Sleep(time.Duration(rng.IntN(2e9)))
			case 5, 6, 7:
				c.evict()
			default:
				read := c.Stats().Persisted.Found
				a, err := cached(c.Cache, name)
				if err != nil || a.Stale {
					break
				}
				if calls := c.fake.Calls(name) - covered[name]; ids(a) != last[name] || calls == 0 {
					t.Fatalf("step %d: %s is %s after %d calls since its invalidation, want %s", step, name, describe(a, err), calls, last[name])
				}
				cameBack += int(c.Stats().Persisted.Found - read)
			}
			synctest.Wait()
		}
		if cameBack == 0 {
			t.Error("no entry came back fresh: the steps test nothing")
		}
	})
}

func TestResponseIsNotFreshIfANewerOneWasNotWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, store := newOrigin(time.Hour), newStore(t)
		c := openOver(t, store, nil, mirrorOf(o))
		defer closeCache(t, c)
		o.has("old")
		response(t.Context(), c, request(page))
		time.Sleep(time.Second)
		store.breakDown("write", errors.New("input/output error"))
		o.has("new")
		q := request(page)
		q.MaxAge = 0
		response(t.Context(), c, q)
		synctest.Wait()
		cache.Squeeze(c)
		q = request(page)
		q.OnlyCached = true
		if a, err := c.Lookup(t.Context(), q); err != nil || !a.Stale {
			t.Errorf("stale: %t, %v; want the old response, as stale", a.Stale, err)
		}
	})
}

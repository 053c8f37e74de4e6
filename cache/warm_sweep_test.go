package cache_test

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

var (
	onlyLists    = registry.Capabilities{List: true}
	watchesEach  = registry.Capabilities{List: true, WatchList: true, Watch: true, Ordered: true}
	watchesWhole = registry.Capabilities{List: true, WatchList: true, Watch: true, WatchAll: true, Ordered: true}
)

func eachWayToFollow(t *testing.T, test func(*testing.T, registry.Capabilities)) {
	for name, can := range map[string]registry.Capabilities{"polled": onlyLists, "a watch each": watchesEach, "one watch": watchesWhole} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, can) }) })
	}
}

func nth(i int) string { return fmt.Sprintf("n%04d", i) }

func putNames(f *registrytest.Fake, count int, id string) {
	for i := range count {
		in := instance("a")
		in.ID = id
		f.Put(nth(i), in)
	}
}

func manyNames(can registry.Capabilities, count int, id string) *registrytest.Fake {
	f := registrytest.NewFake("r")
	f.Caps = can
	putNames(f, count, id)
	return f
}

func spared(f *registrytest.Fake, atOnce int) cache.Registry {
	r := watched("r", f)
	r.WarmWatched, r.WarmUpTo = true, atOnce
	return r
}

func callsIn(f *registrytest.Fake, d time.Duration) int {
	before := f.Calls("")
	time.Sleep(d)
	return f.Calls("") - before
}

// servedInOutage returns how many names have this instance once the registry fails.
func servedInOutage(c *cache.Cache, f *registrytest.Fake, count int, id string) (served int) {
	f.SetError(errRefused)
	for i := range count {
		if a, _ := asked(c, nth(i)); ids(a) == id {
			served++
		}
	}
	return served
}

func TestTheSweepBringsAndRenewsAllNamesWithinItsBudget(t *testing.T) {
	eachWayToFollow(t, func(t *testing.T, can registry.Capabilities) {
		const names = 400
		f := manyNames(can, names, "a")
		c := open(t, nil, spared(f, 100))
		if calls := callsIn(f, time.Second); !can.WatchAll && (calls > 120 || c.Registries()[0].Warming.Done < 100) {
			t.Errorf("%d calls at the start, and %+v", calls, c.Registries()[0].Warming)
		}
		for minute := range 14 {
			if minute == 6 {
				putNames(f, names, "b")
			}
			if calls := callsIn(f, time.Minute); calls > 61 || can.WatchAll && calls > 0 {
				t.Errorf("%d calls in minute %d", calls, minute)
			}
		}
		if s := c.Registries()[0]; s.Warming != nil || f.Watches() > 2 || !can.WatchAll && s.Spare.Copies != names {
			t.Errorf("%d watches, warming %+v, spare %+v", f.Watches(), s.Warming, s.Spare)
		}
		if served := servedInOutage(c, f, names, "b"); served != names {
			t.Errorf("%d of %d names are served", served, names)
		}
	})
}

func TestNamesThatClientsMissedInOneOutageAreThereInTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := manyNames(onlyLists, 2000, "a")
		c := open(t, nil, spared(f, 100))
		lastNames := func() (served int) {
			f.SetError(errRefused)
			for i := 1980; i < 2000; i++ {
				if a, _ := asked(c, nth(i)); ids(a) == "a" {
					served++
				}
			}
			return served
		}
		time.Sleep(time.Minute)
		first := lastNames()
		f.SetError(nil)
		calls := callsIn(f, time.Minute)
		if next := lastNames(); first != 0 || next != 20 || calls > 61 {
			t.Errorf("%d and then %d of 20 names are served, with %d calls in the minute between", first, next, calls)
		}
	})
}

func TestASpareCopyRestsForFourMinutes(t *testing.T) {
	eachWayToFollow(t, func(t *testing.T, can registry.Capabilities) {
		f := manyNames(can, 1, "a")
		open(t, nil, spared(f, 10))
		if calls := callsIn(f, time.Hour); calls > 16 || calls < 11 && !can.WatchAll {
			t.Errorf("%d calls in an hour", calls)
		}
	})
}

func TestASpareCopyIsConfirmedAtItsFirstLookupAndThenKeptFresh(t *testing.T) {
	eachWayToFollow(t, func(t *testing.T, can registry.Capabilities) {
		f := manyNames(can, 1, "a")
		f.SetDelay(300 * time.Millisecond)
		c := open(t, nil, spared(f, 10))
		if time.Sleep(2 * time.Second); !can.Watch { // only without a watch does the TTL count
			time.Sleep(time.Minute)
		}
		for i, id := range []string{"b", "c", "d", "e"} {
			putNames(f, 1, id)
			if time.Sleep(time.Second); i > 0 {
				time.Sleep(time.Minute)
			}
			if a, err := asked(c, nth(0)); ids(a) != id || a.Stale || i > 1 && !a.Hit {
				t.Errorf("got %s, want %s", describe(a, err), id)
			}
		}
	})
}

func TestOnlyOneLookupWaitsForAHangingRegistryToConfirmASpareCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := manyNames(watchesEach, 20, "a")
		c := open(t, nil, spared(f, 20))
		time.Sleep(time.Minute)
		f.SetDelay(time.Hour)
		began := time.Now()
		for i := range 20 {
			if a, err := asked(c, nth(i)); ids(a) != "a" || !a.Stale {
				t.Fatal(describe(a, err))
			}
		}
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("they have taken %s", took)
		}
	})
}

func TestOnlyAChangeOfItsOwnHasASpareCopyFetchedBeyondTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := manyNames(onlyLists, 300, "a")
		c := open(t, nil, spared(f, 300))
		time.Sleep(5 * time.Minute)
		f.Put(nth(299), instance("b"))
		invalidate(t, c, registry.ModeSoft, registry.Selector{All: true}, registry.Selector{Key: registry.Key{Name: nth(299)}})
		if calls := callsIn(f, time.Minute); calls > 62 || atHand(c, nth(299)) != "b" {
			t.Errorf("%d calls, and memory has %s", calls, atHand(c, nth(299)))
		}
		invalidate(t, c, registry.ModeHard, registry.Selector{All: true})
		time.Sleep(20 * time.Second)
		if served := servedInOutage(c, f, 299, "a"); served != 299 {
			t.Errorf("%d names are served after a purge", served)
		}
	})
}

func TestSpareCopiesBeyondMemoryStayOnDiskAndOutlastARestart(t *testing.T) {
	eachWayToFollow(t, func(t *testing.T, can registry.Capabilities) {
		const names = 100
		store, before, after := newStore(t), strings.Repeat("a", 20<<10), strings.Repeat("b", 20<<10)
		small := func(o *cache.Options) { o.Memory = 1 << 20; store.attach(o) }
		f := fill(manyNames(can, 0, ""))
		c := open(t, small, spared(f, 2*names))
		asked(c, "web")
		putNames(f, names, before)
		time.Sleep(time.Minute)
		putNames(f, names, after)
		time.Sleep(7 * time.Minute)
		if c.InMemory(registry.Key{Registry: "r", Name: "web"}) == nil {
			t.Error("the name in use has left the memory")
		}
		c.Close()

		c = open(t, small, spared(f, 2*names))
		if calls := callsIn(f, 10*time.Second); calls > 12 {
			t.Errorf("%d calls after the restart", calls)
		}
		if served := servedInOutage(c, f, names, after); served != names {
			t.Errorf("%d of %d names are served", served, names)
		}
	})
}

func TestAWarmNameKeepsItsWatchWhenOnlyTheDiskHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const names = 100
		store, after := newStore(t), strings.Repeat("b", 20<<10)
		f := manyNames(watchesEach, names, strings.Repeat("a", 20<<10))
		c := open(t, func(o *cache.Options) { o.Memory = 1 << 20; store.attach(o) }, warmed(f))
		time.Sleep(2 * time.Minute)
		putNames(f, names, after)
		time.Sleep(time.Second)
		if served := servedInOutage(c, f, names, after); served != names {
			t.Errorf("%d of %d names are served as they last were", served, names)
		}
	})
}

func TestMembersShareOneBudgetAndGiveANewMemberTheirCopies(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		const names = 300
		sparing := func(r *cache.Registry) {
			f := r.Source.(*registrytest.Fake)
			putNames(f, names, "a")
			f.Caps.List, r.WarmUpTo = true, 1000
		}
		c := newCrew(t, whole, sparing, sparing)
		calls := func(d time.Duration) (n int) {
			for _, m := range c.mates {
				n -= m.fake.Calls("")
			}
			time.Sleep(d)
			for _, m := range c.mates {
				n += m.fake.Calls("")
			}
			return n
		}
		time.Sleep(time.Minute)
		late := c.join(sparing)
		if n := late.fake.Calls("") + calls(time.Minute); n > 20 || late.Registries()[0].Services < names {
			t.Errorf("a new member holds %d names after %d calls", late.Registries()[0].Services, n)
		}
		for _, m := range c.mates {
			putNames(m.fake, names, "b")
		}
		if n := calls(10 * time.Minute); n > 610 {
			t.Errorf("%d calls in ten minutes", n)
		}
		for _, m := range c.mates {
			for i := range names {
				if got := atHand(m.Cache, nth(i)); got != "b" {
					t.Fatalf("n%d has %s of %s", m.id, got, nth(i))
				}
			}
		}
	})
}

func TestAListFromDiskHasOneSpellingOfEachName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		onDisk := store.attach
		f := manyNames(registry.Capabilities{List: true, FoldCase: true}, 0, "")
		f.Put("Billing", instance("a"))
		c := open(t, onDisk, spared(f, 10))
		time.Sleep(2 * time.Second)
		f.Put("billing", instance("a"))
		asked(c, "billing")
		c.Close()

		f.SetError(errRefused)
		c = open(t, onDisk, spared(f, 10))
		time.Sleep(time.Second)
		page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
		if err != nil || len(page.Rows) != 1 || page.Rows[0].Name != "Billing" || atHand(c, "billing") != "a" {
			t.Errorf("got %v, %v", page.Rows, err)
		}
	})
}

// A wholeList downloads all its names for a lookup, as the adapters for lists do.
type wholeList struct {
	*watch.Snapshot[map[string]bool]
	names, downloads atomic.Int64
}

func (*wholeList) Can() registry.Capabilities { return onlyLists }

func (s *wholeList) download(context.Context) (*map[string]bool, error) {
	s.downloads.Add(1)
	all := map[string]bool{}
	for i := range int(s.names.Load()) {
		all[nth(i)] = true
	}
	time.Sleep(time.Millisecond)
	return &all, nil
}

func (s *wholeList) List(ctx context.Context) ([]string, error) {
	all, _ := s.download(ctx)
	return slices.Collect(maps.Keys(*all)), nil
}

func (s *wholeList) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	has := func(all *map[string]bool) bool { return (*all)[name] || watch.IsRecheck(ctx) }
	switch all, err := s.Get(ctx, watch.Need[map[string]bool]{Name: name, Sole: true, Reuse: has}, s.download); {
	case err != nil:
		return nil, err
	case !(*all)[name]:
		return nil, registry.ErrNotFound
	}
	return &registry.Record{Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}, nil
}

type loopbackClient struct{ registry.Attrs }

func (loopbackClient) ClientIP() netip.Addr { return netip.MustParseAddr("127.0.0.1") }

func TestManyNamesOfAWholeListShareItsDownloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &wholeList{Snapshot: watch.NewSnapshot[map[string]bool](context.Cause)}
		s.names.Store(200)
		r := unwatched("r", s)
		r.WarmUpTo = 10
		c := open(t, nil, r)
		costs := func(what string, most int64, held int) {
			t.Helper()
			if n, has := s.downloads.Swap(0), c.Registries()[0].Services; n > most || has != held {
				t.Errorf("%s: %d downloads, and %d names are held", what, n, has)
			}
		}
		time.Sleep(5 * time.Second)
		costs("the sweep", 5, 200)
		s.names.Store(100)
		time.Sleep(2 * time.Minute)
		costs("100 deletions", 30, 100)
		for i := range 100 {
			q := query(nth(i))
			q.Attrs = loopbackClient{}
			if a, err := c.Lookup(t.Context(), q); err != nil || a.Stale {
				t.Fatal(describe(a, err))
			}
		}
		costs("100 first lookups", 3, 100)
	})
}

func TestADeletedNameDoesNotComeBackFromTheDisk(t *testing.T) {
	const names = 100
	for how, tell := range map[string]func(*cache.Cache, *registrytest.Fake, string){
		"its fetch says so": func(_ *cache.Cache, f *registrytest.Fake, name string) { f.Vanish(name) },
		"a peer says so": func(c *cache.Cache, _ *registrytest.Fake, name string) {
			key := registry.Key{Registry: "r", Name: name}
			if c.InMemory(key) != nil {
				c.Apply(&registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{Key: key}}})
			}
			asOf, _ := c.Began(everythingLogged)
			c.Offer(registry.Copy{Entry: registry.Entry{Key: key}, Fresh: true}, c.Fingerprint("r"), asOf)
		},
	} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, id := newStore(t), strings.Repeat("a", 20<<10)
				small := func(o *cache.Options) { o.Memory = 1 << 20; store.attach(o) }
				f := fill(manyNames(onlyLists, names, id))
				c := open(t, small, spared(f, 2*names))
				time.Sleep(10 * time.Second)
				for i := range names {
					tell(c, f, nth(i))
				}
				time.Sleep(3 * time.Minute)
				c.Close()
				f.SetError(errRefused)
				if served := servedInOutage(open(t, small, spared(f, 2*names)), f, names, id); served > 0 {
					t.Errorf("%d deleted names are served", served)
				}
			})
		})
	}
}

func TestACopyOnDiskEndsWithItsPlaceInTheListAlsoAcrossARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const names = 100
		store, id := newStore(t), strings.Repeat("a", 20<<10)
		small := func(o *cache.Options) { o.Memory = 1 << 20; store.attach(o) }
		f := fill(manyNames(watchesEach, names, id))
		c := open(t, small, spared(f, 2*names))
		time.Sleep(10 * time.Second)
		for i := range names {
			f.Vanish(nth(i))
		}
		time.Sleep(5 * time.Second) // within the grace
		c.Close()

		c = open(t, small, spared(f, 2*names))
		time.Sleep(3 * time.Minute)
		f.DropWatches(errRefused)
		f.SetError(errRefused)
		time.Sleep(time.Minute)
		if served := servedInOutage(c, f, names, id); served > 0 {
			t.Errorf("%d deleted names are served", served)
		}
	})
}

func TestAPeersWordOfADeletionReachesAnEntryThatOnlyTheDiskHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, f := newStore(t), manyNames(onlyLists, 2, "a")
		onDisk := store.attach
		c := open(t, onDisk, unwatched("r", f))
		asked(c, nth(0))
		asked(c, nth(1))
		c.Close()

		c = open(t, onDisk, unwatched("r", f))
		asOf, _ := c.Began(everythingLogged)
		c.Offer(registry.Copy{Entry: registry.Entry{Key: registry.Key{Registry: "r", Name: nth(0)}}, Fresh: true}, c.Fingerprint("r"), asOf)
		time.Sleep(time.Second)
		if served := servedInOutage(c, f, 2, "a"); served != 1 {
			t.Errorf("%d names are served, want 1", served)
		}
	})
}

func TestAPeersOlderCopyDoesNotBringBackANameThatWasFoundAbsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		polled := func(r *cache.Registry) { r.Watch = false }
		c, name := newCrew(t, false, polled, polled), crewNames[0]
		for _, m := range c.mates {
			asked(m.Cache, name)
		}
		time.Sleep(time.Second)
		for _, m := range c.mates {
			if m.Owns(registry.Key{Registry: "r", Name: name}) {
				m.fake.Vanish(name)
				m.Lookup(t.Context(), now(name))
				c.mates[0].fake.SetError(errRefused)
				c.mates[1].fake.SetError(errRefused)
				for range 3 {
					time.Sleep(10 * time.Second)
					if a, err := asked(m.Cache, name); err == nil {
						t.Errorf("got %s", describe(a, err))
					}
				}
				return
			}
		}
		t.Fatal("the name has no owner")
	})
}

type throttled struct{ *registrytest.Fake }

func (throttled) Throttle() time.Duration { return 10 * time.Second }

func TestAThrottledSourceDelaysOnlySpareCopies(t *testing.T) {
	for _, atOnce := range []int{1, 1000} {
		synctest.Test(t, func(t *testing.T) {
			f := manyNames(onlyLists, 100, "a")
			r := spared(f, atOnce)
			r.Source = throttled{f}
			c := open(t, nil, r)
			if calls := callsIn(f, time.Minute); calls < 3 || calls > 15 {
				t.Errorf("%d at once: %d calls in a minute", atOnce, calls)
			}
			began := time.Now()
			if a, err := asked(c, nth(99)); err != nil || time.Since(began) > 0 {
				t.Errorf("a client got %s after %v", describe(a, err), time.Since(began))
			}
		})
	}
}

func TestASourceLearnsThatAClientWaitsWhateverItsAddress(t *testing.T) {
	for _, client := range []from{"127.0.0.1", "::1", "2001:db8::1"} {
		synctest.Test(t, func(t *testing.T) {
			var inUse atomic.Bool
			source := registry.SourceFunc(func(ctx context.Context, _ string, _ *registry.Record) (*registry.Record, error) {
				inUse.Store(watch.InUse(ctx))
				return &registry.Record{Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}, nil
			})
			q := query("web")
			q.Attrs = client
			_, err := open(t, nil, unwatched("r", source)).Lookup(t.Context(), q)
			if err != nil || !inUse.Load() {
				t.Errorf("a client on %s: in use = %t, %v; want true", client, inUse.Load(), err)
			}
		})
	}
}

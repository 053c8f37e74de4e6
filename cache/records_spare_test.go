package cache_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// withAndWithoutList tests a registry that watches single names, once with spare copies of all and once without.
func withAndWithoutList(t *testing.T, test func(*testing.T, *registrytest.Fake, cache.Registry)) {
	for name, lists := range map[string]bool{"listed": true, "unlisted": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := manyNames(watchesEach, 100, "a")
				f.Caps.List, f.Caps.WatchList = lists, false
				f.SetDelay(200 * time.Millisecond)
				test(t, f, spared(f, 100))
			})
		})
	}
}

func TestOneLookupCostsOneCallAndNoWatch(t *testing.T) {
	withAndWithoutList(t, func(t *testing.T, f *registrytest.Fake, r cache.Registry) {
		c := open(t, nil, r)
		time.Sleep(10 * time.Second)
		for range 3 { // a script that runs every two hours does not come back in time
			before := f.Calls(nth(0))
			for i := range 100 {
				q := query(nth(i))
				q.OnlyCached, q.Tentative = true, true // as the DNS server asks first
				c.Lookup(t.Context(), q)
				wantAnswer(t, c, query(nth(i)), "a")
			}
			time.Sleep(time.Minute)
			if calls := f.Calls(nth(0)) - before; calls > 2 || f.Watches() > 0 { // the sweep may make one
				t.Fatalf("%d calls for a name, and %d watches", calls, f.Watches())
			}
			time.Sleep(2 * time.Hour)
		}
		if served := servedInOutage(c, f, 100, "a"); served != 100 {
			t.Errorf("%d of 100 names are served", served)
		}
	})
}

func TestTheSecondLookupIsCurrentAndBeginsTheWatch(t *testing.T) {
	for _, pause := range []time.Duration{time.Millisecond, 3 * time.Second, time.Minute, 50 * time.Minute} {
		withAndWithoutList(t, func(t *testing.T, f *registrytest.Fake, r cache.Registry) {
			c := open(t, nil, r)
			time.Sleep(10 * time.Second)
			wantAnswer(t, c, query(nth(0)), "a")
			time.Sleep(pause)
			putNames(f, 1, "b")
			wantAnswer(t, c, query(nth(0)), "b")
			time.Sleep(time.Second)
			before := f.Calls(nth(0))
			for i := range 10 {
				putNames(f, 1, fmt.Sprint(i))
				time.Sleep(time.Minute)
				wantAnswer(t, c, query(nth(0)), fmt.Sprint(i))
			}
			if calls := f.Calls(nth(0)) - before; calls > 0 || f.Watches() != 1 {
				t.Errorf("after %v: %d further calls, and %d watches", pause, calls, f.Watches())
			}
		})
	}
}

func TestARestartWatchesOnlyTheNamesThatClientsCameBackFor(t *testing.T) {
	withAndWithoutList(t, func(t *testing.T, f *registrytest.Fake, r cache.Registry) {
		store := newStore(t)
		onDisk := store.attach
		c := open(t, onDisk, r)
		askedTwice(c, nth(0))
		for i := 1; i < 10; i++ {
			asked(c, nth(i))
		}
		time.Sleep(time.Minute)
		c.Close()

		c = open(t, onDisk, r)
		time.Sleep(10 * time.Second)
		if f.Watches() != 1 {
			t.Errorf("%d watches, want 1", f.Watches())
		}
		putNames(f, 10, "b")
		wantAnswer(t, c, query(nth(1)), "b")
	})
}

func TestNoMemberCallsTheCopyOfAnothersLookupFresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, false, alike, alike, alike)
		for i := range 6 { // a load balancer takes turns
			id := fmt.Sprint("turn ", i)
			c.put(id)
			time.Sleep(time.Second)
			if got := c.mates[i%3].answers(asked); got != id {
				t.Errorf("got %q, want %q", got, id)
			}
			if time.Sleep(time.Second); i == 0 && c.watches() > 0 {
				t.Errorf("%d watches after one lookup of each name", c.watches())
			}
		}
		c.oneWatchEach()
	})
}

func TestWhereNoLookupWaitsTheFirstOneBeginsTheWatch(t *testing.T) {
	neverWaits := func(o *cache.Options) { o.Verify = 0 }
	for _, onLeaf := range []bool{false, true} {
		withAndWithoutList(t, func(t *testing.T, f *registrytest.Fake, r cache.Registry) {
			var c *cache.Cache
			if onLeaf {
				p := &nearParent{parent: open(t, nil, r)}
				c = open(t, func(o *cache.Options) { neverWaits(o); o.Parent = p }, p.parent.Bequeath(nil)[0].Registry())
				p.leaf.Store(c)
			} else {
				c = open(t, neverWaits, r)
			}
			time.Sleep(10 * time.Second)
			asked(c, nth(0))
			time.Sleep(time.Minute)
			if !onLeaf { // its parent pushes nothing in this test
				putNames(f, 1, "b")
				time.Sleep(time.Second)
				wantAnswer(t, c, query(nth(0)), "b")
			}
			if f.Watches() != 1 {
				t.Errorf("%d watches, want 1", f.Watches())
			}
		})
	}
}

package cache_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestTenThousandConcurrentMissesMakeOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Put("web", instance("a"))
		f.SetDelay(time.Second)
		c := open(t, nil, unwatched("r", f))
		var callers sync.WaitGroup
		for range 10_000 {
			callers.Go(func() {
				if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a" {
					t.Errorf("Lookup(web) = %s, %v; want a", ids(a), err)
				}
			})
		}
		callers.Wait()
		if got := f.Calls("web"); got != 1 {
			t.Errorf("upstream calls = %d, want 1", got)
		}
	})
}

func TestConcurrentMissesOfAnAbsentNameMakeOneCallAndAreRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetDelay(2 * time.Second)
		r := unwatched("r", f)
		r.Timeout = 5 * time.Second
		c := open(t, nil, r)
		var callers sync.WaitGroup
		for range 1000 {
			callers.Go(func() {
				if _, err := c.Lookup(t.Context(), query("nope")); !errors.Is(err, registry.ErrNotFound) {
					t.Errorf("Lookup(nope): %v, want ErrNotFound", err)
				}
			})
		}
		callers.Wait()
		a, err := c.Lookup(t.Context(), query("nope"))
		if !errors.Is(err, registry.ErrNotFound) || !a.Hit || a.Index == 0 {
			t.Errorf("second Lookup = %+v, %v; want a hit with an index and ErrNotFound", a, err)
		}
		if got := f.Calls("nope"); got != 1 {
			t.Errorf("upstream calls = %d, want 1", got)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if got := c.Stats(); got.Flights != 0 || got.Watches != 0 {
			t.Errorf("after the negative TTL: %d flights and %d watches are left", got.Flights, got.Watches)
		}
	})
}

func TestCancelledLeaderHarmsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		release := f.Hold()
		c := open(t, nil, unwatched("r", f))
		leading, cancel := context.WithCancel(t.Context())
		var callers sync.WaitGroup
		callers.Go(func() {
			if _, err := c.Lookup(leading, query("web")); err == nil {
				t.Error("the cancelled leader got an answer before there was one")
			}
		})
		synctest.Wait()
		callers.Go(func() {
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a" {
				t.Errorf("the follower got %s, %v; want a", ids(a), err)
			}
		})
		synctest.Wait()
		cancel()
		synctest.Wait()
		release()
		callers.Wait()
		if got := f.Calls("web"); got != 1 {
			t.Errorf("upstream calls = %d, want 1", got)
		}
	})
}

func callerAfterInvalidation(t *testing.T, mode registry.Mode, sel registry.Selector) {
	f := registrytest.NewFake("r")
	f.Early = true // the fake reads its answer when the call begins, not when it ends
	put := func(id string) {
		f.PutRecord(&registry.Record{Key: registry.Key{Name: "web"}, Instances: []registry.Instance{instance(id)}, Tags: []string{"x"}, Wishes: registry.NoWishes})
	}
	put("old")
	c := open(t, nil, unwatched("r", f))
	release := f.Hold()
	var callers sync.WaitGroup
	callers.Go(func() {
		a, err := c.Lookup(t.Context(), query("web"))
		if mode == registry.ModeHard {
			if err != nil || ids(a) != "new" {
				t.Errorf("caller from before: %s, %v; want new, or nothing", ids(a), err)
			}
		} else if err != nil || ids(a) == "old" && !a.Stale {
			t.Errorf("caller from before: %s stale=%t, %v; an old answer must be stale", ids(a), a.Stale, err)
		}
	})
	synctest.Wait()
	put("new")
	if err := c.Invalidate(t.Context(), &registry.Invalidation{Mode: mode, Selectors: []registry.Selector{sel}}); err != nil {
		t.Fatal(err)
	}
	callers.Go(func() {
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "new" {
			t.Errorf("caller from after: %s, %v; want new", ids(a), err)
		}
	})
	synctest.Wait()
	release()
	callers.Wait()
	if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "new" || a.Stale {
		t.Errorf("later: %s stale=%t, %v; want new, fresh", ids(a), a.Stale, err)
	}
}

func TestCallerAfterAnInvalidationNeverJoinsAnOlderFlight(t *testing.T) {
	for _, mode := range []registry.Mode{registry.ModeSoft, registry.ModeVerify, registry.ModeHard} {
		for _, sel := range []registry.Selector{{Key: registry.Key{Name: "web"}}, {Prefix: "w"}, {Tag: "x"}, {Key: registry.Key{Registry: "r"}}, {All: true}} {
			t.Run(fmt.Sprintf("%s %+v", mode, sel), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { callerAfterInvalidation(t, mode, sel) })
			})
		}
	}
}

func TestMaxAgeNeverJoinsAnOlderFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Early = true
		f.SetDelay(time.Second)
		c := open(t, nil, unwatched("r", f))
		var callers sync.WaitGroup
		background(t, c, &callers)
		time.Sleep(500 * time.Millisecond)
		f.Put("web", instance("b"))
		q := query("web")
		q.MaxAge = 0
		if a, err := c.Lookup(t.Context(), q); err != nil || ids(a) != "b" {
			t.Errorf("%s; want what the registry said when it was asked", describe(a, err))
		}
		callers.Wait()
	})
}

func TestARegistryIsNotAskedForWhatNobodyWaitsForAnyMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, owner := fill(registrytest.NewFake("r")), &busyOwner{}
		c := open(t, func(o *cache.Options) { o.Members = owner }, unwatched("r", fake))
		if _, err := c.Lookup(t.Context(), query("web")); err != nil {
			t.Fatal(err)
		}
		calls, given := fake.Calls(""), 0
		owner.answer(func(ctx context.Context) (registry.Copy, registry.Position, bool) {
			<-ctx.Done()
			given++
			return registry.Copy{}, 0, false
		})
		invalidate(t, c, registry.ModeSoft, web)
		c.Lookup(t.Context(), query("web")) // stale, and refreshed by asking the owner
		synctest.Wait()
		invalidate(t, c, registry.ModeSoft, web)
		synctest.Wait()
		if n := fake.Calls("") - calls; n != 0 || given != 1 {
			t.Errorf("%d calls of the registry for a refresh that was given up %d times", n, given)
		}
	})
}

func TestHardInvalidationReachesWhoWaitsForARefresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, unwatched("r", f))
		c.Lookup(t.Context(), query("web"))
		invalidate(t, c, registry.ModeVerify, web)
		f.SetDelay(time.Second)
		f.SetError(&registry.UpstreamError{Registry: "r", Status: 500, Err: errors.New("down")})
		var callers sync.WaitGroup
		callers.Go(func() {
			if a, err := c.Lookup(t.Context(), query("web")); err == nil {
				t.Errorf("%s after a hard invalidation", describe(a, err))
			}
		})
		time.Sleep(500 * time.Millisecond)
		invalidate(t, c, registry.ModeHard, web)
		callers.Wait()
	})
}

// idleWorkers reads the stacks, because [runtime.NumGoroutine] can be off by dozens while goroutines end.
func idleWorkers() int {
	synctest.Wait()
	stacks := make([]byte, 4<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	return bytes.Count(stacks, []byte("workers.(*Pool).workShift("))
}

func TestGoroutinesOfFlightsEndWhenTheyHaveNothingToDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetDelay(time.Second)
		c := open(t, nil, unwatched("r", f))
		crowd := func() {
			var callers sync.WaitGroup
			for i := range 50 {
				callers.Go(func() { _, _ = c.Lookup(t.Context(), query(fmt.Sprint("n", i))) })
			}
			callers.Wait()
		}
		before := idleWorkers()
		crowd()
		waiting := idleWorkers() - before
		time.Sleep(5 * time.Second)
		if left := idleWorkers() - before; waiting == 0 || left > 0 {
			t.Errorf("%d of the %d goroutines of 50 flights are left", left, waiting)
		}
		crowd()
		closing := time.Now()
		if err := c.Close(); err != nil || time.Since(closing) > 0 {
			t.Errorf("Close took %v, %v; want no wait for idle goroutines", time.Since(closing), err)
		}
	})
}

package cache_test

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestManyLookupsShareTheirCallsAndOneWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(each("r"))
		f.SetDelay(time.Second / 2)
		c := open(t, nil, watched("r", f))
		for round := range 2 {
			var callers sync.WaitGroup
			for range 1000 {
				callers.Go(func() {
					if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a" || a.Stale {
						t.Error(describe(a, err))
					}
				})
			}
			callers.Wait()
			time.Sleep(2 * time.Second)
			if f.Calls("web") != round+1 || f.Watches() != round {
				t.Errorf("%d calls and %d watches, want %d and %d", f.Calls("web"), f.Watches(), round+1, round)
			}
		}
	})
}

func TestIdleWatchEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(each("r"))
		c := open(t, func(o *cache.Options) { o.Idle = 10 * time.Minute }, watched("r", f))
		askedTwice(c, "web")
		time.Sleep(8 * time.Minute)
		synctest.Wait()
		if f.Watches() != 1 {
			t.Fatalf("%d watches before the idle time is over, want 1", f.Watches())
		}
		time.Sleep(8 * time.Minute)
		synctest.Wait()
		if f.Watches() != 0 || c.Stats().Watches != 0 {
			t.Errorf("%d watches are left after the idle time", f.Watches())
		}
		sub := c.Subscribe(registry.Subscribe{Names: []string{"web"}})
		defer sub.Close()
		c.Lookup(t.Context(), query("web"))
		time.Sleep(time.Hour)
		synctest.Wait()
		if f.Watches() != 1 {
			t.Errorf("%d watches of a name that somebody follows, want 1", f.Watches())
		}
	})
}

func TestBrokenWatchListsAnewAndFindsWhatVanished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(each("r"))
		f.Put("api", instance("x"))
		c := open(t, nil, watched("r", f))
		for _, n := range []string{"web", "api"} {
			if _, err := askedTwice(c, n); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		f.SetError(errors.New("down"))
		f.DropWatches(errors.New("connection reset"))
		f.Put("web", instance("b"))
		f.Vanish("api")
		time.Sleep(5 * time.Second)
		f.SetError(nil)
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "b" || a.Stale {
			t.Errorf("web: %s stale=%t, %v; want b, fresh", ids(a), a.Stale, err)
		}
		if a, err := c.Lookup(t.Context(), query("api")); !errors.Is(err, registry.ErrNotFound) {
			t.Errorf("api: %s, %v; want ErrNotFound", ids(a), err)
		}
	})
}

func TestAFailedWatchWaitsAsLongAsTheRegistryAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(each("r"))
		c := open(t, func(o *cache.Options) { o.Idle = time.Hour }, watched("r", f))
		askedTwice(c, "web")
		synctest.Wait()
		f.DropWatches(&registry.UpstreamError{Registry: "r", Status: 429, RetryAfter: 10 * time.Minute, Err: errors.New("slow down")})
		for _, want := range []int{0, 1} {
			time.Sleep(6 * time.Minute)
			synctest.Wait()
			if f.Watches() != want {
				t.Errorf("%d watches, want %d", f.Watches(), want)
			}
		}
	})
}

package cache_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestWhatIsFollowedIsRefreshedAgainAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		names := []string{"a", "b", "c", "d", "e", "f", "g", "h"}
		for _, n := range names {
			f.Put(n, instance("old"))
		}
		c := open(t, func(o *cache.Options) { o.TTL = 10 * time.Second }, unwatched("r", f))
		sub := c.Subscribe(registry.Subscribe{Names: names})
		defer sub.Close()
		for _, n := range names {
			c.Lookup(t.Context(), query(n))
		}
		f.SetError(errors.New("down"))
		time.Sleep(5 * time.Minute)
		for _, n := range names {
			f.Put(n, instance("new"))
		}
		f.SetError(nil)
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		for _, n := range names {
			if a, err := cached(c, n); err != nil || ids(a) != "new" {
				t.Errorf("%s: %s; want new: somebody follows it", n, describe(a, err))
			}
		}
	})
}

func TestWhatIsFollowedIsRefreshedThoughItsRefreshWasVoided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Early = true
		c := open(t, func(o *cache.Options) { o.TTL = 10 * time.Second }, unwatched("r", f))
		prefix := "we"
		sub := c.Subscribe(registry.Subscribe{Prefix: &prefix})
		defer sub.Close()
		c.Lookup(t.Context(), query("web"))
		release := f.Hold()
		time.Sleep(9500 * time.Millisecond) // the refresh ahead is under way
		f.Put("web", instance("b"))
		invalidate(t, c, registry.ModeSoft, web)
		release()
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if a, err := cached(c, "web"); err != nil || ids(a) != "b" || a.Stale {
			t.Errorf("%s; want b, fresh", describe(a, err))
		}
	})
}

func TestNewFollowerRevivesTheRefreshOfWhatNobodyWanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(each("r"))
		c := open(t, nil, watched("r", f))
		c.Lookup(t.Context(), query("web"))
		time.Sleep(10 * time.Minute) // the refresher no longer visits the entry, because its watch is live
		sub := c.Subscribe(registry.Subscribe{Names: []string{"web"}})
		defer sub.Close()
		before := f.Calls("web")
		invalidate(t, c, registry.ModeSoft, web)
		time.Sleep(3 * time.Minute)
		synctest.Wait()
		if f.Calls("web") == before {
			t.Error("an invalidated name that somebody follows was never asked for")
		}
	})
}

func TestFollowedNameOfARegistryWithoutWatchIsPolled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Caps = registry.Capabilities{}
		c := open(t, nil, unwatched("r", f))
		sub := c.Subscribe(registry.Subscribe{Names: []string{"web", "late"}})
		defer sub.Close()
		for _, n := range []string{"web", "late"} {
			c.Lookup(t.Context(), query(n))
		}
		synctest.Wait()
		sub.Take(nil)
		f.Put("web", instance("b"))
		f.Put("late", instance("c"))
		time.Sleep(31 * time.Second)
		synctest.Wait()
		names, _, _ := sub.Take(nil)
		slices.Sort(names)
		if !slices.Equal(names, []string{"late", "web"}) {
			t.Errorf("changed names = %v within a TTL, want late and web", names)
		}
	})
}

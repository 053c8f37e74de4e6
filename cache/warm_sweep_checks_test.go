package cache_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// spotChecked runs a test on a node that has prefetched all names, of which nobody uses any.
func spotChecked(t *testing.T, can registry.Capabilities, names int, test func(c *cache.Cache, f *registrytest.Fake)) {
	synctest.Test(t, func(t *testing.T) {
		f := manyNames(can, 0, "")
		setHealth(f, names, registry.HealthPassing)
		c := open(t, func(o *cache.Options) { o.SpotChecks = func() bool { return true } }, spared(f, names))
		time.Sleep(time.Minute + 7*time.Second) // between two renewals
		test(c, f)
	})
}

func setHealth(f *registrytest.Fake, names int, health registry.Health) {
	for i := range names {
		in := instance("a")
		in.Health = health
		f.Put(nth(i), in)
	}
}

// healthyIn returns the healthy instances in the copies, less the estimate.
func healthyIn(c *cache.Cache) int {
	synctest.Wait() // a sample may be taken at this very moment
	_, lost := c.Unconfirmed("r")
	healthy := -lost
	c.Records(registry.FreezeScope{Registry: "r"}, func(e *registry.Entry) { healthy += e.Record.Healthy() })
	return healthy
}

func TestASampleFindsTheCollapseOfUnusedServicesAndItsEnd(t *testing.T) {
	for _, can := range []registry.Capabilities{watchesEach, onlyLists} {
		spotChecked(t, can, 300, func(c *cache.Cache, f *registrytest.Fake) {
			setHealth(f, 300, registry.HealthCritical)
			if calls := callsIn(f, 30*time.Second); healthyIn(c) != 0 || calls > 70 {
				t.Errorf("%d instances count as healthy after %d calls", healthyIn(c), calls)
			}
			setHealth(f, 300, registry.HealthPassing)
			time.Sleep(80 * time.Second)
			if healthyIn(c) <= 200 {
				t.Errorf("only %d instances are back", healthyIn(c))
			}
		})
	}
}

func TestASampleCountsServicesThatVanishBeforeTheirGraceIsOver(t *testing.T) {
	for _, names := range []int{20, 60, 300} {
		spotChecked(t, watchesEach, names, func(c *cache.Cache, f *registrytest.Fake) {
			for i := range names {
				f.Put(nth(i))
			}
			for _, pause := range []time.Duration{25 * time.Second, time.Minute} {
				time.Sleep(pause)
				if healthy := healthyIn(c); healthy != 0 {
					t.Errorf("after %s more, %d of %d instances count as healthy", pause, healthy, names)
				}
			}
		})
	}
}

func TestASampleAddsNoLossToCopiesThatShowTheirs(t *testing.T) {
	const names = 300
	spotChecked(t, onlyLists, names, func(c *cache.Cache, f *registrytest.Fake) {
		renew := func(from, to int) {
			for i := from; i < to; i++ {
				_, _ = c.Lookup(context.Background(), &registry.Query{Registry: "r", Name: nth(i), Timeout: time.Second})
			}
		}
		for i := range names {
			f.Put(nth(i), instance("a"), instance("b"), instance("c"), instance("d"))
		}
		renew(0, names)
		time.Sleep(3 * time.Minute)
		setHealth(f, names, registry.HealthPassing)
		renew(0, names/3)
		time.Sleep(3 * time.Minute)
		if renew(names/3, names); healthyIn(c) != names {
			t.Errorf("%d instances count as healthy, want %d", healthyIn(c), names)
		}
	})
}

func TestTheLossOfOneServiceCostsFewCallsAndIsNoCollapse(t *testing.T) {
	spotChecked(t, watchesEach, 300, func(c *cache.Cache, f *registrytest.Fake) {
		setHealth(f, 1, registry.HealthCritical)
		asked(c, nth(0))
		if calls := callsIn(f, 10*time.Second); calls < 3 || calls > 5 || healthyIn(c) != 299 {
			t.Errorf("%d instances count as healthy after %d calls", healthyIn(c), calls)
		}
	})
}

func TestAnIdleRegistryGetsFourCallsAMinuteUnlessOneWatchSeesAll(t *testing.T) {
	for can, want := range map[*registry.Capabilities]int{&watchesEach: 4, &watchesWhole: 0} {
		spotChecked(t, *can, 100, func(_ *cache.Cache, f *registrytest.Fake) {
			if calls := callsIn(f, time.Minute); calls != want {
				t.Errorf("%d calls, want %d", calls, want)
			}
		})
	}
}

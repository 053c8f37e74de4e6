package cache_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// listed returns a registry of which only the list is watched. That watch gives a
// sign of life once a minute.
func listed() *registrytest.Fake {
	f := fill(registrytest.NewFake("r"))
	f.Caps, f.Alive = registry.Capabilities{List: true, WatchList: true}, time.Minute
	return f
}

// wantProof checks whether the list proves, without a call, that a name does not
// exist, and whether the list is fresh.
func wantProof(t *testing.T, c *cache.Cache, when string, want bool) {
	t.Helper()
	if a, err := cached(c, "new"); errors.Is(err, registry.ErrNotFound) != want {
		t.Errorf("%s: %s", when, describe(a, err))
	}
	if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || page.Stale == want {
		t.Errorf("%s, the list: %+v, %v", when, page, err)
	}
}

func TestAListProvesNoAbsenceWhileItsRegistryIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := listed()
		c := open(t, hourly, watched("r", f))
		asked(c, "web")
		time.Sleep(time.Second)
		wantProof(t, c, "at first", true)
		mend := f.Hold()
		for range 2 {
			c.Lookup(t.Context(), now("web"))
			time.Sleep(10 * time.Second)
		}
		if state := c.Registries()[0].State; state != "down" {
			t.Fatalf("the registry is %s", state)
		}
		wantProof(t, c, "while it is down", false)
		if a, err := asked(c, "other"); err == nil || errors.Is(err, registry.ErrNotFound) {
			t.Errorf("a lookup that may ask: %s", describe(a, err))
		}
		mend()
		c.Lookup(t.Context(), now("web"))
		if _, err := cached(c, "new"); errors.Is(err, registry.ErrNotFound) {
			t.Error("the watch counts again before it has given a sign of life")
		}
		time.Sleep(time.Minute)
		wantProof(t, c, "afterwards", true)
	})
}

func TestAListProvesAbsencesOnlyBrieflyWhileFreshnessIsShortened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := listed()
		c := open(t, hourly, watched("r", f))
		c.SetFeeds([]ownership.Lease{{Feed: "topic", Registry: "r"}})
		time.Sleep(time.Second)
		notices := c.Notices(everything())
		defer notices.Close()
		time.Sleep(9 * time.Second)
		if heard(notices) == "" {
			t.Error("the caches of clients were not told")
		}
		mend := f.Hold()
		wantProof(t, c, "10 s after a sign of life", false)
		mend()
		time.Sleep(51 * time.Second)
		wantProof(t, c, "1 s after a sign of life", true)
		if a, _ := cached(c, "new"); a.TTL > 5*time.Second {
			t.Errorf("the absence is fresh for %s", a.TTL)
		}
	})
}

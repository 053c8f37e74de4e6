package cache_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestVerifyAsksEvenWhileAnEmptyAnswerIsUnconfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, unwatched("r", f))
		c.Lookup(t.Context(), query("web"))
		f.Vanish("web")
		time.Sleep(40 * time.Second)
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || !a.Stale {
			t.Fatalf("%s; want it kept", describe(a, err))
		}
		invalidate(t, c, registry.ModeVerify, web)
		if a, err := c.Lookup(t.Context(), query("web")); !errors.Is(err, registry.ErrNotFound) {
			t.Errorf("%s; want the registry's word", describe(a, err))
		}
	})
}

func TestKeptAnswerIsNotServedBeyondMaxAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, unwatched("r", f))
		c.Lookup(t.Context(), query("web"))
		time.Sleep(20 * time.Second)
		f.Vanish("web") // the first empty answer is not believed
		q := query("web")
		q.MaxAge = 5 * time.Second
		if a, err := c.Lookup(t.Context(), q); !errors.Is(err, registry.ErrTooOld) {
			t.Errorf("%s; want too old", describe(a, err))
		}
	})
}

func TestAnOldAnswerKeepsItsAgeWhenTheWatchReplacesItDuringTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Caps = registry.Capabilities{Watch: true, WatchAll: true, Interval: 10 * time.Second}
		w := &lateWatch{f, make(chan struct{}, 1)}
		r := watched("r", f)
		r.Source = w
		c := open(t, func(o *cache.Options) {
			o.TTL, o.StaleWhileRevalidate, o.Verify, o.Idle = time.Second, time.Hour, time.Second, time.Hour
		}, r)
		time.Sleep(time.Second)
		c.Lookup(t.Context(), query("web"))
		w.back <- struct{}{}
		release := f.Hold()
		defer release()
		f.Put("web", instance("b"))
		changed := time.Now()
		time.Sleep(21 * time.Second) // the watch is overdue
		time.AfterFunc(100*time.Millisecond, func() { <-w.back })
		if a, err := asked(c, "web"); err != nil || ids(a) == "a" && a.Age < time.Since(changed) {
			t.Errorf("%s, %s after the change", describe(a, err), time.Since(changed))
		}
	})
}

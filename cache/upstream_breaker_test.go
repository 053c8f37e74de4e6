package cache_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func failWith(status int) error {
	return &registry.UpstreamError{Registry: "r", Status: status, Err: errors.New("failed")}
}

func breaker(c *cache.Cache) string { return c.Registries()[0].Breaker }

func TestBreakerOpensAfterFiveFailuresInARowAndLetsOneProbeThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetError(failWith(503))
		c := open(t, nil, unwatched("r", f))
		for i := range 20 {
			if want := map[bool]string{true: "closed", false: "open"}[i < 5]; breaker(c) != want {
				t.Fatalf("after %d failures the breaker is %s, want %s", i, breaker(c), want)
			}
			_, err := c.Lookup(t.Context(), query(fmt.Sprintf("n%d", i)))
			e, ok := errors.AsType[*registry.LookupError](err)
			if !ok || !errors.Is(err, registry.ErrRegistryFailed) {
				t.Fatalf("lookup %d: %v, want ErrRegistryFailed", i, err)
			}
			if i >= 5 && e.RetryAfter <= 0 {
				t.Errorf("lookup %d: no time of the next recheck", i)
			}
		}
		if got := f.Calls(""); got != 5 {
			t.Errorf("calls = %d, want 5: an open breaker asks nothing", got)
		}
		time.Sleep(time.Second)
		for i := range 20 {
			c.Lookup(t.Context(), query(fmt.Sprintf("m%d", i)))
		}
		if got := f.Calls(""); got != 6 {
			t.Errorf("calls = %d, want 6: one probe per recheck", got)
		}
		f.SetError(nil)
		f.Put("web", instance("a"))
		time.Sleep(2 * time.Second)
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a" || breaker(c) != "closed" {
			t.Errorf("after its return: %s, %v, breaker %s", ids(a), err, breaker(c))
		}
		// Names that failed while the registry was down are fetched at once.
		if _, err := c.Lookup(t.Context(), query("n0")); !errors.Is(err, registry.ErrNotFound) {
			t.Errorf("a name that failed during the outage: %v, want ErrNotFound", err)
		}
	})
}

func TestBreakerOpensInASecondOutageOfTheSameNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Put("web", instance("a"))
		c := open(t, nil, unwatched("r", f))
		for outage := range 2 {
			f.SetError(failWith(503))
			for i := range 5 {
				c.Lookup(t.Context(), query(fmt.Sprintf("n%d", i)))
			}
			if breaker(c) != "open" {
				t.Errorf("outage %d: the breaker is %s, want open", outage, breaker(c))
			}
			f.SetError(nil)
			time.Sleep(time.Minute)
			if _, err := c.Lookup(t.Context(), now("web")); err != nil || breaker(c) != "closed" {
				t.Errorf("after outage %d: %v, and the breaker is %s, want closed", outage, err, breaker(c))
			}
		}
	})
}

func TestBreakerCountsWhatIsTheRegistrysFaultOnly(t *testing.T) {
	for _, row := range []struct {
		name  string
		err   error
		opens bool
	}{
		{"500 of a few names", failWith(500), false},
		{"502", failWith(502), true},
		{"429", failWith(429), true},
		{"connect", &registry.UpstreamError{Err: errors.New("connection refused")}, true},
		{"unreadable body", errors.New("invalid character"), true},
		{"404", fmt.Errorf("gone: %w", registry.ErrNotFound), false},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := registrytest.NewFake("r")
				f.SetError(row.err)
				c := open(t, nil, unwatched("r", f))
				for i := range 8 {
					c.Lookup(t.Context(), query(fmt.Sprintf("n%d", i)))
				}
				if got := breaker(c) == "open"; got != row.opens {
					t.Errorf("breaker is %s after 8 times %v", breaker(c), row.err)
				}
			})
		})
	}
}

func TestBreakerOpensWhenHalfOfTwentyCallsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		c := open(t, nil, unwatched("r", f))
		for i := range 20 {
			if breaker(c) != "closed" {
				t.Fatalf("open after %d calls", i)
			}
			if f.SetError(nil); i%2 == 1 {
				f.SetError(failWith(503))
			}
			c.Lookup(t.Context(), query(fmt.Sprintf("n%d", i)))
		}
		if breaker(c) != "open" {
			t.Error("closed after 10 of 20 calls failed")
		}
	})
}

func TestRetryAfterIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetError(&registry.UpstreamError{Status: 429, RetryAfter: 20 * time.Second, Err: errors.New("slow down")})
		r := unwatched("r", f)
		r.Retries = 3
		c := open(t, nil, r)
		_, err := c.Lookup(t.Context(), query("web"))
		e, ok := errors.AsType[*registry.LookupError](err)
		if !ok || e.RetryAfter != 20*time.Second {
			t.Fatalf("err = %v, want one with RetryAfter 20s", err)
		}
		time.Sleep(19 * time.Second)
		c.Lookup(t.Context(), query("web"))
		if got := f.Calls(""); got != 1 {
			t.Errorf("calls = %d within Retry-After, want 1", got)
		}
	})
}

func TestOneRegistrysOutageLeavesOthersAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := registrytest.NewFake("a"), fill(registrytest.NewFake("b"))
		release := a.Hold()
		defer release()
		ra := unwatched("a", a)
		ra.Services = []string{"a-*"}
		c := open(t, nil, ra, unwatched("b", b))
		for i := range 6 {
			go c.Lookup(t.Context(), query(fmt.Sprintf("a-%d", i)))
		}
		synctest.Wait()
		start := time.Now()
		if got, err := c.Lookup(t.Context(), query("web")); err != nil || time.Since(start) > 0 {
			t.Errorf("Lookup(web) = %s, %v after %s while another registry hangs", ids(got), err, time.Since(start))
		}
		time.Sleep(10 * time.Second)
	})
}

func TestBreakerOutlivesAProbeThatAnInvalidationOvertook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetError(failWith(500))
		c := open(t, nil, unwatched("r", f))
		for i := range 6 {
			c.Lookup(t.Context(), query(fmt.Sprint("n", i)))
		}
		f.SetError(nil)
		f.Put("web", instance("a"))
		time.Sleep(2 * time.Second)
		release := f.Hold()
		ctx, cancel := context.WithCancel(t.Context())
		var callers sync.WaitGroup
		callers.Go(func() { c.Lookup(ctx, query("web")) }) // this call probes the registry
		synctest.Wait()
		cancel()
		callers.Wait()
		invalidate(t, c, registry.ModeHard, registry.Selector{All: true}) // no caller waits for the probe, so it is cancelled
		release()
		time.Sleep(5 * time.Second)
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a" || breaker(c) != "closed" {
			t.Errorf("%s, breaker %s; want the next probe to close it", describe(a, err), breaker(c))
		}
	})
}

func TestAWriteAfterAnOutageIsReadAtOnce(t *testing.T) {
	for _, name := range []string{"web", "new"} {
		synctest.Test(t, func(t *testing.T) {
			f := fill(registrytest.NewFake("r"))
			c := open(t, nil, unwatched("r", f))
			_, _ = c.Lookup(t.Context(), query("web"))
			f.SetError(failWith(503))
			for _, failing := range []string{"web", "a", "b", "c", "d"} {
				_, _ = c.Lookup(t.Context(), now(failing))
			}
			write := func() {
				time.Sleep(time.Millisecond)
				f.Put(name, instance("b"))
				invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: name}})
			}
			write()
			_, _ = c.Lookup(t.Context(), query(name))
			calls := f.Calls("")
			if _, err := c.Lookup(t.Context(), query(name)); err == nil || f.Calls("") != calls || breaker(c) != "open" {
				t.Errorf("%s: the registry is still down, and got %d more calls: %v", name, f.Calls("")-calls, err)
			}
			f.SetError(nil)
			write()
			if got := describe(c.Lookup(t.Context(), query(name))); got != "r: b age=0s" {
				t.Errorf("%s: %s", name, got)
			}
		})
	}
}

func TestLookupsWithoutACopyGoOnWhileOnlySomeNamesFail(t *testing.T) {
	for _, row := range []struct {
		name             string
		old, new         error
		answered, called int
	}{
		{"a part is dead", errIO, nil, 20, 20},
		{"all is dead", errIO, errIO, 0, 5},
		{"it throttles", failWith(429), nil, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := registrytest.NewFake("r")
			c := open(t, nil, unwatched("r", f))
			for _, err := range []error{nil, row.old} {
				f.SetError(err)
				time.Sleep(time.Second)
				for _, name := range crewNames {
					f.Put(name, instance("a"))
					c.Lookup(t.Context(), now(name))
				}
			}
			f.SetError(row.new)
			state, before, answered := breaker(c), f.Calls(""), 0
			for i := range 20 {
				if _, err := asked(c, fmt.Sprint("new", i)); errors.Is(err, registry.ErrNotFound) {
					answered++
				}
			}
			if called := f.Calls("") - before; state != "open" || answered != row.answered || called != row.called {
				t.Errorf("%s: the breaker was %s; %d answers for %d calls", row.name, state, answered, called)
			}
		})
	}
}

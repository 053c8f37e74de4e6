package cache_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestARegistryWithOneNameInUseIsDownWhileItFails(t *testing.T) {
	for name, fail := range map[string]func(*registrytest.Fake){
		"refused": func(f *registrytest.Fake) { f.SetError(errIO) },
		"500":     func(f *registrytest.Fake) { f.SetError(failWith(500)) },
		"hanging": func(f *registrytest.Fake) { f.SetDelay(time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fill(registrytest.NewFake("r"))
				c := open(t, nil, unwatched("r", f))
				wantAnswer(t, c, query("web"), "a")
				fail(f)
				c.Lookup(t.Context(), now("web"))
				time.Sleep(10 * time.Second)
				if _, degraded := c.Ready(); c.Registries()[0].State != "down" || len(degraded) == 0 {
					t.Errorf("the registry is %s, and degraded is %q", c.Registries()[0].State, degraded)
				}
				time.Sleep(10 * time.Minute) // nobody asks any more
				f.SetError(nil)
				f.SetDelay(0)
				time.Sleep(2 * time.Minute)
				if state := c.Registries()[0].State; state == "down" {
					t.Error("the registry is still down")
				}
			})
		})
	}
}

func TestOneNameThatFailsDoesNotMakeItsRegistryDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", registry.SourceFunc(func(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
			if name == "broken" {
				return nil, errIO
			}
			return nil, registry.ErrNotFound
		})))
		c.Lookup(t.Context(), query("good"))
		for range 60 {
			c.Lookup(t.Context(), query("broken"))
			time.Sleep(time.Second)
			if state := c.Registries()[0].State; state == "down" {
				t.Fatal("the registry is down")
			}
		}
	})
}

func TestAnOutageCountsFromItsFirstFailureAndHasAReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, unwatched("r", f))
		wantAnswer(t, c, query("web"), "a")
		time.Sleep(time.Hour)
		f.SetError(errIO)
		c.Lookup(t.Context(), now("web"))
		time.Sleep(10 * time.Second)
		if _, degraded := c.Ready(); len(degraded) != 1 || degraded[0].Text != "registry r down 10s: "+errIO.Error() {
			t.Errorf("degraded is %q", degraded)
		}
	})
}

func TestANodeWithoutPeersChecksAWatchedRegistryOnlyWhenItIsQuiet(t *testing.T) {
	for alive, want := range map[time.Duration]int{10 * time.Second: 0, time.Hour: 4} {
		inBothWays(t, func(t *testing.T, whole bool) {
			f := fill(registrytest.NewFake("r"))
			f.Caps.WatchAll, f.Caps.Interval, f.Alive = whole, time.Hour, alive
			c := open(t, hourly, watched("r", f))
			askedTwice(c, "web")
			time.Sleep(time.Second)
			before := f.Calls("")
			time.Sleep(50 * time.Second)
			if got := f.Calls("") - before; got != want {
				t.Errorf("with a sign of life every %s: %d checks, want %d", alive, got, want)
			}
		})
	}
}

func TestANodeWithoutPeersNoticesAWatchThatHangs(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		f := fill(registrytest.NewFake("r"))
		f.Caps.WatchAll, f.Alive = whole, time.Minute
		c := open(t, hourly, watched("r", f))
		askedTwice(c, "web")
		time.Sleep(time.Second)
		mend := f.Hold()
		time.Sleep(16 * time.Second)
		if state := c.Registries()[0].State; state != "down" {
			t.Errorf("the registry is %s", state)
		}
		time.Sleep(4 * time.Second)
		if a, err := cached(c, "web"); !a.Stale {
			t.Errorf("while it hangs: %s", describe(a, err))
		}
		mend()
		time.Sleep(time.Second)
		if state := c.Registries()[0].State; state == "down" {
			t.Error("the registry is still down")
		}
	})
}

func TestACheckThatIsRefusedEndsNoWatchOfANodeWithoutPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Alive = 40 * time.Second
		r := watched("r", f)
		r.Source = refusesChecks{f}
		c := open(t, hourly, r)
		asked(c, "web")
		for range 600 {
			time.Sleep(200 * time.Millisecond)
			if s := c.Registries()[0]; s.State == "down" || s.Watch.Live != 1 {
				t.Fatalf("%+v", s)
			}
		}
	})
}

// refusesChecks is a registry that allows no read past its caches.
type refusesChecks struct{ *registrytest.Fake }

func (f refusesChecks) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	if registry.IsReadThrough(ctx) {
		return nil, failWith(403)
	}
	return f.Fake.Lookup(ctx, name, have)
}

// A pausing is a source whose watch polls, and may hang in a poll for long.
type pausing struct{ *registrytest.Fake }

func (pausing) Polls() bool { return true }

func (pausing) Pause() time.Duration { return time.Minute }

func TestAWatchThatPollsIsCheckedWhenItsPollIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Caps.WatchAll, f.Caps.Interval, f.Alive = true, time.Hour, time.Hour
		r := watched("r", f)
		r.Source = pausing{f}
		c := open(t, hourly, r)
		asked(c, "web")
		time.Sleep(time.Second)
		before := f.Calls("")
		if time.Sleep(time.Minute); f.Calls("") != before {
			t.Errorf("%d checks during its pause", f.Calls("")-before)
		}
		defer f.Hold()()
		time.Sleep(12 * time.Second)
		if a, err := cached(c, "web"); !a.Stale {
			t.Errorf("while it hangs: %s", describe(a, err))
		}
	})
}

func TestChecksBeginWithANameThatComesAfterTheWatchHasSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Caps.WatchAll, f.Caps.Interval, f.Alive = true, time.Hour, time.Hour
		c := open(t, hourly, watched("r", f))
		time.Sleep(time.Minute)
		f.Put("web", instance("a"))
		time.Sleep(time.Second)
		asked(c, "web")
		defer f.Hold()()
		time.Sleep(25 * time.Second)
		if a, err := cached(c, "web"); !a.Stale {
			t.Errorf("while it hangs: %s", describe(a, err))
		}
	})
}

func TestAnOriginThatOnlyClientsCanAskIsBackWhenItAnswersThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(0)
		c := open(t, nil, mirrorOf(o))
		isDown := func() bool {
			response(t.Context(), c, request(personal))
			time.Sleep(10 * time.Second)
			return c.Registries()[0].State == "down"
		}
		o.failsWith(errRefused)
		isDown()
		if cache.Lose(c, "m"); !isDown() {
			t.Error("the origin fails, and is not down")
		}
		if o.has("one"); isDown() {
			t.Error("the origin answers, and is still down")
		}
	})
}

// A prefixed source has only names that begin with "user:".
type prefixed struct{ *registrytest.Fake }

func (prefixed) Excludes(name string) bool       { return !strings.HasPrefix(name, "user:") }
func (prefixed) NameEndingIn(word string) string { return "user:" + word }

func TestAFailedPingShowsTheOutageOfARegistryThatHasAnsweredNoName(t *testing.T) {
	for _, read := range []string{"", "excluded"} {
		synctest.Test(t, func(t *testing.T) {
			f := registrytest.NewFake("r")
			c := open(t, nil, unwatched("r", prefixed{f}))
			if read != "" {
				c.Lookup(t.Context(), query(read))
			}
			c.Connected("r")
			time.Sleep(time.Minute)
			if calls := f.Calls(""); calls != 0 {
				t.Errorf("read %q: %d calls while idle", read, calls)
			}
			f.SetError(failWith(503))
			c.PingFailed("r")
			time.Sleep(10 * time.Second)
			if state := c.Registries()[0].State; state != "down" {
				t.Errorf("read %q: the registry is %s, want down", read, state)
			}
			f.SetError(nil)
			time.Sleep(2 * time.Minute)
			if _, degraded := c.Ready(); len(degraded) > 0 {
				t.Errorf("read %q: degraded is %q after the outage", read, degraded)
			}
			before := f.Calls("")
			time.Sleep(time.Hour)
			if calls := f.Calls("") - before; calls != 0 {
				t.Errorf("read %q: %d calls after the outage", read, calls)
			}
		})
	}
}

func TestANewConnectionPromptsOneCheckPerOutage(t *testing.T) {
	for _, names := range []int{1, 10} { // the failures of ten open the breaker
		synctest.Test(t, func(t *testing.T) {
			f := registrytest.NewFake("r")
			c := open(t, nil, unwatched("r", f))
			for _, mended := range []bool{true, false, true} {
				f.SetError(failWith(503))
				for i := range names {
					c.Lookup(t.Context(), now(fmt.Sprint("web", i)))
				}
				time.Sleep(5 * time.Minute)
				for before := f.Calls(""); f.Calls("") == before; { // a pause begins after this probe
					time.Sleep(time.Second)
				}
				time.Sleep(time.Second)
				if mended {
					f.SetError(nil)
				}
				before := f.Calls("")
				for range 10 {
					c.Connected("r")
					time.Sleep(100 * time.Millisecond)
				}
				state, calls := c.Registries()[0].State, f.Calls("")-before
				if (state == "down") == mended || !mended && calls != 1 {
					t.Errorf("%d names, mended %t: the registry is %s after %d calls", names, mended, state, calls)
				}
				f.SetError(nil)
				time.Sleep(5 * time.Minute)
			}
		})
	}
}

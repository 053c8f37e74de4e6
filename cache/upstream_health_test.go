package cache_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// cuts are the ways to lose a registry. Each returns what mends it.
var cuts = map[string]func(*mate) func(){
	"refused": func(m *mate) func() {
		m.fake.SetError(errors.New("refused"))
		return func() { m.fake.SetError(nil) }
	},
	"hangs": func(m *mate) func() { return m.fake.Hold() },
}

func (m *mate) ownsAny() bool {
	for _, name := range crewNames {
		if m.Owns(registry.Key{Registry: "r", Name: name}) {
			return true
		}
	}
	return false
}

func (c *crew) anOwner() *mate {
	for _, m := range c.mates {
		if m.ownsAny() {
			return m
		}
	}
	return nil
}

func TestANodeThatLosesTheRegistryHandsOverAndTakesBack(t *testing.T) {
	for name, cut := range cuts {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, func(t *testing.T, whole bool) {
				c := newCrew(t, whole, alike, alike, alike)
				for _, m := range c.mates {
					m.answers(askedTwice)
				}
				time.Sleep(time.Second)
				lost := c.anOwner()
				mend := cut(lost)
				time.Sleep(10 * time.Second)
				if lost.ownsAny() || !strings.Contains(lost.degraded(), "registry r down") {
					t.Errorf("it owns names: %t; degraded: %q", lost.ownsAny(), lost.degraded())
				}
				c.mustFollow("2", c.mates...)
				for _, m := range c.mates {
					m.Hint(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{All: true}}})
				}
				if got := lost.answers(asked); got != "2" {
					t.Errorf("after a hard invalidation: %q", got)
				}
				if a, err := lost.Lookup(t.Context(), now("a")); err != nil || a.Stale {
					t.Errorf("with a greatest age of 0: %s", describe(a, err))
				}
				mend()
				time.Sleep(time.Minute)
				if !lost.ownsAny() || lost.degraded() != "" {
					t.Errorf("afterwards it owns names: %t; degraded: %q", lost.ownsAny(), lost.degraded())
				}
				c.mustFollow("3", c.mates...)
				c.oneWatchEach()
			})
		})
	}
}

func TestTheFirstLookupsAfterALossAreAnsweredByPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain := func(r *cache.Registry) { r.Watch = false }
		c := newCrew(t, false, plain, plain, plain)
		lost := c.anOwner()
		cuts["refused"](lost)
		if got := lost.answers(asked); got != "1" {
			t.Errorf("%q", got)
		}
	})
}

func TestALostRegistryIsReportedWithItsNewestError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost := newCrew(t, false, alike, alike).anOwner()
		lost.answers(askedTwice)
		loseRegistry(lost)
		lost.fake.SetError(errors.New("the certificate has expired"))
		time.Sleep(time.Minute)
		if got := lost.degraded(); !strings.Contains(got, "the certificate has expired") {
			t.Errorf("degraded: %q", got)
		}
	})
}

func TestTheCauseOfAnOutageFollowsTheCallsOfClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, false, alike, alike)
		for _, cause := range []error{syscall.ECONNREFUSED, &registry.UpstreamError{Status: 401}} {
			for _, m := range c.mates {
				m.fake.SetError(cause)
			}
			for i := range 6000 {
				_, _ = asked(c.mates[0].Cache, fmt.Sprint("name-", i)) // each one fails
				time.Sleep(10 * time.Millisecond)
			}
			faults := c.mates[0].Faults()
			if want := fault.CauseOf(cause); len(faults) == 0 || faults[0].Cause != want {
				t.Errorf("%+v, want the cause %s", faults, want)
			}
		}
	})
}

func TestAPeerAnswersForANameWhoseOwnServerIsNotReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain := func(r *cache.Registry) { r.Watch = false }
		c := newCrew(t, false, plain, plain, plain)
		lost := c.anOwner()
		lost.fake.SetError(&registry.UpstreamError{NameOnly: true, Err: &net.OpError{Op: "dial", Err: errors.New("connection refused")}})
		if got := lost.answers(asked); got != "1" {
			t.Errorf("%q", got)
		}
	})
}

func TestAfterAHardInvalidationAStaleCopyIsBetterThanAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ttl := time.Second
		brief := func(r *cache.Registry) { r.Watch, r.Overrides.TTL = false, &ttl }
		c := newCrew(t, false, brief, brief)
		lost := c.mates[0]
		lost.answers(askedTwice)
		cuts["refused"](lost)
		c.mates[1].fake.SetDelay(1200 * time.Millisecond) // so each of its answers is stale when it comes
		for _, m := range c.mates {
			m.Hint(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{All: true}}})
		}
		if got := lost.answers(asked); got != "1 stale" {
			t.Errorf("%q", got)
		}
	})
}

func TestALostRegistryHoldsUpNoLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, alike, alike)
		lost := c.anOwner()
		defer cuts["hangs"](lost)()
		time.Sleep(10 * time.Second)
		lost.others()[0].fake.SetError(&registry.UpstreamError{Status: 500, Err: errors.New("broken")})
		if _, err := asked(lost.Cache, "a"); err == nil || lost.fake.Calls("a") != 0 {
			t.Errorf("%v after %d calls of its own", err, lost.fake.Calls("a"))
		}
	})
}

func TestARegistryWithoutPeersOrWatchesIsNotChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain := func(r *cache.Registry) { r.Watch, r.Identity = false, "plain" }
		c := newCrew(t, true, alike, plain, plain)
		time.Sleep(time.Minute)
		for _, m := range c.mates {
			if n := m.fake.Calls(""); n != 0 {
				t.Errorf("n%d made %d calls", m.id, n)
			}
		}
	})
}

func TestOneRequestWithoutAnAnswerIsReportedUntilTheOriginAnswersOrIsDown(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		mustBe := func(state, why string) {
			t.Helper()
			synctest.Wait()
			ready, degraded := c.Ready()
			if s := c.Registries()[0]; s.State != state || !ready || !strings.HasSuffix(strings.Join(fault.Texts(degraded), ""), why) {
				t.Fatalf("the mirror is %s, want %s; ready: %t; degraded: %q, want %q", s.State, state, ready, degraded, why)
			}
		}
		const unanswered = "registry m: the origin has not answered the last request: connection refused"
		o.failsWith(errRefused)
		mustGet(t, c, "other#", "error")
		mustBe("degraded", unanswered)
		o.has("two")
		mustGet(t, c, page, "two")
		mustBe("up", "")

		o.failsWith(errRefused)
		mustGet(t, c, page, "two stale")
		o.asked()
		time.Sleep(time.Minute - time.Second)
		mustBe("degraded", unanswered)
		mustBeAsked(t, o)
		time.Sleep(5 * time.Second)
		mustBe("down", "connection refused")
	})
}

package filter

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// named returns a record with n instances. The module moody fails if n is odd.
func named(name string, n int) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Registry: "r", Name: name}, Instances: benchRecord(n).Instances}
	rec.Seal(1)
	return rec
}

func kindOf(err error) string {
	if f, ok := errors.AsType[*guest.Failure](err); ok {
		return f.Kind
	}
	return ""
}

func TestAFilterThatFailsForOneNameWorksForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGen(t, "moody", 1)
		defer func() { g.close(); <-g.over }()
		for n := range 2 * breakerNames {
			if want := map[bool]string{true: "trap", false: "broken"}[n < breakerRow]; kindOf(g.pass(named("odd", 3))) != want {
				t.Fatalf("call %d does not fail as %s", n, want)
			}
		}
		if err := g.pass(named("web", 2)); err != nil {
			t.Errorf("another service: %v", err)
		}
		if state, names := g.breakers.state(); state != "open" || !slices.Equal(names, []string{"odd"}) {
			t.Errorf("%s for %q, want open for odd", state, names)
		}
		time.Sleep(breakerQuiet + time.Second)
		g.idle()
		if state, _ := g.breakers.state(); state != "closed" || g.breakers.suspects.Load() != nil {
			t.Errorf("%s for a service that nobody asks for any more", state)
		}
	})
}

func TestAFilterThatFailsForAllNamesIsCalledForFew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGen(t, "moody", 1)
		defer func() { g.close(); <-g.over }()
		for n := range 10 * breakerNames {
			_ = g.pass(named(fmt.Sprint("odd-", n), 1))
		}
		if state, names := g.breakers.state(); state != "open" || names != nil || g.Stats.Called() != breakerNames {
			t.Errorf("%s for %q after %d calls, want open for all after %d", state, names, g.Stats.Called(), breakerNames)
		}
		time.Sleep(2 * breakerPause)
		if err := g.pass(named("web", 2)); err != nil || g.breakers.common.state() != "closed" {
			t.Errorf("after the pause: %v, %s", err, g.breakers.common.state())
		}
	})
}

func TestCallsUnderWayForOneNameDoNotOpenTheCommonBreaker(t *testing.T) {
	var bs breakers
	for range 2 * breakerNames {
		bs.failed(&bs.common, registry.Key{Name: "odd"}, false, func() uint64 { return 1 })
	}
	if _, names := bs.state(); !slices.Equal(names, []string{"odd"}) {
		t.Errorf("open for %q, want odd", names)
	}
}

func TestOnlySoManyNamesGetABreaker(t *testing.T) {
	var bs breakers
	full := map[registry.Key]*breaker{}
	for n := range mostSuspects {
		full[registry.Key{Name: fmt.Sprint(n)}] = &breaker{}
	}
	bs.suspects.Store(&full)
	for range breakerNames {
		bs.failed(&bs.common, registry.Key{Name: "further"}, false, func() uint64 { return 1 })
	}
	if len(bs.all()) != mostSuspects || !bs.common.opened.Load() {
		t.Errorf("%d breakers, the common one is %s", len(bs.all()), bs.common.state())
	}
}

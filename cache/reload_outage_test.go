package cache_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// reshape gives the only registry of a cache another source and identity.
func reshape(t *testing.T, c *cache.Cache, f *registrytest.Fake, identity string) {
	t.Helper()
	r := unwatched("r", f)
	r.Identity, r.Timeout = identity, time.Minute
	if err := c.Reload([]cache.Registry{r}, cache.Defaults()); err != nil {
		t.Fatal(err)
	}
}

func expectNames(t *testing.T, c *cache.Cache, n int, stale bool) {
	t.Helper()
	page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
	if err != nil || len(page.Rows) != n || page.Stale != stale {
		t.Errorf("%+v, %v; want %d names, stale=%t", page, err, n, stale)
	}
}

func TestTheListOfAFormerShapeIsServedOnlyUntilTheRegistryAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		was, down, empty := registrytest.NewFake("r"), registrytest.NewFake("r"), registrytest.NewFake("r")
		was.Put("web", instance("a"))
		was.Put("db", instance("b"))
		c := open(t, nil, unwatched("r", was))
		expectNames(t, c, 2, false)
		empty.SetDelay(time.Second)
		reshape(t, c, empty, "slow")
		expectNames(t, c, 0, false)
		reshape(t, c, was, "first")
		expectNames(t, c, 2, false)
		down.SetError(errors.New("down"))
		for _, identity := range []string{"second", "third"} {
			reshape(t, c, down, identity)
			expectNames(t, c, 2, true)
		}
	})
}

func TestAfterAChangeOfShapeTheNodeFindsOutByItselfWhetherTheOutageGoesOn(t *testing.T) {
	for _, goesOn := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			was, next := fill(registrytest.NewFake("r")), fill(registrytest.NewFake("r"))
			c := open(t, nil, unwatched("r", was))
			_, _ = c.Lookup(t.Context(), query("web"))
			time.Sleep(time.Hour)
			was.SetError(errors.New("down"))
			_, _ = c.Lookup(t.Context(), query("web"))
			time.Sleep(time.Minute)
			if goesOn {
				next.SetError(errors.New("down"))
			}
			reshape(t, c, next, "second")
			for _, pause := range []time.Duration{time.Second, time.Hour} {
				time.Sleep(pause)
				if got := c.Registries()[0]; (got.State == "down") != goesOn {
					t.Errorf("%s later, in an outage (%t): %+v", pause, goesOn, got)
				}
			}
		})
	}
}

func TestTheLastAnswerAndTheBeginningOfAnOutageOutlastReloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		was := fill(registrytest.NewFake("r"))
		c := open(t, nil, unwatched("r", was))
		failFor := func(f *registrytest.Fake, d time.Duration) {
			f.SetError(errRefused)
			for range d / time.Second {
				_, _ = c.Lookup(t.Context(), now("web"))
				time.Sleep(time.Second)
			}
		}
		expectDown := func(duration string) {
			t.Helper()
			if _, got := c.Ready(); !strings.Contains(strings.Join(fault.Texts(got), "; "), "registry r down "+duration) {
				t.Errorf("%q, want an outage of %s", got, duration)
			}
		}
		wantAnswer(t, c, query("web"), "a")
		answered := time.Now()
		failFor(was, time.Minute)
		for i, identity := range []string{"second", "third"} {
			was = fill(registrytest.NewFake("r"))
			was.SetError(errRefused)
			reshape(t, c, was, identity)
			failFor(was, time.Minute)
			if got := c.Registries()[0].LastOK; got == nil || !got.Equal(answered) {
				t.Errorf("the last answer was at %v, want %v", got, answered)
			}
			expectDown(fmt.Sprint(i+2, "m"))
		}
		was.SetError(nil)
		time.Sleep(2 * time.Minute)
		wantAnswer(t, c, now("web"), "a")
		failFor(was, time.Minute)
		expectDown("1m")
	})
}

func TestAChangeOfShapeDoesNotForgetThatTheRegistryHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		was, hangs, back := registrytest.NewFake("r"), registrytest.NewFake("r"), registrytest.NewFake("r")
		was.Put("web", instance("a"))
		back.Put("web", instance("b"))
		hangs.SetDelay(time.Hour)
		c := open(t, nil, unwatched("r", was))
		expectNames(t, c, 1, false)
		beginsWith(t, "r: a")(c.Lookup(t.Context(), query("web")))
		reshape(t, c, hangs, "second")
		q := query("web")
		q.Timeout = 2 * time.Second
		beginsWith(t, "r: a")(c.Lookup(t.Context(), q)) // it finds out
		for _, identity := range []string{"second", "third"} {
			reshape(t, c, hangs, identity)
			began := time.Now()
			beginsWith(t, "r: a")(c.Lookup(t.Context(), q))
			expectNames(t, c, 1, true)
			if took, want := time.Since(began), 2*cache.Defaults().Verify; took != want {
				t.Errorf("%s: a lookup and a list took %s, want %s", identity, took, want)
			}
		}
		reshape(t, c, back, "fourth")
		beginsWith(t, "r: b")(c.Lookup(t.Context(), q))
	})
}

package cache_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestAReserveEndsWhenLookupsBeginToFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Put("db", instance("b"))
		f.Put("purged", instance("c"))
		r := unwatched("r", f)
		r.Overrides.StaleIfError = new(2 * time.Hour)
		c := open(t, hourly, r)
		began := time.Now()
		asked(c, "web")
		time.Sleep(10 * time.Minute)
		for _, name := range []string{"db", "purged", "absent"} {
			asked(c, name)
		}
		f.SetError(errors.New("refused"))
		invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "purged"}})
		got := c.Reserves()["r"]
		if got.Records != 2 || got.TooOld != 0 || got.First.Sub(began) != 2*time.Hour || got.Last.Sub(got.First) != 10*time.Minute {
			t.Fatalf("%+v, after a first fetch at %s", got, began)
		}
		time.Sleep(time.Until(got.First) - time.Second)
		if _, err := asked(c, "web"); err != nil {
			t.Errorf("just before the end: %v", err)
		}
		time.Sleep(2 * time.Second)
		if _, err := asked(c, "web"); err == nil || c.Reserves()["r"].Records != 1 || c.Reserves()["r"].TooOld != 1 {
			t.Errorf("just after the end: %v, %+v", err, c.Reserves()["r"])
		}
	})
}

func TestAReserveCountsTheSpellingsOfANameOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Put("PAY", instance("a"))
		r := unwatched("r", caseless{f})
		r.Overrides.StaleIfError = new(2 * time.Hour)
		c := open(t, hourly, r)
		wantAnswer(t, c, query("PAY"), "a")
		wantAnswer(t, c, query("pay"), "a")
		f.SetError(errRefused)
		if got := c.Reserves()["r"]; got.Records != 1 {
			t.Errorf("%+v", got)
		}
		time.Sleep(2*time.Hour + time.Second)
		if got := c.Reserves()["r"]; got.Records != 0 || got.TooOld != 1 {
			t.Errorf("after the end: %+v", got)
		}
	})
}

func TestAValueThatHasExpiredAtItsRegistryIsNotTooOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		directives := registry.NoWishes
		directives.Expires = 10 * time.Second
		s := new(scripted).gives("a", directives)
		c := open(t, nil, unwatched("r", s))
		wantAnswer(t, c, query("web"), "a")
		s.errs(errRefused)
		time.Sleep(11 * time.Second)
		if got := c.Reserves()["r"]; got.Records != 0 || got.TooOld != 0 {
			t.Errorf("%+v", got)
		}
	})
}

func TestAReserveKnowsWhetherLookupsGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var list []cache.Registry
		for _, name := range []string{"next", "fail", "last"} {
			list = append(list, unwatched(name, registrytest.NewFake(name)))
		}
		list[1].OnDown = ondown.Fail
		c := open(t, nil, list...)
		for name, got := range c.Reserves() {
			if got.Next != (name == "next") || got.Peer {
				t.Errorf("%s: %+v", name, got)
			}
		}
		c.SetFeeds([]ownership.Lease{{Feed: "dead", Registry: "last"}, {Feed: "alive", Alive: true}})
		if polled, ttl := c.PolledFor("dead"); !slices.Equal(polled, []string{"last"}) || ttl != 5*time.Second {
			t.Errorf("%q are polled every %s", polled, ttl)
		}
		if polled, _ := c.PolledFor("alive"); polled != nil {
			t.Errorf("%q are polled for a feed that is followed", polled)
		}
	})
}

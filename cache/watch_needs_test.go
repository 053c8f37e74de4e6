package cache_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestNodesThatDifferAllFollowChanges(t *testing.T) {
	for name, change := range map[string]func(*cache.Registry){
		"another token": func(r *cache.Registry) { r.Identity = "another" },
		"another name":  func(r *cache.Registry) { r.Name = "renamed" },
		"no watch":      func(r *cache.Registry) { r.Watch = false },
	} {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, func(t *testing.T, whole bool) {
				c := newCrew(t, whole, alike, alike, change)
				for _, m := range c.mates {
					m.answers(askedTwice)
				}
				time.Sleep(time.Second)
				c.mustFollow("2", c.mates...)
			})
		})
	}
}

func TestNodesWithTheirOwnTokensInvalidateNothingForEachOther(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		c := newCrew(t, whole, alike, func(r *cache.Registry) { r.Identity = "another" })
		for _, m := range c.mates {
			m.answers(askedTwice)
		}
		before := c.mates[0].Stats().Invalidations
		c.mustFollow("2", c.mates...)
		if n := c.mates[0].Stats().Invalidations - before; n != 0 {
			t.Errorf("%d invalidations came from the other node", n)
		}
	})
}

func TestTheOldOwnerWatchesUntilTheNewOneDoes(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		c := newCrew(t, whole, alike)
		first := c.mates[0]
		first.answers(askedTwice)
		for i := range 5 { // one of them comes to own a registry that is watched as a whole
			var release func()
			c.join(func(r *cache.Registry) { release = r.Source.(interface{ Hold() func() }).Hold() })
			time.Sleep(time.Second)
			c.put(fmt.Sprint("during ", i))
			time.Sleep(10 * time.Millisecond)
			if got := first.answers(cached); outdated(got, fmt.Sprint("during ", i)) {
				t.Errorf("%q while the new owner's watch starts", got)
			}
			release()
			time.Sleep(3 * time.Second)
			c.mustFollow(fmt.Sprint("after ", i), first)
			c.oneWatchEach()
		}
		if whole && first.fake.Watches() > 0 {
			t.Error("the registry has kept its owner, so nothing was handed over")
		}
	})
}

func TestWhatChangedWhileTheOwnerWasDeadIsCaughtUpOn(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		c := newCrew(t, whole, alike, alike, alike, alike)
		holder := c.mates[0]
		holder.answers(askedTwice)
		for i, dead := range c.mates[1:] {
			time.Sleep(10 * time.Second)
			c.change(func() { dead.heard = false })
			id := fmt.Sprint("without ", i)
			c.put(id)
			time.Sleep(2 * time.Second)
			if got := holder.answersAgain(); got != id {
				t.Errorf("%q, want %q", got, id)
			}
		}
	})
}

func TestANameThatVanishedBetweenTwoOwnersIsNotFresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, alike, alike, alike)
		var byRank []*mate // the owner, its successor, and a node that only holds
		for range c.mates {
			for _, m := range c.mates {
				if m.heard && m.Owns(registry.Key{Registry: "r"}) {
					byRank = append(byRank, m)
					c.change(func() { m.heard = false })
					break
				}
			}
		}
		c.change(func() { byRank[0].heard, byRank[1].heard, byRank[2].heard = true, true, true })
		time.Sleep(5 * time.Second)
		byRank[2].answers(askedTwice)
		time.Sleep(time.Minute)
		c.change(func() { byRank[0].heard = false })
		for _, m := range c.mates {
			m.fake.Remove("a")
		}
		time.Sleep(2 * time.Second)
		if a, err := cached(byRank[2].Cache, "a"); err == nil && !a.Stale {
			t.Errorf("%s, although it is gone", describe(a, err))
		}
	})
}

func TestAReloadEndsNoWatch(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		c := newCrew(t, whole, alike, alike, alike)
		holder := c.mates[0]
		holder.answers(askedTwice)
		for i, m := range c.mates {
			o := cache.Defaults()
			o.TTL = time.Hour
			if err := m.Reload([]cache.Registry{m.reg}, o); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
			c.mustFollow(fmt.Sprint("reload ", i), holder)
			c.oneWatchEach()
		}
	})
}

func TestTheOwnerWatchesAsLongAsAPeerUsesTheName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle := time.Minute
		short := func(r *cache.Registry) { r.Overrides.Idle = &idle }
		c := newCrew(t, false, short, short)
		for i := range 40 {
			c.mates[0].answers(askedTwice)
			time.Sleep(10 * time.Second)
			c.mustFollow(fmt.Sprint(i), c.mates[0])
		}
		time.Sleep(5 * idle)
		if n := c.watches(); n != 0 {
			t.Errorf("%d watches of names that nobody uses", n)
		}
		c.put("later")
		// The owner's new watch tells of the change, which may make a fetch under way stale.
		if got, again := c.mates[0].answers(askedTwice), c.mates[0].answersAgain(); outdated(got, "later") || again != "later" {
			t.Errorf("%q and then %q after the watches have ended", got, again)
		}
	})
}

func TestANodeWatchesForItselfIfOnlyTheOwnersWatchFails(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		for broken := range 2 {
			changes := []func(*cache.Registry){alike, alike}
			changes[broken] = func(r *cache.Registry) { r.Source = refusedWatch{r.Source} }
			c := newCrew(t, whole, changes...)
			well := c.mates[1-broken]
			well.answers(askedTwice)
			time.Sleep(10 * time.Second)
			c.mustFollow("2", well)
			if got := well.degraded(); got != "" {
				t.Errorf("degraded: %s", got)
			}
		}
	})
}

// A refusedWatch is a registry that answers lookups, and allows no watch.
type refusedWatch struct{ registry.Source }

func (refusedWatch) Watch(context.Context, registry.Revision, []string, func(registry.Event)) error {
	return &registry.UpstreamError{Status: 400, Err: errors.New("no watches here")}
}

func TestTheWatchLeaseOfANodeEndsWhenItGivesUpWatching(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		c := newCrew(t, whole, alike, alike)
		quitter := c.anOwner()
		holder := quitter.others()[0]
		holder.answers(askedTwice)
		time.Sleep(time.Second)
		cuts["refused"](holder)
		holder.Lookup(t.Context(), now("a"))
		time.Sleep(10 * time.Second) // so the other node stays the owner
		o := cache.Defaults()
		o.TTL, quitter.reg.Watch = time.Hour, false
		if err := quitter.Reload([]cache.Registry{quitter.reg}, o); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, name := range crewNames {
			a, _ := cached(holder.Cache, name)
			if by := holder.Explain(query(name), "")[0].Followers[0]; a.TTL > 5*time.Second || by.Live || !by.Self {
				t.Fatalf("%s is fresh for %s, and followed by %+v", name, a.TTL, by)
			}
		}
	})
}

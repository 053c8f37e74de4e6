package cache_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func withAnotherToken(r *cache.Registry) { r.Identity = "another" }

// putLate changes all names, and lets only one node's watch see that before meanwhile has
// returned. So it is with watches that poll.
func (c *crew) putLate(id string, first *mate, meanwhile func()) {
	for _, name := range crewNames {
		first.fake.Put(name, instance(id))
	}
	time.Sleep(10 * time.Millisecond)
	meanwhile()
	time.Sleep(3 * time.Second)
	for _, m := range first.others() {
		for _, name := range crewNames {
			m.fake.Put(name, instance(id))
		}
	}
	time.Sleep(10 * time.Millisecond)
}

func TestANodeThatComesBackHearsWhatTheOwnerSawAlone(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		c := newCrew(t, whole, alike, alike, withAnotherToken)
		for i := range 2 { // one of the two owns a registry that is watched as a whole
			away, stays, id := c.mates[i], c.mates[1-i], fmt.Sprint("without ", i)
			away.answers(askedTwice)
			stays.answers(askedTwice)
			time.Sleep(time.Second)
			c.change(func() { away.heard = false })
			time.Sleep(10 * time.Second)
			c.putLate(id, stays, func() { c.change(func() { away.heard = true }) })
			away.mustHave(id)
		}
	})
}

func withScope(scope string) func(*cache.Registry) {
	return func(r *cache.Registry) { r.Scope = scope }
}

func (m *mate) takeScope(of *mate) {
	o := cache.Defaults()
	o.TTL, m.reg.Scope = time.Hour, of.reg.Scope
	if err := m.Reload([]cache.Registry{m.reg}, o); err != nil {
		m.crew.t.Fatal(err)
	}
}

func (m *mate) mustHave(id string) {
	m.crew.t.Helper()
	if got, again := m.answers(cached), m.answersAgain(); outdated(got, id) || again != id {
		m.crew.t.Errorf("n%d has %q and then %q after the change to %s", m.id, got, again, id)
	}
}

func TestANodeThatGetsTheOwnersTokenHearsWhatTheOwnerSawAlone(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		for i := range 2 {
			c := newCrew(t, whole, withScope("0"), withScope("1"))
			late, first := c.mates[i], c.mates[1-i]
			late.answers(askedTwice)
			first.answers(askedTwice)
			time.Sleep(time.Second)
			c.putLate("2", first, func() { late.takeScope(first) })
			late.mustHave("2")
		}
	})
}

func TestChangesThatOutrunANewFingerprintAreNotLost(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		for i := range 3 { // one of them owns a registry that is watched as a whole
			scopes := []func(*cache.Registry){withScope("old"), withScope("old"), withScope("old")}
			scopes[(i+1)%3] = withScope("new")
			c := newCrew(t, whole, scopes...)
			mover, moved := c.mates[i], c.mates[(i+1)%3]
			for _, m := range c.mates {
				m.answers(askedTwice)
			}
			time.Sleep(time.Second)
			c.putLate("2", mover, func() {
				c.change(func() { c.deaf = true })
				mover.takeScope(moved)
				time.Sleep(100 * time.Millisecond)
				c.change(func() { c.deaf = false })
			})
			moved.mustHave("2")
		}
	})
}

func TestTooManyUntoldChangesAreToldAsOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, alike, alike, withAnotherToken)
		stays := c.mates[0]
		if !stays.Owns(registry.Key{Registry: "r"}) {
			stays = c.mates[1]
		}
		away := stays.others()[0]
		away.answers(askedTwice)
		c.change(func() { away.heard = false })
		time.Sleep(10 * time.Second)
		for i := range cache.MaxAnnounced {
			stays.fake.Put(fmt.Sprint("s", i), instance("1"))
			synctest.Wait()
		}
		before := away.Stats().Invalidations
		c.putLate("2", stays, func() { c.change(func() { away.heard = true }) })
		away.mustHave("2")
		if n := away.Stats().Invalidations - before; n != 1 {
			t.Errorf("%d invalidations, want one", n)
		}
	})
}

func TestWhatIsToldLateLeavesACurrentEntryFresh(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		c := newCrew(t, whole, alike, alike, withAnotherToken)
		for i, away := range c.mates[:2] {
			id := fmt.Sprint("without ", i)
			away.answers(askedTwice)
			c.change(func() { away.heard = false })
			time.Sleep(10 * time.Second)
			c.put(id)
			time.Sleep(time.Second)
			c.change(func() { away.heard = true })
			time.Sleep(3 * time.Second)
			if got := away.answers(cached); got != id {
				t.Errorf("n%d has %q, want %q", away.id, got, id)
			}
		}
	})
}

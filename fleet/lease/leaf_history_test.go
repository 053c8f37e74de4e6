package lease_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestLeavesAtEachDepthVerifyAllOnceWhenTheMembersAreRebuilt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, site, shop := openMember(t, newJournal(1), term), openLeaf(t, nil), openLeaf(t, nil)
		old.cache.send(t, registry.ModeSoft, named("a/web"))
		line := site.connect(t, old.Parent, mayAll)
		shop.connect(t, site.Parent(), mayAll)
		line.Close()
		shop.cache.send(t, registry.ModeSoft, named("a/waiting"))
		shop.cache.saw(t, "verify everything")

		rebuilt := openMember(t, newJournal(2), term)
		site.connect(t, rebuilt.Parent, mayAll)
		pass(5 * time.Second)
		shop.cache.saw(t, "verify everything", "soft a/waiting")
		if s := shop.Status(); !s.Synced || s.Outbox != 0 || s.Raises != 1 {
			t.Errorf("%+v", s)
		}
	})
}

func TestALeafVerifiesAllWhenTheMembersAreRestored(t *testing.T) {
	for name, missed := range map[string]bool{"it has a lost record": false, "it has missed the lost record": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := newJournal(1)
				m, l := openMember(t, j, term), openLeaf(t, nil)
				m.cache.send(t, registry.ModeSoft, named("a/old"))
				backup, line := j.crashed(), l.connect(t, m.Parent, mayAll)
				if missed {
					line.Close()
					pass(term)
				}
				m.cache.send(t, registry.ModeSoft, named("a/lost"))
				pass(time.Second)
				line.Close()
				l.cache.forget()
				l.connect(t, openMember(t, backup, term).Parent, mayAll)
				pass(2 * time.Second)
				l.cache.saw(t, "verify everything")
			})
		})
	}
}

func TestOnlyALeafThatHasMovedDiscardsWhatOtherRegistriesSaid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		old.cache.send(t, registry.ModeSoft, named("a/web"))
		l.connect(t, old.Parent, mayAll).Close()
		l.Reshaped([]string{"b"})
		pass(2 * time.Minute)
		l.connect(t, openMember(t, newJournal(2), term).Parent, mayAll)
		l.cache.sawHard(t)
		l.Reshaped([]string{"a"})
		l.cache.sawHard(t, "hard a/ lost invalidations")
	})
}

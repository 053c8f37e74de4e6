package lease_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/fleet/lease/core"
	"github.com/edgecache/edgecache/registry"
)

func TestARecordTakesOnlyTheDelayOfEachLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, site, shop := openMember(t, newJournal(1), term), openLeaf(t, nil), openLeaf(t, nil)
		site.connect(t, m.Parent, mayAll)
		shop.connect(t, site.Parent(), mayAll)
		shop.cache.saw(t, "verify everything")
		m.cache.send(t, registry.ModeHard, named("a/web"))
		pass(2 * delay)
		shop.cache.saw(t, "hard a/web")
		if s := shop.Status(); !s.Synced || s.Delay != 2*delay || s.Lease != term {
			t.Errorf("%+v", s)
		}
	})
}

func TestALeafHearsOnlyOfWhatItsTokenMayRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		line := l.connect(t, m.Parent, reading(t, "a/team/*"))
		l.cache.saw(t, "verify everything")
		m.cache.send(t, registry.ModeHard, named("a/secret"), named("a/team/web"), named("b/team/web"))
		m.cache.send(t, registry.ModeSoft, named("/secret"), registry.Selector{Prefix: "secret/"}, named("b/"))
		m.cache.send(t, registry.ModeVerify, registry.Selector{Key: registry.Key{Registry: "a"}, Tag: "secret"})
		m.cache.send(t, registry.ModeVerify, registry.Selector{Prefix: "team/secret"})
		pass(delay)
		l.cache.saw(t, "hard a/team/web", "soft", "verify a/", "verify /")

		line.Close()
		line = l.connect(t, m.Parent, reading(t, "a/team/*"))
		l.cache.saw(t)
		line.Close()
		l.connect(t, m.Parent, reading(t, "a/other/*"))
		l.cache.saw(t, "verify everything")
	})
}

func TestASlowLeafIsDroppedAndCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		line := l.connect(t, m.Parent, mayAll)
		l.cache.saw(t, "verify everything")
		line.Stall(true)
		for range 200 { // which fill the line
			m.cache.send(t, registry.ModeSoft, named("a/web"))
			synctest.Wait()
		}
		for range 12 { // more than a log keeps
			m.cache.send(t, registry.ModeHard, registry.Selector{Tag: strings.Repeat("x", 1<<20)})
			synctest.Wait()
		}
		pass(6 * time.Second)
		ended := line.AtParent.Context()
		if line.Close(); !errors.Is(context.Cause(ended), core.ErrSlow) {
			t.Fatalf("the connection has ended with %v", context.Cause(ended))
		}
		l.connect(t, m.Parent, mayAll)
		if s := l.Status(); !s.Synced || s.Raises != 1 || l.cache.seen[0] != "hard everything" {
			t.Errorf("%+v after %.20q", s, l.cache.seen)
		}
	})
}

func TestACopyIsPlacedBeforeARecordThatHasOvertakenIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		line := l.connect(t, m.Parent, mayAll)
		early := m.Stamp(line.AtParent)
		before, _ := l.Position(early)
		m.cache.send(t, registry.ModeSoft, named("a/web"))
		late := m.Stamp(line.AtParent)
		pass(delay)
		first, _ := l.Position(early)
		if second, ok := l.Position(late); first != before || second != before+1 || !ok {
			t.Errorf("positions %d and %d after %d", first, second, before)
		}
	})
}

package lease_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/registry"
)

func TestAnInvalidationGoesUpThroughALeafAndWaitsForTheFleet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, site, shop := openMember(t, newJournal(1), term), openLeaf(t, newJournal(2)), openLeaf(t, newJournal(3))
		site.connect(t, m.Parent, mayAll)
		shop.connect(t, site.Parent(), mayAll)
		pass(2 * term)
		const trips = 3 * 4 * delay // the request, the wait and the roll call each cross two links and back
		if took := waitsForFleet(t, shop.cache); took < trips || took > trips+delay {
			t.Errorf("it took %s", took)
		}
		m.cache.saw(t, "soft a/web leaf shop")
	})
}

func TestALeafWithoutADiskAnswersOnlyWhenTheMembersHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		id := l.cache.send(t, registry.ModeSoft, named("a/web"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if c, err := l.cache.Await(ctx, id, registry.LevelLocal); err == nil || !slices.Contains(c.Pending, registry.PendingMembers) {
			t.Errorf("without a parent: %+v, %v", c, err)
		}
		l.connect(t, m.Parent, mayAll)
		if c, err := l.cache.Await(t.Context(), id, registry.LevelLocal); err != nil || fmt.Sprint(c.Confirmed, c.Pending) != "[member] []" {
			t.Errorf("with a parent: %+v, %v", c, err)
		}
	})
}

func TestCopiesCountAsOlderThanAnInvalidationUntilTheParentHasTakenIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		line := l.connect(t, m.Parent, mayAll)
		stamp := m.Stamp(line.AtParent)
		before, _ := l.Position(stamp)
		l.cache.send(t, registry.ModeSoft, named("a/web"))
		if at, _ := l.Position(stamp); at != before {
			t.Errorf("on its way: position %d, want %d", at, before)
		}
		pass(2 * delay)
		if at, _ := l.Position(m.Stamp(line.AtParent)); at != before+2 {
			t.Errorf("after its record has come back: position %d, want %d", at, before+2)
		}
	})
}

func TestARefusedInvalidationIsReportedAndBlocksNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, site, shop := openMember(t, newJournal(1), term), openLeaf(t, newJournal(2)), openLeaf(t, newJournal(3))
		early := site.cache.send(t, registry.ModeHard, named("/web")) // so the member has to refuse it
		site.connect(t, m.Parent, link.Rights{Token: "site", Invalidate: true, Registries: []string{"a"}})
		line := shop.connect(t, site.Parent(), mayAll)
		if c, _ := site.cache.Confirmation(early); !strings.Contains(c.Refused, "limited to the registries [a]") {
			t.Errorf("%+v", c)
		}
		_, err := shop.cache.Await(t.Context(), shop.cache.send(t, registry.ModeHard, named("b/web")), registry.LevelQuorum)
		if s := shop.Status(); !errors.Is(err, registry.ErrNotPassedOn) || s.Refused != 1 || s.Outbox != 0 || !strings.Contains(s.Problem, "token site") {
			t.Errorf("%v, %+v", err, s)
		}
		if _, err = shop.cache.Await(t.Context(), shop.cache.send(t, registry.ModeHard, named("a/web")), registry.LevelQuorum); err != nil || shop.Status().Problem != "" {
			t.Errorf("%v, %+v", err, shop.Status())
		}
		m.cache.saw(t, "hard a/web leaf shop")

		line.Close()
		offline := shop.cache.send(t, registry.ModeHard, named("a/web"))
		shop.connect(t, site.Parent(), link.Rights{Token: "reader"})
		for _, id := range []string{offline, shop.cache.send(t, registry.ModeHard, named("a/web"))} {
			if _, err := shop.cache.Await(t.Context(), id, registry.LevelLocal); err == nil || !strings.Contains(err.Error(), "lacks the scope invalidate") {
				t.Error(err)
			}
		}
		m.cache.saw(t)
	})
}

func TestMoreInvalidationsThanTheWindowAllArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		for range 600 {
			l.cache.send(t, registry.ModeSoft, named("a/web"))
		}
		l.connect(t, m.Parent, mayAll)
		if n := len(m.cache.seen); n != 600 || l.Status().Outbox != 0 {
			t.Errorf("%d have arrived; %+v", n, l.Status())
		}
	})
}

func TestABacklogGoesUpAtAPaceAndHoldsUpNoSmallInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l, other := openMember(t, newJournal(1), term), openLeaf(t, nil), openLeaf(t, nil)
		other.connect(t, m.Parent, mayAll)
		for range 16 {
			l.cache.send(t, registry.ModeSoft, registry.Selector{Tag: strings.Repeat("x", 250_000)})
		}
		l.connect(t, m.Parent, mayAll)
		pass(time.Second)
		for _, from := range []*leaf{l, other} {
			began := time.Now()
			_, err := from.cache.Await(t.Context(), from.cache.send(t, registry.ModeSoft, named("a/web")), registry.LevelQuorum)
			if took := time.Since(began); err != nil || took > 4*delay {
				t.Errorf("a small one took %s: %v", took, err)
			}
		}
		if left := l.Status().Outbox; left < 9 {
			t.Errorf("only %d of 16 are left after less than 3 s", left)
		}
		if pass(10 * time.Second); l.Status().Outbox != 0 || !l.Synced() || !other.Synced() {
			t.Errorf("%+v, and the other leaf: %+v", l.Status(), other.Status())
		}
	})
}

func TestAFullOutboxRefusesMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := openLeaf(t, nil)
		var id string
		for range 17 {
			id = l.cache.send(t, registry.ModeSoft, registry.Selector{Tag: strings.Repeat("x", 1_000_000)})
		}
		if _, err := l.cache.Await(t.Context(), id, registry.LevelLocal); !errors.Is(err, registry.ErrUnsynced) || l.Status().Outbox != 16 {
			t.Errorf("%v, %+v", err, l.Status())
		}
	})
}

package lease_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/registry"
)

// A fleet has three members. The second has a branch, and the third a site with a shop.
type fleet struct {
	*testing.T
	members                      [3]*member
	branch, site, shop           *leaf
	toBranch, toSite, withinSite *link.Line
}

func openFleet(t *testing.T) *fleet {
	f := &fleet{T: t, branch: openLeaf(t, newJournal(11)), site: openLeaf(t, newJournal(12)), shop: openLeaf(t, nil)}
	for i := range f.members {
		f.members[i] = openMember(t, newJournal(uint64(i+1)), term)
	}
	join(f.members[:]...)
	f.toBranch = f.branch.connect(t, f.members[1].Parent, mayAll)
	f.toSite = f.site.connect(t, f.members[2].Parent, mayAll)
	f.withinSite = f.shop.connect(t, f.site.Parent(), mayAll)
	pass(2 * term)
	return f
}

func TestAWaitForTheFleetEndsWhenNoLeafCanCallAnOlderAnswerFresh(t *testing.T) {
	const leaves, unknown = "leaves that had not confirmed", "from core-3"
	for name, c := range map[string]struct {
		before    func(f *fleet)
		waitedFor string // "": it waits for no lease
	}{
		"all are connected":          {before: func(*fleet) {}},
		"a link hangs":               {func(f *fleet) { f.toBranch.Stall(true) }, leaves},
		"a link breaks":              {func(f *fleet) { f.toSite.Close() }, leaves},
		"a link in the site hangs":   {func(f *fleet) { f.withinSite.Stall(true) }, leaves},
		"a link in the site breaks":  {func(f *fleet) { f.withinSite.Close() }, leaves},
		"a link has hung for a term": {before: func(f *fleet) { f.withinSite.Stall(true); pass(term) }},
		"a leaf has moved": {before: func(f *fleet) {
			f.toSite.Close()
			f.site.connect(f.T, f.members[0].Parent, mayAll)
		}},
		"a leaf has moved up from its site": {before: func(f *fleet) {
			f.withinSite.Close()
			f.shop.connect(f.T, f.members[1].Parent, mayAll)
		}},
		"a leaf has stopped in order": {before: func(f *fleet) {
			f.shop.Resign()
			pass(delay)
			f.withinSite.Close()
		}},
		"a site has stopped, and its shop runs": {func(f *fleet) {
			f.withinSite.Close()
			f.site.Resign()
			pass(delay)
			f.toSite.Close()
		}, leaves},
		"a member does not say": {func(f *fleet) { f.toSite.Close(); f.members[2].mute.Store(true) }, unknown},
		"a member has died":     {func(f *fleet) { f.kill(2); pass(5 * time.Second) }, unknown},
		"a member is long dead": {before: func(f *fleet) { f.kill(2); pass(2 * term) }},
		"a member has started":  {func(f *fleet) { f.toSite.Close(); f.members[2].began = clock() }, "started"},
		"no majority answers":   {func(f *fleet) { f.kill(2); f.members[1].mute.Store(true) }, "members that do not answer"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := openFleet(t)
				c.before(f)
				all := []*leaf{f.branch, f.site, f.shop}
				for _, l := range all {
					l.cache.forget()
				}
				began, at := time.Now(), f.members[0].cache
				got, err := at.Await(t.Context(), at.send(t, registry.ModeHard, named("a/web")), registry.LevelFleet)
				took := time.Since(began)
				for i, l := range all {
					if l.Synced() && len(l.cache.forget()) == 0 {
						t.Errorf("after %s, leaf %d is synced and lacks the invalidation", took, i)
					}
				}
				const roundTrips = 2 * 2 * delay // to the shop
				if waited := took > roundTrips+roundTrips/4; err != nil || took > term || waited != (c.waitedFor != "") {
					t.Errorf("it took %s: %v", took, err)
				}
				if !strings.Contains(got.WaitedFor, c.waitedFor) || c.waitedFor == "" && got.WaitedFor != "" {
					t.Errorf("it has waited for %q, want %q", got.WaitedFor, c.waitedFor)
				}
			})
		})
	}
}

func (f *fleet) kill(member int) {
	f.toSite.Close()
	f.members[member].deadAt.Store(int64(clock()))
}

func TestALeafConfirmsOnlyWhatIsOnItsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJournal(2)
		j.slow = 3 * time.Second
		m, l := openMember(t, newJournal(1), term), openLeaf(t, j)
		l.connect(t, m.Parent, mayAll)
		pass(2 * term)
		if took := waitsForFleet(t, m.cache); took < j.slow || took > 2*j.slow {
			t.Errorf("it took %s", took)
		}
	})
}

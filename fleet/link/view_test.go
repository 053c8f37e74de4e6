package link_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestTheViewHasEachLeafOnceAndTheWorstFirst(t *testing.T) {
	t.Parallel()
	far := openParent(t, "member-1")
	near := openParent(t, "near", func(p *parent, _ *link.ParentSetup) { p.peers.Store(uint64(1), far) })
	site := newLeaf(t, "site", dialing(far.Addr()))
	atSite := openParent(t, "site", below(site))
	site.Open()
	says := func(r link.Report) func(*link.LeafSetup) {
		return func(o *link.LeafSetup) {
			o.Report, o.Synced = func() link.Report { return r }, func() bool { return r.Synced }
		}
	}
	runs := says(link.Report{Synced: true, Plugins: []registry.LeafPlugin{{Plugin: "p", Runs: "v\n", From: "deploy", Sequence: 2, State: registry.LeafFollows}}})
	openLeaf(t, "a", dialing(near.Addr()), runs)
	openLeaf(t, "b\x1b", dialing(atSite.Addr()), runs)
	full := []registry.Fault{{Kind: "store_full", Text: "store\nfull", Remedy: "make\troom"}}
	openLeaf(t, "y", dialing(near.Addr()), says(link.Report{Synced: true, Problems: []string{full[0].Text}, Faults: full}))
	gone := openLeaf(t, "z", dialing(atSite.Addr()), says(link.Report{}))
	expect := func(q registry.FleetQuery, want string) {
		t.Helper()
		testkit.Eventually(t, "the view", func() error {
			var got string
			for q := q; ; {
				f := near.View(t.Context(), q, []registry.MemberStatus{{Name: "member-1"}})
				for _, l := range f.Leaves {
					got += fmt.Sprintf("%s<%s%v ", l.Name, l.Parent, l.Problems)
					for _, f := range l.Faults {
						got += fmt.Sprintf("(%s: %s) ", f.Kind, f.Remedy)
					}
				}
				if q.After = f.Next; f.Next == "" {
					got += fmt.Sprint(f.Totals, f.Members[0].Below.Leaves)
					break
				}
			}
			if got != want {
				return fmt.Errorf("got %s, want %s", got, want)
			}
			return nil
		})
	}
	expect(registry.FleetQuery{Limit: 2}, "z<site[] y<near[store?full] (store_full: make?room) a<near[] b?<site[] site<member-1[] {5 4 1 map[1:5] 0 0 [{{p v? deploy 2 follows } 2 [a b?]}] 5} 3")
	gone.Close()
	expect(registry.FleetQuery{Limit: 9, Parent: "site"}, "b?<site[] {4 4 1 map[1:4] 0 0 [{{p v? deploy 2 follows } 2 [a b?]}] 4} 2")
	expect(registry.FleetQuery{Limit: 9, Contains: "it"}, "site<member-1[] {4 4 1 map[1:4] 0 0 [{{p v? deploy 2 follows } 2 [a b?]}] 4} 2")
}

package link_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func awaitAbsent(t *testing.T, p *parent, want string) {
	t.Helper()
	testkit.Eventually(t, "the absent leaves", func() error {
		f := p.View(t.Context(), registry.FleetQuery{Limit: 9, Absent: true}, nil)
		var rows []string
		for _, l := range f.Lost {
			rows = append(rows, fmt.Sprintf("lost %s<%s+%d as %s", l.Name, l.Parent, l.Behind, l.Forget))
		}
		for _, r := range f.Refused {
			rows = append(rows, fmt.Sprintf("refused %s<%s %v: %s", r.Name, r.Parent, r.Known, r.Reason))
		}
		if slices.Sort(rows); strings.Join(rows, "\n") != want {
			return fmt.Errorf("got\n%s\nwant\n%s", strings.Join(rows, "\n"), want)
		}
		return nil
	})
}

func TestAMemberMissesASiteThroughARestartUntilAnotherMemberDismissesIt(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "leaves.json")
	keeping := func(_ *parent, o *link.ParentSetup) { o.Roster = file }
	far := openParent(t, "member-1", keeping)
	site := newLeaf(t, "site", dialing(far.Addr()))
	atSite := openParent(t, "site", below(site))
	site.Open()
	openLeaf(t, "shop", dialing(atSite.Addr()))
	scaled := openLeaf(t, "scaled", dialing(atSite.Addr()))
	states := func(want string) {
		t.Helper()
		testkit.Eventually(t, "the roster", func() error {
			if got := far.States("scaled", "shop", "site"); got != want {
				return fmt.Errorf("got %s, want %s", got, want)
			}
			return nil
		})
	}
	states("scaled:connected shop:connected site:connected")
	scaled.Close()
	states("scaled:ended shop:connected site:connected")
	site.Close()
	states("scaled:ended shop:gone site:gone")
	far.JudgeAt(time.Now().Add(time.Hour))
	far.Close()

	far = openParent(t, "member-1", keeping)
	near := openParent(t, "near", func(p *parent, _ *link.ParentSetup) { p.peers.Store(uint64(1), far) })
	awaitAbsent(t, near, "lost site<member-1+1 as site")
	if near.Dismiss(t.Context(), "scaled") {
		t.Error("a leaf that has stopped was dismissed")
	}
	testkit.Until(t, "the dismissal", func() bool { return near.Dismiss(t.Context(), "site") })
	if text, _ := os.ReadFile(file); far.Lost() != 0 || strings.Count(string(text), `"state":"ended"`) != 3 {
		t.Errorf("%d are lost, and the file has %s", far.Lost(), text)
	}
}

func TestEachMemberSeesTheLeavesThatAnyParentRefusesUntilTheyGetIn(t *testing.T) {
	t.Parallel()
	full := func(_ *parent, o *link.ParentSetup) { o.Policy.Max = 1 }
	far := openParent(t, "member-1", full)
	near := openParent(t, "near", func(p *parent, _ *link.ParentSetup) { p.peers.Store(uint64(1), far) })
	site := newLeaf(t, "site", dialing(far.Addr()))
	atSite := openParent(t, "site", below(site))
	site.Open()
	site.awaitParent(t, "member-1")
	extra := openLeaf(t, "extra", withToken(t, dialing(far.Addr()), "edge"))
	openLeaf(t, "shop\x1b", withToken(t, dialing(atSite.Addr()), "bad"))
	openLeaf(t, "bad-and-secret", withToken(t, dialing(far.Addr()), "bad-and-secret"))
	wary := dialing(far.Addr())
	wary.CA = testkit.NewAuthority(t, "other").CertFile
	openLeaf(t, "wary", wary)
	const first, rest = "refused (its token)<member-1 false: no such token\n",
		"refused shop?<site false: no such token\nrefused wary<member-1 false: the leaf does not trust this parent's certificate"
	awaitAbsent(t, near, first+"refused extra<member-1 true: it has 1 leaves, which is its leaves.max\n"+rest)
	extra.SetOptions(dialing(near.Addr()))
	awaitAbsent(t, near, first+rest)
}

func TestALeafThatHasMovedToAnotherMemberIsNotAwaited(t *testing.T) {
	t.Parallel()
	far, near := openParent(t, "member-1"), openParent(t, "near")
	leaf := openLeaf(t, "shop", dialing(near.Addr()))
	testkit.Until(t, "the arrival", func() bool { return near.States("shop") == "shop:connected" })
	leaf.SetOptions(dialing(far.Addr()))
	awaited := func() int {
		return len(near.View(t.Context(), registry.FleetQuery{Limit: 9, Absent: true}, nil).Awaited)
	}
	testkit.Until(t, "the move", func() bool { return far.States("shop") == "shop:connected" && near.States("shop") != "shop:connected" })
	if near.peers.Store(uint64(1), far); awaited() > 0 {
		t.Error("it is awaited")
	}
}

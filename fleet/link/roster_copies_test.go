package link_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAMemberMissesTheLeavesOfAnotherThatHasGoneOrLostItsDisk(t *testing.T) {
	t.Parallel()
	for _, fate := range []string{"goes", "is emptied", "goes while the other restarts"} {
		t.Run(fate, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "leaves.json")
			keeping := func(_ *parent, o *link.ParentSetup) { o.Roster = file }
			far, near := openParent(t, "member-1"), openParent(t, "near", keeping)
			site := newLeaf(t, "site", dialing(far.Addr()))
			atSite := openParent(t, "site", below(site))
			site.Open()
			openLeaf(t, "shop", dialing(atSite.Addr()))
			near.peers.Store(uint64(1), far)
			testkit.Until(t, "the copy", func() bool { return near.Copied() == 2 })
			switch fate {
			case "goes":
				near.peers.Clear()
			case "is emptied":
				near.peers.Store(uint64(1), openParent(t, "member-1"))
			default:
				near.Close()
				near = openParent(t, "near", keeping)
			}
			testkit.Until(t, "the adoption", func() bool { return near.States("shop", "site") == "shop:gone site:gone" })
			near.JudgeAt(time.Now().Add(time.Hour))
			awaitAbsent(t, near, "lost site<member-1+1 as site")
		})
	}
}

func TestTheOtherMembersHearOfAFarewellWithoutAsking(t *testing.T) {
	t.Parallel()
	far := openParent(t, "member-1")
	near := openParent(t, "near", func(p *parent, _ *link.ParentSetup) { p.peers.Store(uint64(1), far) })
	scaled := openLeaf(t, "scaled", dialing(near.Addr()))
	testkit.Until(t, "the arrival", func() bool { return near.States("scaled") == "scaled:connected" })
	scaled.Close()
	testkit.Until(t, "the farewell", func() bool { return far.States("scaled") == "scaled:ended" })
}

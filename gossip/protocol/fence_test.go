package protocol_test

import (
	"reflect"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// writes makes a node issue an invalidation and wait for all. It returns the
// answer, if that comes without any time passing.
func (n *node) writes() (protocol.Reached, bool) {
	id := n.issue()
	n.c.then(func() { n.step(protocol.Await{Token: id.Seq, ID: id, Level: protocol.LevelAll}) })
	n.c.run(0)
	r, ok := last[protocol.Reached](n)
	return r, ok && r.Token == id.Seq
}

func TestAnAbsentMemberIsWaitedForOnce(t *testing.T) {
	for _, members := range []int{3, 4, 5} {
		c, nodes := several(t, members)
		gone := nodes[members-1]
		c.stop(gone)
		c.run(2 * second)
		if r, ok := nodes[0].writes(); ok {
			t.Fatalf("%+v, while the member may still be synced", r)
		}
		c.run(2100 * millisecond)
		if waiting := nodes[0].core.Waiting(); waiting != 0 {
			t.Errorf("%d members: a caller waits on after the member is fenced", members)
		}
		for _, n := range nodes[:members-1] {
			if r, ok := n.writes(); !ok || !reflect.DeepEqual(r.Fenced, []protocol.NodeID{gone.self.Node}) {
				t.Errorf("%d members: %+v, answered at once: %t; want the absent one fenced", members, r, ok)
			}
		}
	}
}

// A member of an older version sends no fences, and may be keeping the absent one synced.
func TestOnlyAMajorityFencesAnAbsentMember(t *testing.T) {
	c, nodes := several(t, 3)
	c.stop(nodes[2])
	for conn, arrive := range nodes[1].streams {
		nodes[1].streams[conn] = func(f protocol.Frame) {
			if _, fence := f.(protocol.Fence); !fence {
				arrive(f)
			}
		}
	}
	c.run(10 * second)
	if r, ok := nodes[0].writes(); ok {
		t.Errorf("%+v, by the word of one member", r)
	}
}

// The absent member may be synced by the answers of members that have gone since.
func TestAChangeOfTheMembersEndsAbsences(t *testing.T) {
	c, nodes := several(t, 5)
	c.stop(nodes[4])
	c.run(10 * second)
	nodes[3].step(protocol.Leave{})
	c.run(second)
	c.stop(nodes[3])
	if r, ok := nodes[0].writes(); ok {
		t.Errorf("%+v, a second after a member has left", r)
	}
	c.run(9 * second)
	if _, ok := nodes[0].writes(); !ok {
		t.Error("a caller waits, long after the change")
	}
}

func TestAMemberThatIsBackIsWaitedForAgain(t *testing.T) {
	c, nodes := several(t, 3)
	members := nodes[2].core.Members()
	c.stop(nodes[2])
	c.run(10 * second)
	back := c.start(3, protocol.Config{Self: protocol.Hello{Epoch: 6}, Members: members})
	c.connect(back, nodes[1]) // the origin does not hear it
	c.run(100 * millisecond)
	mustBeSynced(t, back)
	if r, ok := nodes[0].writes(); ok {
		t.Errorf("%+v, though the member is synced", r)
	}
}

func TestContactsSayHowLongAMemberHasBeenUnheard(t *testing.T) {
	c, nodes := several(t, 3)
	a, alive, dead := nodes[0].core, nodes[1].self.Node, nodes[2].self.Node
	c.run(20 * second)
	c.stop(nodes[2])
	c.run(10 * second)
	got := a.Contacts(c.now)
	if got.Steady < 30*second || got.Unheard[alive] > second || got.Unheard[dead]/second != 10 {
		t.Errorf("10 s after a death: %+v", got)
	}
	nodes[0].step(protocol.Forget{Node: dead})
	c.run(2 * second)
	if got := a.Contacts(c.now); got.Steady > 2*second || len(got.Unheard) != 1 {
		t.Errorf("2 s after a change of the members: %+v", got)
	}
}

package protocol_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// hangUp ends a node, and its peers see its streams close.
func (c *cluster) hangUp(n *node) {
	c.run(0)
	for conn := range n.streams {
		for _, peer := range c.nodes {
			peer.step(protocol.Disconnected{Conn: conn ^ 1})
		}
	}
	c.stop(n)
}

func TestAMemberThatSaidGoodbyeDelaysNoWrite(t *testing.T) {
	for _, members := range []int{3, 4, 5} {
		c, nodes := several(t, members)
		gone := nodes[members-1]
		gone.holds = true
		nodes[0].writes()
		gone.step(protocol.Stop{})
		if c.hangUp(gone); gone.until != 0 || nodes[0].core.Waiting() != 0 {
			t.Errorf("%d members: it is synced until %d, and %d callers wait on", members, gone.until, nodes[0].core.Waiting())
		}
		if unheard := nodes[0].core.Contacts(c.now).Unheard[gone.self.Node]; unheard > second {
			t.Errorf("unheard for %d: the leases of its leaves would not be waited for", unheard)
		}
		for range 12 { // until its silence has taken over
			if r, ok := nodes[1].writes(); !ok || !slices.Equal(r.Fenced, []protocol.NodeID{gone.self.Node}) {
				t.Fatalf("%d members: %+v, answered at once: %t", members, r, ok)
			}
			c.run(second / 2)
		}
	}
}

func TestAGoodbyeDoesNotFenceTheNextLife(t *testing.T) {
	c, nodes := several(t, 3)
	old, members := nodes[2], nodes[2].core.Members()
	old.step(protocol.Stop{})
	c.hangUp(old)
	back := c.start(3, protocol.Config{Self: protocol.Hello{Epoch: 6}, Members: members})
	c.connect(back, nodes[1]) // the origin knows only the goodbye
	c.hangUp(back)
	mustBeSynced(t, back)
	nodes[1].step(protocol.Connected{Conn: 100, Peer: old.self})
	for _, late := range []protocol.Frame{protocol.State{Full: true, Entered: true, Heartbeat: 1}, protocol.Goodbye{Members: members}} {
		nodes[1].step(protocol.Received{Conn: 100, Frame: late})
	}
	if r, ok := nodes[0].writes(); ok {
		t.Errorf("%+v, though the member is synced", r)
	}
}

func TestAGoodbyeWithOtherMembersFencesNobody(t *testing.T) {
	c, nodes := several(t, 3)
	for _, arrive := range nodes[2].streams {
		arrive(protocol.Goodbye{Members: nodes[2].core.Members()[2:]})
	}
	c.hangUp(nodes[2])
	if r, ok := nodes[0].writes(); ok {
		t.Errorf("%+v, though the member would be a majority by itself after a restart", r)
	}
}

func TestAGoodbyeDoesNotHastenAReplacement(t *testing.T) {
	c := withMembers(t, map[protocol.NodeID]protocol.NodeID{7: 1}, 1, 4, 5, 6, 7)
	c.run(second)
	c.nodes[0].step(protocol.Stop{})
	if c.hangUp(c.nodes[0]); c.nodes[0].replaced() != 0 {
		t.Error("a member is replaced before the list is steady")
	}
}

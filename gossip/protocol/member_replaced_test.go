package protocol_test

import (
	"cmp"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// withMembers starts some of seven members, whose entries are their ids. addressOf
// says which member has the address of which other one.
func withMembers(t *testing.T, addressOf map[protocol.NodeID]protocol.NodeID, running ...protocol.NodeID) *cluster {
	c := newCluster(t)
	var members []protocol.Member
	for id := protocol.NodeID(1); id <= 7; id++ {
		address := "edge-" + cmp.Or(addressOf[id], id).String() + ":7946"
		members = append(members, protocol.Member{ID: id, Entry: uint64(id), In: true, Name: "edge-" + id.String(), Address: address})
	}
	for _, id := range running {
		n := c.start(id, protocol.Config{Members: members})
		n.step(protocol.Moved{Address: members[id-1].Address})
		c.connectAll(n)
	}
	return c
}

func (n *node) replaced() protocol.NodeID {
	old, _ := n.core.Replaced()
	return old.ID
}

func TestWhichMemberIsReplaced(t *testing.T) {
	type ids = []protocol.NodeID
	type addresses = map[protocol.NodeID]protocol.NodeID
	for _, row := range []struct {
		what      string
		addressOf addresses
		running   ids
		want      protocol.NodeID
	}{
		{"a dead one whose address is taken", addresses{7: 1}, ids{4, 5, 6, 7}, 1},
		{"of two, the one whose address was taken first", addresses{6: 2, 7: 1}, ids{4, 5, 6, 7}, 2},
		{"the oldest of three at one address", addresses{2: 1, 7: 1}, ids{4, 5, 6, 7}, 1},
		{"none for being dead", nil, ids{4, 5, 6, 7}, 0},
		{"none without a majority", addresses{7: 1}, ids{5, 6, 7}, 0},
		{"none that answers", addresses{7: 1}, ids{1, 4, 5, 6, 7}, 0},
		{"none for a successor that is dead too", addresses{7: 1}, ids{3, 4, 5, 6}, 0},
		{"none for an older member", addresses{7: 1}, ids{1, 4, 5, 6}, 0},
		{"none before its turn", addresses{6: 2, 7: 1}, ids{2, 4, 5, 6, 7}, 0},
	} {
		t.Run(row.what, func(t *testing.T) {
			c := withMembers(t, row.addressOf, row.running...)
			c.run(3900 * millisecond)
			if slices.ContainsFunc(c.nodes, func(n *node) bool { return n.replaced() != 0 }) {
				t.Error("a member is replaced that may still be synced")
			}
			c.run(200 * millisecond)
			for _, n := range c.nodes {
				if got := n.replaced(); got != row.want {
					t.Errorf("node %s names %s, want %s", n.self.Node, got, row.want)
				}
			}
		})
	}
}

func TestNoMemberIsReplacedUnlessAMajorityIsSynced(t *testing.T) {
	c := withMembers(t, map[protocol.NodeID]protocol.NodeID{4: 1}, 4)
	hub := c.nodes[0]
	for id := protocol.NodeID(5); id <= 7; id++ { // they reach only the hub
		c.connect(c.start(id, protocol.Config{Members: hub.core.Members()}), hub)
	}
	c.run(5 * second)
	if mustBeSynced(t, hub); hub.replaced() != 0 {
		t.Errorf("it names %s, though no other member is synced", hub.replaced())
	}
}

func TestTheNextReplacedMemberWaitsUntilAMajorityKnowsOfTheLast(t *testing.T) {
	c := withMembers(t, map[protocol.NodeID]protocol.NodeID{6: 1, 7: 2}, 4, 5, 6, 7)
	n := c.nodes[0]
	c.run(5 * second)
	n.step(protocol.Forget{Node: n.replaced()})
	c.cut = true
	c.run(2 * second)
	c.cut = false
	for conn := range n.streams {
		n.step(protocol.Overflowed{Conn: conn})
	}
	if c.run(3 * second); n.replaced() != 0 {
		t.Errorf("it names %s, though the others have only just heard of the first", n.replaced())
	}
	if c.run(4 * second); n.replaced() != 2 {
		t.Errorf("it names %s, want the second", n.replaced())
	}
}

func TestAKnownMemberThatReturnsAtAnothersAddressReplacesNobody(t *testing.T) {
	for _, left := range []bool{false, true} {
		members := []protocol.Member{row(1, 1), row(2, 2), row(3, 3), row(4, 4)}
		members[3].Out = left
		c := newCluster(t)
		start := func(id protocol.NodeID, at string) *node {
			n := c.start(id, protocol.Config{Members: members})
			n.step(protocol.Moved{Address: at})
			c.connectAll(n)
			return n
		}
		witness := start(1, members[0].Address)
		start(2, members[1].Address)
		start(4, members[2].Address)
		c.run(10 * second)
		mustBeSynced(t, c.nodes...)
		for _, n := range c.nodes {
			if old := n.replaced(); old != 0 {
				t.Errorf("after leaving %t: node %s names %s", left, n.self.Node, old)
			}
		}
		start(3, members[3].Address)
		c.run(3 * second)
		if got := witness.core.Members(); got[2].Address != members[3].Address || got[3].Address != members[2].Address {
			t.Errorf("after leaving %t, the two have not swapped their addresses: %+v", left, got)
		}
	}
}

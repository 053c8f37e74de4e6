package protocol_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestASuccessorNamesItsPredecessorUntilAMajorityKnowsThatItIsOut(t *testing.T) {
	for _, row := range []struct {
		members     int
		sameAddress bool
		want        int
	}{{3, true, 1}, {5, true, 1}, {3, false, 1}, {5, false, 0}} {
		c, nodes := several(t, row.members)
		c.stop(nodes[0])
		n := c.start(9, protocol.Config{Join: true, Alone: protocol.Forever})
		if row.sameAddress {
			n.step(protocol.Moved{Address: nodes[0].self.Address})
		}
		mustName := func(when string, of *node, want int) {
			t.Helper()
			if got := of.core.Predecessors(); len(got) != want {
				t.Errorf("%+v, %s: %+v", row, when, got)
			}
		}
		c.connectAll(n)
		c.run(2 * second)
		mustBeSynced(t, n)
		mustName("after its entry", n, row.want)
		mustName("on an old member", nodes[1], 0)
		if row.want == 0 {
			c.stop(nodes[1])
			c.run(5 * second)
			mustName("after a later death", n, 0)
			continue
		}
		for _, other := range nodes {
			other.stopped = true
		}
		n.step(protocol.Forget{Node: 1})
		c.run(0)
		mustName("while only itself has forgotten it", n, 1)
		for _, other := range nodes[1:] {
			other.wake()
		}
		c.run(0)
		mustName("when all have", n, 0)
	}
}

func TestAMemberThatRestartsBesideDeadOnesNamesOnlyTheOneAtItsAddress(t *testing.T) {
	c := withMembers(t, map[protocol.NodeID]protocol.NodeID{7: 1}, 4, 5, 6, 7)
	c.run(second)
	if other, successor := c.nodes[2].core.Predecessors(), c.nodes[3].core.Predecessors(); len(other) != 0 || len(successor) != 1 {
		t.Errorf("the successor names %+v, and another member %+v", successor, other)
	}
}

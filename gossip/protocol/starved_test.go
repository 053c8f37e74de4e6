package protocol_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// standStill lets time pass in which some nodes take no step. They get their frames afterwards.
func (c *cluster) standStill(span protocol.Time, nodes ...*node) {
	for _, n := range nodes {
		n.stopped = true
	}
	c.run(span)
	for _, n := range nodes {
		n.wake()
	}
}

func closedAny(nodes ...*node) bool {
	return slices.ContainsFunc(nodes, func(n *node) bool {
		_, closed := last[protocol.Close](n)
		return closed
	})
}

func mustHaveWorkers(t *testing.T, n *node, want ...protocol.NodeID) {
	t.Helper()
	if got := n.core.Workers(); !slices.Equal(got, want) {
		t.Errorf("node %s has the workers %v, want %v", n.self.Node, got, want)
	}
}

func TestNodesThatStandStillTogetherKeepTheirStreamsAndWorkers(t *testing.T) {
	c, all := several(t, 3)
	for range 3 {
		c.standStill(5*second, all...)
		for _, n := range all {
			n.step(protocol.Tick{})
			if mustHaveWorkers(t, n, 1, 2, 3); n.until > c.now {
				t.Errorf("node %s wakes up synced", n.self.Node)
			}
		}
		c.run(500 * millisecond)
	}
	if mustBeSynced(t, all...); closedAny(all...) {
		t.Error("a stream was closed")
	}
}

func TestAStarvedPeerKeepsItsStreamAndLosesItsWork(t *testing.T) {
	c, all := several(t, 3)
	calm, starved := all[0], all[2]
	c.standStill(1100*millisecond, starved)
	c.run(1100 * millisecond)
	for calm.asked != c.now { // it stops just after an answer, which counts for longer than silence may last
		c.run(10 * millisecond)
	}
	starved.stopped = true
	c.run(2600 * millisecond)
	mustHaveWorkers(t, calm, 1, 2)
	c.standStill(4*second, starved)
	c.run(second)
	if mustHaveWorkers(t, calm, 1, 2, 3); closedAny(all...) {
		t.Error("a stream was closed")
	}
	for _, n := range all {
		if !n.core.IsStarved(3) || n.core.IsStarved(1) {
			t.Errorf("node %s calls the starved node starved: %t, and a calm one: %t", n.self.Node, n.core.IsStarved(3), n.core.IsStarved(1))
		}
	}
	if c.standStill(11*second, starved); !closedAny(calm) {
		t.Error("the stream stays open however long the peer is silent")
	}
}

func TestStarvationEnds(t *testing.T) {
	c, a, b := pair(t)
	c.standStill(1100*millisecond, b)
	c.run(61 * second)
	if a.core.IsStarved(2) || b.core.IsStarved(2) {
		t.Error("the node still counts as starved")
	}
	if c.standStill(2600*millisecond, b); !closedAny(a) {
		t.Error("its silent stream stays open")
	}
}

func TestANewStreamTellsOfStarvation(t *testing.T) {
	c, a, b := pair(t)
	c.standStill(3*second, b)
	c.run(0)
	c.connect(a, b)
	if c.run(0); !closedAny(a) || !a.core.IsStarved(2) {
		t.Errorf("the old stream was closed: %t; the peer counts as starved: %t", closedAny(a), a.core.IsStarved(2))
	}
}

func TestANodeThatHasWokenUpNoticesADeadPeer(t *testing.T) {
	c, all := several(t, 3)
	c.standStill(1100*millisecond, all[0])
	c.run(0)
	all[2].stopped = true
	c.run(2600 * millisecond)
	mustHaveWorkers(t, all[0], 1, 2)
}

package protocol_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestNodesThatLeaveAtOnceHandEverythingToThoseThatStay(t *testing.T) {
	for _, row := range []struct{ nodes, leave int }{{2, 1}, {3, 2}, {6, 3}, {7, 4}, {6, 5}, {2, 2}, {6, 6}} {
		c, nodes := several(t, row.nodes)
		var issued []protocol.RecordID
		for _, n := range nodes[:row.leave] {
			issued = append(issued, n.issue())
			c.then(func() { n.step(protocol.Leave{UnlessLast: true}) })
		}
		c.run(2 * second)
		stay := min(row.leave, row.nodes-1)
		for i, n := range nodes[:row.leave] {
			if got, _ := last[protocol.Left](n); got != (protocol.Left{Done: i < stay, Last: i == stay}) {
				t.Fatalf("%+v: node %d: %+v", row, i+1, got)
			}
			c.stop(n)
		}
		if c.run(5 * second); row.leave < row.nodes {
			mustBeSynced(t, nodes[stay:]...)
		}
		for _, n := range nodes[stay:] {
			for _, id := range issued {
				if !n.core.Has(id) {
					t.Errorf("%+v: node %s lacks %s", row, n.self.Node, id)
				}
			}
		}
	}
}

// The peers answered before this node froze, and may be leaving by now.
func TestALeavingNodeReliesOnlyOnPeersThatKnowOfItAndStay(t *testing.T) {
	c := newCrowd(2)
	departs := func(e protocol.Event) (issued bool) {
		for _, e := range c.core.Step(c.now, e) {
			c.take(e)
			_, is := e.(protocol.Issue)
			issued = issued || is
		}
		return issued
	}
	answer := func(peer int, frozen bool) protocol.Event {
		return protocol.Received{Conn: protocol.Conn(peer + 1), Frame: protocol.State{Entered: true, Echo: c.asked[peer], Frozen: frozen}}
	}
	c.now += millisecond
	if departs(protocol.Leave{}) || departs(answer(0, false)) || departs(answer(1, true)) {
		t.Fatal("it leaves before a majority has taken over")
	}
	if !departs(answer(1, false)) {
		t.Error("it does not leave")
	}
}

// The peer may have got the records of those that left after it last answered.
func TestAnOldAnswerMakesNoSmallerMajority(t *testing.T) {
	c := newCrowd(4)
	c.now += 5 * second
	for peer := range 4 {
		c.state(peer, protocol.State{})
	}
	c.step(protocol.Tick{})
	c.state(0, protocol.State{})
	c.now += millisecond
	members := c.core.Members()
	members[3].Out, members[4].Out = true, true
	c.step(protocol.Received{Conn: 4, Frame: protocol.State{Entered: true, Members: members}})
	if c.synced > c.now {
		t.Fatal("it is synced by an answer from before the members left")
	}
	if c.state(0, protocol.State{}); c.synced <= c.now {
		t.Error("a new answer does not make it synced")
	}
}

package protocol_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func row(id protocol.NodeID, entry uint64) protocol.Member {
	name := "edge-" + id.String()
	return protocol.Member{ID: id, Entry: entry, In: true, Name: name, Address: name + ":7946"}
}

// afterChurn returns the members 1 and 2, which know of the expelled node 9, of
// the nodes 101 to 200, which have left, and of further rows.
func afterChurn(t *testing.T, further ...protocol.Member) (c *cluster, a, b *node) {
	expelled := row(9, 2)
	expelled.Out, expelled.Expelled = true, true
	members := append([]protocol.Member{row(1, 1), row(2, 2), expelled}, further...)
	for i := range uint64(100) {
		m := row(protocol.NodeID(101+i), 3+i)
		m.Out = true
		members = append(members, m)
	}
	c = newCluster(t)
	a, b = c.start(1, protocol.Config{Members: members}), c.start(2, protocol.Config{Members: members})
	c.connect(a, b)
	c.run(22 * second)
	mustBeSynced(t, a, b)
	return c, a, b
}

func mustList(t *testing.T, n *node, want map[string]int) {
	t.Helper()
	got := map[string]int{}
	for _, v := range n.core.View() {
		got[v.State()]++
	}
	for _, state := range []string{"alive", "failed", "left", "expelled"} {
		if got[state] != want[state] {
			t.Fatalf("node %s lists %v, want %v", n.self.Node, got, want)
		}
	}
}

func TestOldRowsAreDroppedAndANodeOfTheirTimeBringsNoneBack(t *testing.T) {
	c, a, b := afterChurn(t)
	mustList(t, b, map[string]int{"alive": 2, "left": 32, "expelled": 1})
	a.step(protocol.Received{Conn: 2, Frame: protocol.Records{Records: []protocol.Record{
		change(protocol.RecordID{EpochID: protocol.EpochID{Origin: 104, Epoch: 1}, Seq: 1}, row(104, 6))}}})
	old := c.start(101, protocol.Config{Members: []protocol.Member{row(1, 1), row(9, 2), row(101, 3), row(102, 4), row(103, 5)}})
	c.connectAll(old)
	c.run(3 * second)
	mustBeSynced(t, a, b, old)
	for _, n := range []*node{a, b, old} {
		mustList(t, n, map[string]int{"alive": 3, "left": 32, "expelled": 1})
	}
}

func TestNoRowIsDroppedWhileAMemberOfItsTimeIsAway(t *testing.T) {
	_, a, _ := afterChurn(t, row(3, 2))
	mustList(t, a, map[string]int{"alive": 2, "failed": 1, "left": 100, "expelled": 1})
}

// A node that has not heard of the floor counts its own entries from 1.
func TestANodeThatEntersBelowTheFloorIsToldToEnterAgain(t *testing.T) {
	_, a, _ := afterChurn(t)
	entering := row(7, 1)
	entering.In = false
	a.step(protocol.Connected{Conn: 99, Peer: protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: 7, Epoch: 1}})
	a.step(protocol.Received{Conn: 99, Frame: protocol.State{Full: true, Heartbeat: 1, Members: []protocol.Member{row(1, 1), entering}}})
	state, _ := sent[protocol.State](a)
	if !slices.ContainsFunc(state.Members, func(m protocol.Member) bool { return m.ID == 7 && m.Out && m.Entry > state.Members[0].Entry }) {
		t.Errorf("it is shown %+v", state.Members)
	}
}

func TestTheRecordsOfNodesWhoseRowsWereDroppedAreTruncated(t *testing.T) {
	c, a, b := afterChurn(t)
	for origin, want := range map[protocol.NodeID]bool{101: true, 200: false} {
		id := protocol.RecordID{EpochID: protocol.EpochID{Origin: origin, Epoch: 1}, Seq: 1}
		a.step(protocol.Received{Conn: 2, Frame: protocol.Records{Records: []protocol.Record{invalidation(id, "web")}}})
		c.run(13 * second)
		if e, _ := last[protocol.Truncate](a); (e.EpochID == id.EpochID) != want || b.journal[id].Raw == nil && !want {
			t.Errorf("after a record of node %d, the last truncation is %+v", origin, e)
		}
		a.effects = nil
	}
}

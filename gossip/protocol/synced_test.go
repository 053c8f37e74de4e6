package protocol_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A node is synced as long as its answers from a majority are recent enough, no
// matter which peers answer and when.
func TestSyncedAsOfTheMajority(t *testing.T) {
	for _, peers := range []int{2, 3, 10, 101} {
		c := newCrowd(peers)
		need := (peers + 1) / 2
		first := c.now
		for c.now < first+2*second { // from now on, one peer too few for a majority answers
			c.now += 10 * millisecond
			for i := range need - 1 {
				c.state(i, protocol.State{})
			}
			c.step(protocol.Tick{})
		}
		if want := first + 3800*millisecond; c.synced != want {
			t.Errorf("%d peers: without a majority synced until %d ms, want %d", peers, c.synced/millisecond, want/millisecond)
		}
		c.now += 10 * millisecond
		c.state(need, protocol.State{}) // it answers a heartbeat that is at most a second old
		c.step(protocol.Tick{})
		if c.synced <= first+4*second {
			t.Errorf("%d peers: with a majority synced until %d ms", peers, c.synced/millisecond)
		}
	}
}

// A member that reaches only a minority still answers that minority.
func TestAMemberThatSaysItIsUnsyncedIsNotTakenForSynced(t *testing.T) {
	c, a, b := pair(t)
	if !slices.Contains(a.core.SyncedMembers(), b.self.Node) {
		t.Fatal("a synced member is not taken for synced")
	}
	others := []protocol.Member{{ID: 8, Entry: 1, In: true}, {ID: 9, Entry: 1, In: true}}
	for conn := range b.streams {
		b.step(protocol.Received{Conn: conn, Frame: protocol.State{Entered: true, Members: others}})
	}
	if c.run(0); slices.Contains(a.core.SyncedMembers(), b.self.Node) {
		t.Error("a member without a majority is taken for synced")
	}
}

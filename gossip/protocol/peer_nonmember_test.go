package protocol_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestOnlyAnOrderUnitesAnEstablishedClusterWithAnother(t *testing.T) {
	own := protocol.Member{ID: 70, Entry: 1, In: true, Name: "other", Address: "other:7402"}
	common := protocol.Member{ID: 2, Entry: 1, In: true, Name: "edge-1", Address: "edge-1:7402"}
	for name, row := range map[string]struct {
		connected     protocol.Connected
		members       []protocol.Member
		shown, unites bool
	}{
		"dialed as a member":  {protocol.Connected{Dialed: true, Redialed: true}, []protocol.Member{own}, false, false},
		"dialed to join":      {protocol.Connected{Dialed: true}, []protocol.Member{own}, true, false},
		"it dials":            {protocol.Connected{}, []protocol.Member{own}, true, false},
		"dialed by an order":  {protocol.Connected{Dialed: true, Ordered: true}, []protocol.Member{own}, true, true},
		"it has had an order": {protocol.Connected{}, []protocol.Member{common, own}, true, true},
		"it is new":           {protocol.Connected{}, nil, true, false},
	} {
		c := newCrowd(2)
		e := row.connected
		e.Conn, e.Peer = 9, protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: own.ID, Epoch: 1}
		shown := c.step(e)
		shown += c.step(protocol.Received{Conn: 9, Frame: protocol.State{Full: true, Entered: true, Members: row.members}})
		if united := len(c.core.Members()) > 3; united != row.unites || (shown > 0) != row.shown {
			t.Errorf("%s: united %t, and was shown %d states", name, united, shown)
		}
	}
}

func TestANewNodeTakesOnlyAClusterThatItLooksFor(t *testing.T) {
	for _, unsought := range []bool{false, true} {
		n := newCluster(t).start(1, protocol.Config{Join: true, Alone: protocol.Forever})
		n.step(protocol.Connected{Conn: 9, Unsought: unsought, Peer: protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: 70, Epoch: 1}})
		n.step(protocol.Received{Conn: 9, Frame: protocol.State{Full: true, Entered: true, Members: []protocol.Member{row(70, 1)}}})
		if got := n.core.Members(); (len(got) == 0) != unsought {
			t.Errorf("unsought %t: %+v", unsought, got)
		}
	}
}

func TestTwoNewNodesThatFindDifferentClustersDoNotUniteThem(t *testing.T) {
	c := newCluster(t)
	a, b := c.start(1, protocol.Config{Members: []protocol.Member{row(1, 1)}}), c.start(2, protocol.Config{Members: []protocol.Member{row(2, 1)}})
	config := protocol.Config{Join: true, Alone: protocol.Forever}
	newA, newB := c.start(3, config), c.start(4, config)
	c.connect(newA, newB)
	c.run(second)
	c.connect(newA, a)
	c.connect(newB, b)
	c.run(3 * second)
	for _, n := range c.nodes {
		mustList(t, n, map[string]int{"alive": 2})
	}
}

func TestAnUnsyncedNonMemberUnitesOnlyIfTheMajorityHolds(t *testing.T) {
	for _, row := range []struct {
		dead              int
		unsynced, entered bool
		unites            bool
	}{{3, true, true, true}, {4, true, true, false}, {2, true, false, true}, {3, true, false, false}, {9, false, true, true}} {
		c, all := several(t, 3)
		members := []protocol.Member{{ID: 70, Entry: 1, In: true, Out: !row.entered}}
		for i := range protocol.NodeID(row.dead) {
			members = append(members, protocol.Member{ID: 71 + i, Entry: 1, In: true})
		}
		n := all[0]
		n.step(protocol.Connected{Conn: c.conns + 2, Ordered: true, Peer: protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: 70, Epoch: 1}})
		n.step(protocol.Received{Conn: c.conns + 2, Frame: protocol.State{Full: true, Entered: row.entered, Unsynced: row.unsynced, Members: members}})
		if united := len(n.core.Members()) > 3; united != row.unites {
			t.Errorf("%+v: united %t", row, united)
		}
	}
}

func TestANewNodeThatFindsTwoClustersDoesNotUniteThem(t *testing.T) {
	c := newCluster(t)
	other := c.start(9, protocol.Config{Members: []protocol.Member{row(7, 1), row(8, 1), row(9, 1)}})
	founder := c.start(1, protocol.Config{Cluster: 101})
	founder.step(protocol.Searched{Seeking: true})
	c.run(second)
	fellow := c.start(2, protocol.Config{Join: true, Alone: protocol.Forever, Cluster: 102})
	c.connect(fellow, founder)
	c.run(3 * second)
	fellow.step(protocol.Searched{})
	c.run(second)

	// The newcomer arrives just as the founder notices that it has found its fellows.
	newcomer := c.start(3, protocol.Config{Join: true, Alone: protocol.Forever, Cluster: 103})
	newcomer.step(protocol.Searched{Seeking: true})
	for _, n := range []*node{founder, fellow, other} {
		c.connect(newcomer, n)
	}
	c.then(func() { c.then(func() { founder.step(protocol.Searched{}) }) }) // after the first frames
	c.run(second)
	c.connect(newcomer, other)
	c.run(second)
	if founder.lists(other) || other.lists(founder) || !founder.lists(newcomer) {
		t.Errorf("one cluster has %+v, and the other %+v", founder.core.Members(), other.core.Members())
	}
}

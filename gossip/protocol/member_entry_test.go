package protocol_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A node asked a cluster to let it in, and then all members of that cluster
// were forgotten. The node begins a cluster of its own.
func TestWhoAskedThoseWhoWereForgottenBegins(t *testing.T) {
	c := newCluster(t)
	a := c.start(1, protocol.Config{})
	b := c.start(2, protocol.Config{Join: true, Alone: protocol.Forever})
	c.run(0)
	c.connect(b, a)
	a.holds = true // the first node never logs the second one's entry
	c.run(second)
	if e, ok := last[protocol.Issue](b); !ok || e.Change.In || b.until != 0 {
		t.Fatalf("it issued %+v, and is synced until %d", e, b.until)
	}
	for conn := range b.streams {
		b.step(protocol.Disconnected{Conn: conn})
	}
	b.step(protocol.Searched{All: true})
	c.run(2 * second)
	if b.until != 0 {
		t.Error("it is synced though a member is left that may have confirmed anything")
	}
	b.step(protocol.Forget{Node: a.self.Node})
	c.run(second)
	if b.until != protocol.Forever {
		t.Errorf("synced until %d though nobody else is left", b.until)
	}
}

// A node that is refused may not begin a cluster, and neither may one whose
// refusals have only just ended.
func TestWhoIsRefusedBeginsNoCluster(t *testing.T) {
	const alone = 30 * second
	c := newCluster(t)
	n := c.start(1, protocol.Config{Join: true, Alone: alone})
	for range 2 * alone / second {
		n.step(protocol.Searched{Refused: true})
		c.run(second)
	}
	c.now += 3600 * second // the machine was suspended, and nobody has searched since
	if c.run(0); n.until != 0 {
		t.Errorf("synced until %d though it is refused", n.until)
	}
	n.step(protocol.Searched{Refused: true})
	n.step(protocol.Searched{})
	if c.run(alone - second); n.until != 0 {
		t.Errorf("synced until %d though whoever refused it may only be restarting", n.until)
	}
	if c.run(second); n.until != protocol.Forever {
		t.Errorf("synced until %d though nobody answers any more", n.until)
	}
}

// A refusal takes nothing from a node that has entered before.
func TestAMemberThatIsRefusedStaysOne(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, protocol.Config{Join: true, Alone: protocol.Forever, Members: []protocol.Member{{ID: 1, Entry: 1, In: true, Name: "edge-1"}}})
	n.step(protocol.Searched{Refused: true})
	if c.run(second); n.until != protocol.Forever {
		t.Errorf("synced until %d", n.until)
	}
}

// A node counts as found before its first state has come, and may know of a cluster.
func TestWhoWaitsForAPeersStateBeginsNoCluster(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, protocol.Config{Join: true, Alone: protocol.Forever})
	c.run(5 * second)
	n.step(protocol.Connected{Conn: 9, Peer: protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: 2, Epoch: 1}})
	n.step(protocol.Searched{All: true})
	if c.run(second); n.until != 0 {
		t.Errorf("synced until %d in a cluster of its own", n.until)
	}
}

func TestNoClusterBeginsBeforeTheExpectedNodesHaveMet(t *testing.T) {
	for _, join := range []bool{true, false} {
		c := newCluster(t)
		config := protocol.Config{Join: join, Alone: second, Expect: 3}
		a, b := c.start(1, config), c.start(2, config)
		c.connect(b, a)
		if c.run(5 * second); a.until != 0 || b.until != 0 {
			t.Fatalf("two of three are synced until %d and %d", a.until, b.until)
		}
		third := c.start(3, config)
		c.connect(third, a)
		c.connect(third, b)
		c.run(3 * second)
		mustBeSynced(t, a, b, third)
	}
}

func TestNewNodesMustOutnumberTheSilentAddresses(t *testing.T) {
	for _, row := range []struct {
		nodes, silent, expect int
		begins                bool
	}{{1, 0, 0, true}, {1, 1, 0, false}, {2, 1, 0, true}, {2, 2, 0, false}, {1, 2, 1, true}, {2, 3, 2, true}} {
		c := newCluster(t)
		for id := range protocol.NodeID(row.nodes) {
			n := c.start(id+1, protocol.Config{Join: true, Alone: second, Expect: row.expect})
			n.step(protocol.Searched{Silent: row.silent})
			c.connectAll(n)
		}
		if c.run(5 * second); (c.nodes[0].until != 0) != row.begins {
			t.Errorf("%+v: synced until %d", row, c.nodes[0].until)
		}
	}
}

func TestANodeBeginsNoClusterBeforeItHasCountedTheSilentAddresses(t *testing.T) {
	c := newCluster(t)
	n := c.start(2, protocol.Config{Join: true, Alone: second, Silent: 1})
	c.run(2 * second)
	n.step(protocol.Connected{Conn: 9, Peer: protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: 1, Epoch: 1}})
	n.step(protocol.Searched{All: true})
	n.step(protocol.Disconnected{Conn: 9})
	if c.run(second); n.until != 0 {
		t.Errorf("synced until %d in a cluster of its own", n.until)
	}
}

func TestANodeThatFindsAClusterExpectsNobodyElse(t *testing.T) {
	c, a, b := pair(t)
	n := c.start(3, protocol.Config{Join: true, Alone: second, Expect: 5})
	c.connect(n, a)
	c.connect(n, b)
	c.run(2 * second)
	mustBeSynced(t, n)
}

func TestNodesThatHaveLeftExpectNobodyOnceTheLastMemberIsForgotten(t *testing.T) {
	c := newCluster(t)
	config := protocol.Config{Join: true, Alone: second, Expect: 3, Members: []protocol.Member{
		{ID: 1, Entry: 1, In: true, Out: true}, {ID: 2, Entry: 1, In: true, Out: true}, {ID: 3, Entry: 1, In: true},
	}}
	a, b := c.start(1, config), c.start(2, config)
	c.connect(b, a)
	if c.run(5 * second); a.until != 0 || b.until != 0 {
		t.Fatalf("without the last member, they are synced until %d and %d", a.until, b.until)
	}
	b.step(protocol.Forget{Node: 3})
	c.run(5 * second)
	mustBeSynced(t, a, b)
}

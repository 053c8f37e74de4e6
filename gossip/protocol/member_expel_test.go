package protocol_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

const key protocol.NodeID = 77

// expelling returns a crowd of five that has expelled the last one, which knew
// a key.
func expelling(t *testing.T) *crowd {
	t.Helper()
	c := newCrowd(4)
	c.issues()
	var issued []protocol.Member
	seq := uint64(0)
	take := func(effects []protocol.Effect) (closed []protocol.Conn) {
		for len(effects) > 0 {
			e := effects[0]
			effects = effects[1:]
			switch e := e.(type) {
			case protocol.Issue:
				seq++
				issued = append(issued, e.Change)
				effects = append(effects, c.core.Step(c.now, protocol.Issued{Records: []protocol.Record{change(record(5, 1+seq), e.Change)}, Durable: true})...)
			case protocol.Close:
				closed = append(closed, e.Conn)
			}
		}
		return closed
	}
	if closed := take(c.core.Step(c.now, protocol.Expel{Node: 5, Keys: []protocol.NodeID{key}})); !slices.Equal(closed, []protocol.Conn{4}) {
		t.Errorf("closed are %v, want the stream of the fifth", closed)
	}
	if len(issued) != 2 || issued[0].ID != key || issued[1].ID != 5 {
		t.Fatalf("issued are %+v, want the key and then the member", issued)
	}
	return c
}

// refused connects a peer, and returns why the core refused it, or 0 if it did
// not.
func (c *crowd) refused(id protocol.NodeID, keys ...protocol.NodeID) protocol.Reason {
	c.conns++
	conn := protocol.Conn(100 + c.conns)
	hello := protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: id, Epoch: 9, Name: "edge-x", Address: "edge-x:7402"}
	for _, e := range c.core.Step(c.now, protocol.Connected{Conn: conn, Peer: hello, Keys: keys}) {
		if e, ok := e.(protocol.Close); ok && e.Conn == conn {
			return e.Reason
		}
	}
	return 0
}

func TestWhoWasExpelledIsOutForEver(t *testing.T) {
	c := expelling(t)
	if got := c.refused(5, 78); got != protocol.ReasonExpelled {
		t.Errorf("with its id and a new key it gets %q", got)
	}
	if got := c.refused(6, key); got != protocol.ReasonBarred {
		t.Errorf("with another id and the key that it knew it gets %q", got)
	}
	if got := c.refused(7, key, 78); got != 0 {
		t.Errorf("a new node with a new key too gets %q", got)
	}
	if got := c.refused(8); got != 0 {
		t.Errorf("where there are no keys, a new node gets %q", got)
	}
	again := protocol.Member{ID: 5, Entry: 9, In: true, Name: "edge-5"}
	c.state(0, protocol.State{Members: []protocol.Member{again}}) // an older node let it in
	for _, m := range c.core.Members() {
		if m.ID == 5 && (!m.Out || !m.Expelled || m.Entry != 9) {
			t.Errorf("after it entered anew by an older node it is %+v", m)
		}
	}
	if got := c.core.SyncedMembers(); slices.Contains(got, 5) {
		t.Errorf("synced members are %v", got)
	}
}

// A node that learns of its expulsion talks to nobody. It does not enter again,
// and does not begin a cluster of its own.
func TestAnExpelledNodeStaysAlone(t *testing.T) {
	c := newCrowd(2)
	me := c.core.Members()[0]
	me.Out, me.Expelled = true, true
	if c.state(0, protocol.State{Members: []protocol.Member{me}}); c.synced != 0 {
		t.Errorf("synced until %d", c.synced)
	}
	if got := c.refused(2); got != protocol.ReasonExpelled {
		t.Errorf("it talks to a member that connects: %q", got)
	}
	for range 100 {
		c.now += second
		for _, e := range c.core.Step(c.now, protocol.Tick{}) {
			switch e.(type) {
			case protocol.Issue, protocol.Send:
				t.Fatalf("it does %+v", e)
			}
		}
	}
}

// An expelled node may learn of its expulsion only because a peer refuses it.
func TestARefusalTellsOfTheExpulsion(t *testing.T) {
	for _, row := range []struct {
		name string
		by   protocol.NodeID
		want bool
	}{{"by a member", 2, true}, {"by a non-member", 9, false}} {
		t.Run(row.name, func(t *testing.T) {
			c := newCrowd(2)
			if c.refused(row.by) != 0 {
				t.Fatal("refused")
			}
			c.step(protocol.Received{Conn: protocol.Conn(100 + c.conns), Frame: protocol.Refused{Reason: protocol.ReasonExpelled}})
			if got := c.core.Members()[0].Expelled; got != row.want {
				t.Errorf("expelled %t", got)
			}
		})
	}
}

// Nobody waits for records that only an expelled node has.
func TestARecordThatNobodyHasOfWhoWasExpelledIsGivenUp(t *testing.T) {
	c := expelling(t)
	afterHole := invalidation(protocol.RecordID{EpochID: protocol.EpochID{Origin: 5, Epoch: 5}, Seq: 2}, "web")
	c.step(protocol.Received{Conn: 1, Frame: protocol.Records{Records: []protocol.Record{afterHole}}})
	for range 30 {
		c.now += second / 10
		for peer := range 3 {
			c.state(peer, protocol.State{})
		}
		for _, e := range c.core.Step(c.now, protocol.Tick{}) {
			if _, ok := e.(protocol.Raise); ok {
				t.Error("everything is invalidated in its place")
			}
		}
	}
	if !slices.Contains(c.core.SyncedMembers(), 1) {
		t.Error("it is not synced without")
	}
}

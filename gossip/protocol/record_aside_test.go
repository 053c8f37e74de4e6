package protocol_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// hinted returns a pair of nodes of which b has had a hint of a record that
// nobody can send.
func hinted(t *testing.T) (c *cluster, a, b *node, lost protocol.RecordID) {
	c, a, b = pair(t)
	lost = protocol.RecordID{EpochID: protocol.EpochID{Origin: 9, Epoch: 9}, Seq: 1}
	b.step(protocol.Shown{ID: lost})
	if upto := b.core.LoggedBy(a.self.Node, lost.EpochID); upto != 0 {
		t.Errorf("right after the hint, the other node has all up to %d", upto)
	}
	c.run(2 * second)
	return c, a, b, lost
}

func TestAHintThatNobodyCanFollowUpCostsNothing(t *testing.T) {
	c, a, b, lost := hinted(t)
	for range 40 {
		if c.run(second); b.until <= c.now {
			t.Fatal("not synced")
		}
	}
	if e, ok := last[protocol.Raise](b); ok || !b.core.Rests() {
		t.Errorf("raised: %t, %+v; at rest: %t", ok, e, b.core.Rests())
	}
	if upto := b.core.LoggedBy(a.self.Node, lost.EpochID); upto != lost.Seq {
		t.Errorf("the other node has all up to %d, want %d", upto, lost.Seq)
	}
}

func TestWhatWasSetAsideIsPulledWhenSomebodyHasIt(t *testing.T) {
	c, _, b, lost := hinted(t)
	back := c.start(3, protocol.Config{Join: true, Alone: protocol.Forever, Marks: []protocol.Mark{
		{EpochID: lost.EpochID, Start: 1, Logged: protocol.Ranges{{From: 1, To: 1}}}}})
	back.journal[lost] = invalidation(lost, "web")
	c.connect(back, b)
	c.run(200 * millisecond)
	if b.journal[lost].Raw == nil {
		t.Error("it is not asked for")
	}
}

func TestWhatWasSetAsideAndCameIsLackedByOthers(t *testing.T) {
	c, a, b, lost := hinted(t)
	late := c.start(9, protocol.Config{Self: protocol.Hello{Epoch: 9}, Join: true, Alone: protocol.Forever})
	c.connect(late, b)
	c.run(0)
	late.write(invalidation(lost, "web"))
	c.run(0)
	if b.journal[lost].Raw == nil {
		t.Fatal("it has not come")
	}
	if upto := b.core.LoggedBy(a.self.Node, lost.EpochID); upto != 0 {
		t.Errorf("the other one, which lacks it, has all up to %d", upto)
	}
}

// sickEpoch is the epoch of peer 0 in a crowd.
var sickEpoch = protocol.EpochID{Origin: 2, Epoch: 5}

func showing(from, to uint64) protocol.State {
	return protocol.State{Marks: []protocol.Mark{{EpochID: sickEpoch, Start: 1, Logged: protocol.Ranges{{From: from, To: to}}}}}
}

// pass lets time pass in which only some peers answer heartbeats, and returns the
// effects of the ticks.
func (c *crowd) pass(span protocol.Time, answering ...int) (effects []protocol.Effect) {
	for end := c.now + span; c.now < end; {
		c.now += second / 10
		for _, e := range c.core.Step(c.now, protocol.Tick{}) {
			effects = append(effects, e)
			c.take(e)
		}
		for _, peer := range answering {
			c.state(peer, protocol.State{})
		}
	}
	return effects
}

func raises(effects []protocol.Effect) (n int) {
	for _, e := range effects {
		if _, ok := e.(protocol.Raise); ok {
			n++
		}
	}
	return n
}

func TestRecordsOfAMemberThatIsAwayAreRaisedOnlyWhenItIsForgotten(t *testing.T) {
	c := newCrowd(2)
	c.state(0, showing(1, 1))
	c.step(protocol.Disconnected{Conn: 1})
	if n := raises(c.pass(40*second, 1)); n > 0 || c.synced <= c.now {
		t.Fatalf("while it is a member: %d raises, synced until %d at %d", n, c.synced, c.now)
	}
	c.state(1, protocol.State{Members: []protocol.Member{{ID: sickEpoch.Origin, Entry: 1, In: true, Out: true}}})
	if n := raises(c.pass(5*second, 1)); n != 1 {
		t.Errorf("after it was forgotten: %d raises, want 1", n)
	}
}

// A majority may have the record, so the member that showed it does not count
// as reached.
func TestSettingAsideMakesNobodySynced(t *testing.T) {
	c := newCrowd(2)
	c.step(protocol.Disconnected{Conn: 2})
	c.pass(5*second, 0)
	c.state(0, showing(1, 1))
	c.pass(5*second, 0)
	c.step(protocol.Disconnected{Conn: 1})
	c.step(protocol.Connected{Conn: 3, Peer: protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: 9, Epoch: 9}})
	c.step(protocol.Received{Conn: 3, Frame: protocol.State{Full: true}})
	for range 20 {
		if c.pass(second / 10); c.synced > c.now {
			t.Fatal("synced without the record")
		}
	}
	if !c.core.Rests() {
		t.Error("the record was not set aside")
	}
}

func TestAMemberThatDoesNotSendHoldsUpNoOtherPull(t *testing.T) {
	c := newCrowd(2)
	c.state(0, showing(1, 3))
	c.state(1, showing(3, 3))
	want := protocol.Send{Conn: 2, Frame: protocol.Pull{EpochID: sickEpoch, Range: protocol.Range{From: 3, To: 3}}}
	for _, e := range c.pass(second, 0, 1) {
		if s, ok := e.(protocol.Send); ok && s.Conn == want.Conn && s.Frame == want.Frame {
			return
		}
	}
	t.Error("the healthy member is not asked for what it has")
}

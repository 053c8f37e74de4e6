package protocol_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestWhatIsShownByAnotherWayIsPulled(t *testing.T) {
	c, a, b := pair(t)
	b.effects, c.cut = nil, true
	lost := a.issue()
	c.run(0)
	c.cut = false
	b.step(protocol.Shown{ID: lost})
	c.run(40 * millisecond)
	if e, ok := sent[protocol.Pull](b); ok {
		t.Fatalf("asks for %+v after 40 ms", e)
	}
	c.run(20 * millisecond)
	if b.journal[lost].Raw == nil {
		t.Error("what somebody showed was not asked for")
	}
	own := protocol.EpochID{Origin: b.self.Node, Epoch: b.self.Epoch}
	b.step(protocol.Shown{ID: protocol.RecordID{EpochID: own, Seq: 1 << 40}})
	if e, ok := last[protocol.Renew](b); ok {
		t.Errorf("a non-member's word of this node's own record: %+v", e)
	}
	c.run(2 * second)
	if b.until <= c.now {
		t.Error("a non-member's word of this node's own record makes it unsynced")
	}
}

func TestHoleIsPulled(t *testing.T) {
	c, a, b := pair(t)
	b.effects, c.cut = nil, true
	lost := a.issue()
	c.run(0)
	c.cut = false
	a.issue()
	c.run(40 * millisecond)
	if e, ok := sent[protocol.Pull](b); ok || b.journal[lost].Raw != nil {
		t.Errorf("it asks for %+v at once: what is under way on another stream would come twice", e)
	}
	c.run(10 * millisecond)
	want := protocol.Pull{EpochID: lost.EpochID, Range: protocol.Range{From: lost.Seq, To: lost.Seq}}
	if e, _ := sent[protocol.Pull](b); e != want {
		t.Errorf("it asks for %+v, want %+v", e, want)
	}
	if b.journal[lost].Raw == nil {
		t.Error("it has not got what was lost")
	}
}

func TestTheEpochsOfAnOldClusterAreNotPulledAtOnce(t *testing.T) {
	c, _, b := pair(t)
	var old protocol.State
	for origin := range protocol.NodeID(2000) {
		old.Marks = append(old.Marks, protocol.Mark{EpochID: protocol.EpochID{Origin: 100 + origin}, Start: 1, Logged: protocol.Ranges{{From: 1, To: 1}}})
	}
	for conn := range b.streams {
		b.step(protocol.Received{Conn: conn, Frame: old})
	}
	pulled := map[protocol.EpochID]bool{}
	for tick := range protocol.Time(3) {
		for _, e := range b.core.Step(c.now+(5+tick)*10*millisecond, protocol.Tick{}) {
			if send, ok := e.(protocol.Send); ok {
				if pull, ok := send.Frame.(protocol.Pull); ok {
					pulled[pull.EpochID] = true
				}
			}
		}
	}
	if len(pulled) == 0 || len(pulled) > 1024 {
		t.Errorf("%d epochs are being pulled", len(pulled))
	}
}

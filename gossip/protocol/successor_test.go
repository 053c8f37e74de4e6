package protocol_test

import (
	"reflect"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// This process applied records that its journal then lost, and that were set
// aside later. A peer that lacks these records may hold older copies, so it must
// not count as having everything.
func TestWhatWasAppliedAndIsLostIsNotExcused(t *testing.T) {
	epoch := protocol.EpochID{Origin: 3, Epoch: 3}
	start := func(c *cluster, config protocol.Config) *node {
		config.Self.Epoch, config.Join, config.Alone = 5, true, protocol.Forever
		return c.start(3, config)
	}
	c := newCluster(t)
	a := c.start(1, protocol.Config{})
	b := start(c, protocol.Config{Applied: map[protocol.EpochID]protocol.Ranges{epoch: {{From: 1, To: 2}, {From: 5, To: 9}}}})
	c.connect(a, b)
	c.run(2 * second)
	for seq := uint64(1); seq <= 9; seq++ {
		b.step(protocol.Shown{ID: protocol.RecordID{EpochID: epoch, Seq: seq}})
	}
	c.run(2 * second)
	if !b.core.Rests() {
		t.Fatal("the records were not set aside")
	}
	if upto := b.core.LoggedBy(a.self.Node, epoch); upto != 0 {
		t.Errorf("the other one, which lacks the first, has all up to %d", upto)
	}
	marks := []protocol.Mark{{EpochID: epoch, Start: 1, Logged: protocol.Ranges{{From: 1, To: 6}}}}
	if got := b.core.Unlogged(marks)[epoch]; !reflect.DeepEqual(got, protocol.Ranges{{From: 7, To: 9}}) {
		t.Errorf("the next core is told of %v as applied and lost", got)
	}
	own := b.issue()
	c.run(0)
	if got := b.core.Unlogged(nil)[own.EpochID]; !got.Contains(own.Seq) {
		t.Errorf("the next core is told of %v of what this one issued, which holds %v", got, own)
	}
}

// A full journal also lets go of records that it never had. A node that begins
// anew in a running process still has cached entries from before, so it has to
// raise everything.
func TestWhatTheJournalLetGoOfIsRaisedByWhoBeginsAnew(t *testing.T) {
	other := protocol.EpochID{Origin: 9, Epoch: 9}
	c := newCluster(t)
	a := c.start(1, protocol.Config{Marks: []protocol.Mark{
		{EpochID: other, Start: 3, Hard: 2, Logged: protocol.Ranges{{From: 1, To: 4}, {From: 6, To: 9}}}}})
	for start, want := range map[uint64]protocol.Mode{3: 0, 5: 0, 6: protocol.ModeVerify, 8: protocol.ModeVerify} {
		marks := []protocol.Mark{{EpochID: other, Start: start, Hard: 4, Logged: protocol.Ranges{{From: 1, To: 9}}}}
		if r, ok := a.core.RaiseFor(marks); ok != (want > 0) || r.Mode != want || ok && r.Adopt[0].Upto != start-1 {
			t.Errorf("start %d: %t, %+v; want mode %d", start, ok, r, want)
		}
	}
	marks := []protocol.Mark{{EpochID: other, Start: 8, Hard: 5, Logged: protocol.Ranges{{From: 1, To: 9}}}}
	if r, _ := a.core.RaiseFor(marks); r.Mode != protocol.ModeHard {
		t.Errorf("mode %d although what it never had may be hard", r.Mode)
	}
}

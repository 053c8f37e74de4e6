package core_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

func TestMarksStaySmallWhileMembersRestart(t *testing.T) {
	for _, epochs := range []int{2, 4, 50} { // so either end folds first
		p, h := core.NewParent(core.Limits{Bytes: 1 << 20, Keep: time.Minute, Epochs: epochs}), &host{}
		p.Begin(1, nil, nil)
		l := core.NewLeaf(h, limits, core.Marks{})
		connect(1, p, l)
		h.raised = registry.ModeNone
		now := time.Second
		restart := func(epoch uint64, mode registry.Mode) {
			now += time.Hour
			p.Add(now, []protocol.Record{record(epoch, 1, mode)})
		}
		for epoch := range uint64(100) {
			restart(epoch, registry.ModeSoft)
			connect(now, p, l)
		}
		if n := len(l.Log().Marks().List); n > limits.Epochs || h.raised != registry.ModeNone || h.position != 101 {
			t.Errorf("%d: %d epochs, position %d, raised %s", epochs, n, h.position, h.raised)
		}

		restart(100, registry.ModeHard)
		for epoch := range uint64(60) {
			restart(101+epoch, registry.ModeSoft)
		}
		if connect(now, p, l); h.raised != registry.ModeHard {
			t.Errorf("%d: a missed record that was folded has raised %s", epochs, h.raised)
		}
		h.raised = registry.ModeNone
		if connect(now, p, l); h.raised != registry.ModeNone {
			t.Errorf("%d: the next connection has raised %s", epochs, h.raised)
		}
	}
}

func TestALeafRaisesOnlyWhatItLacksOfFoldedEpochs(t *testing.T) {
	oldest, old, running := record(1, 1, registry.ModeHard), record(2, 1, registry.ModeHard), record(3, 1, registry.ModeSoft)
	one := protocol.Ranges{{From: 1, To: 1}}
	past := protocol.Past{Sum: protocol.Sum(oldest.ID.EpochID, one), Folded: []protocol.Adoption{{EpochID: old.ID.EpochID, Upto: 1, Hard: 1}},
		Marks: []protocol.Mark{{EpochID: running.ID.EpochID, Logged: one}}}
	for want, has := range map[registry.Mode][]protocol.Record{
		registry.ModeNone:   {oldest, old, running},
		registry.ModeVerify: {oldest, old},
		registry.ModeHard:   {oldest, running},
	} {
		for _, lists := range [][]core.Mark{nil, {{EpochID: old.ID.EpochID, Has: one, Hard: 1}}} {
			before, after, h := core.NewParent(limits), core.NewParent(limits), &host{}
			before.Begin(1, nil, has)
			l := core.NewLeaf(h, limits, core.Marks{})
			connect(1, before, l)
			h.raised = registry.ModeNone
			after.Begin(1, append(lists, core.Mark{EpochID: running.ID.EpochID, Has: one}), nil)
			after.Dropped(past)
			if connect(2, after, l); h.raised != want {
				t.Errorf("a parent that listed %v: raised %s, want %s", lists, h.raised, want)
			}
		}
	}
}

// A member keeps its folds, and the records of a member that has been quiet, for longer
// than a leaf lists their epochs.
func TestALeafMayHaveFoldedWhatItsParentKeeps(t *testing.T) {
	for missed := range uint64(3) {
		kept := []protocol.Record{record(1, 1, registry.ModeHard)}
		before, after, h := core.NewParent(limits), core.NewParent(limits), &host{}
		before.Begin(1, nil, kept)
		var past protocol.Past
		for epoch := range uint64(10) {
			r := record(2+epoch, 1, registry.ModeHard)
			before.Add(1, []protocol.Record{r})
			past.Folded = append(past.Folded, protocol.Adoption{EpochID: r.ID.EpochID, Upto: 1, Hard: 1})
		}
		l := core.NewLeaf(h, limits, core.Marks{})
		connect(1, before, l)
		*h = host{}
		for seq := range missed {
			kept = append(kept, record(1, 2+seq, registry.ModeHard))
		}
		after.Begin(1, nil, kept)
		after.Dropped(past)
		connect(2, after, l)
		if connect(3, after, l); h.raised != registry.ModeNone || uint64(h.position) != missed {
			t.Errorf("it missed %d records, has applied %d, and raised %s", missed, h.position, h.raised)
		}
	}
}

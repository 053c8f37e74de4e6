package core

import (
	"maps"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// compare returns the welcome for a leaf that has these marks and is to have this
// scope, and the records that it must be sent.
func (l *Log) compare(leaf Marks, scope uint64) (w Welcome, send set) {
	has := set{}
	for _, m := range leaf.List {
		has[m.EpochID] = m.Has
	}
	if leaf.Scope != scope {
		return l.startOver(leaf, has, scope), nil
	}
	send, gone := set{}, Marks{Scope: scope, Folded: l.folded, FoldedHard: l.foldedHard}
	unsent, mode := l.folded, l.foldedMode(leaf)
	for _, e := range l.oldestFirst() {
		lacks := e.Has.Minus(has[e.EpochID])
		lost := lacks.Minus(e.kept)
		if kept := lacks.Minus(lost); len(kept) > 0 {
			send[e.EpochID] = kept
		}
		if len(lost) > 0 {
			gone.List = append(gone.List, Mark{EpochID: e.EpochID, Has: lost, Hard: e.hardGone})
			unsent += protocol.Sum(e.EpochID, lost)
			mode = max(mode, modeFrom(lost[0].From, e.hardGone))
		}
	}
	// The leaf must have all that cannot be sent. It may have folded that, or it may
	// still list what this node has folded, as its oldest epochs.
	w.Ahead = l.notListed(leaf.List)
	if oldest, left, ok := l.prove(sumsOf(leaf.Folded, w.Ahead), unsent, send); ok {
		w.Ahead = w.Ahead[oldest:]
		return w, left
	}
	w.Raise, w.Adopt = mode, &gone
	return w, send
}

// sumsOf returns what a leaf's sum would be if it folded the first marks of a list, and for
// each result how many these are.
func sumsOf(folded uint64, list []Mark) map[uint64]int {
	sums := map[uint64]int{folded: 0}
	for i, m := range list {
		folded += protocol.Sum(m.EpochID, m.Has)
		sums[folded] = i + 1
	}
	return sums
}

// prove looks for the sum of the unsent records among a leaf's sums. The leaf may also have
// folded the oldest of the records to send, so prove returns the others.
func (l *Log) prove(sums map[uint64]int, unsent uint64, send set) (marks int, left set, ok bool) {
	marks, ok = sums[unsent]
	left = maps.Clone(send)
	for i := 0; !ok && len(left) > 0 && i < len(l.entries); i++ {
		if id := l.entries[i].ID; left.contains(id) {
			left.remove(id)
			unsent += protocol.Sum(id.EpochID, protocol.Ranges{{From: id.Seq, To: id.Seq}})
			marks, ok = sums[unsent]
		}
	}
	return marks, left, ok
}

// startOver welcomes a leaf whose marks are worth nothing, because it is new or has got
// its records under other rights.
func (l *Log) startOver(leaf Marks, has set, scope uint64) Welcome {
	all := l.Marks()
	all.Scope = scope
	w := Welcome{Raise: max(registry.ModeVerify, l.foldedMode(leaf)), Adopt: &all}
	for _, m := range all.List {
		if lacks := m.Has.Minus(has[m.EpochID]); len(lacks) > 0 {
			w.Raise = max(w.Raise, modeFrom(lacks[0].From, m.Hard))
		}
	}
	return w
}

// notListed returns the records of a leaf's marks that this node does not list.
func (l *Log) notListed(list []Mark) (rest []Mark) {
	for _, m := range list {
		if e := l.epochs[m.EpochID]; e != nil {
			m.Has = m.Has.Minus(e.Has)
		}
		if len(m.Has) > 0 {
			rest = append(rest, m)
		}
	}
	return rest
}

// foldedMode returns the mode that stands for this node's folded records, unless the
// leaf has the same.
func (l *Log) foldedMode(leaf Marks) registry.Mode {
	_, same := sumsOf(leaf.Folded, l.notListed(leaf.List))[l.folded]
	switch {
	case l.folded == 0 || same:
		return registry.ModeNone
	case l.foldedHard:
		return registry.ModeHard
	}
	return registry.ModeVerify
}

// modeFrom returns the mode that stands for the records of an epoch from a sequence on.
func modeFrom(seq, hard uint64) registry.Mode {
	if seq <= hard {
		return registry.ModeHard
	}
	return registry.ModeVerify
}

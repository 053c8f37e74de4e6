package core

import (
	"maps"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// compare returns the welcome for a leaf that has these marks and is to have this
// scope, and the records that it must be sent.
func (l *Log) compare(leaf Marks, scope uint64) (w Welcome, send set) {
	if leaf.Scope != scope {
		return l.startOver(leaf, scope), nil
	}
	has, unsent := setOf(leaf.List), l.folded
	send, gone := set{}, Marks{Scope: scope, Folded: l.folded, FoldedHard: l.foldedHard}
	for _, e := range l.oldestFirst() {
		lacks := e.Has.Minus(has[e.EpochID])
		lost := lacks.Minus(e.kept)
		if kept := lacks.Minus(lost); len(kept) > 0 {
			send[e.EpochID] = kept
		}
		if len(lost) > 0 {
			gone.List = append(gone.List, Mark{EpochID: e.EpochID, Has: lost, Hard: e.hardGone})
			unsent += protocol.Sum(e.EpochID, lost)
		}
	}
	// The leaf must have all that cannot be sent. It may have folded that, or it may
	// still list what this node has folded, as its oldest epochs.
	w.Ahead = l.notListed(leaf.List)
	if oldest, left, ok := l.prove(sumsOf(leaf.Folded, w.Ahead), unsent, send); ok {
		w.Ahead, send = w.Ahead[oldest:], left
	} else {
		mode, missed := l.inPlaceOf(gone.List, leaf)
		w.Raise, w.Adopt, w.Ledger = mode, &gone, l.ledger.forLeaf(missed, l.folded != leaf.Folded)
		for i, p := range w.Ledger { // a ledger that is ahead of the marks would seem to know folded records
			w.Ledger[i].Known = p.Known.Minus(send[p.EpochID])
		}
	}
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
func (l *Log) startOver(leaf Marks, scope uint64) Welcome {
	all := l.Marks()
	all.Scope = scope
	mode, missed := l.inPlaceOf(all.List, leaf)
	return Welcome{Raise: max(mode, registry.ModeVerify), Adopt: &all, Ledger: l.ledger.forLeaf(missed, true)}
}

// inPlaceOf returns those of the listed and the folded records that a leaf lacks. It also returns
// the mode that stands for them, together with what the ledger says of them.
func (l *Log) inPlaceOf(list []Mark, leaf Marks) (mode registry.Mode, missed set) {
	has, missed := setOf(leaf.List), set{}
	mode = l.foldedMode(leaf, missed)
	for _, m := range list {
		if m.Has = m.Has.Minus(has[m.EpochID]); len(m.Has) > 0 {
			mode = max(mode, l.modeOfUnknown(m))
			m.Has.Unite(missed[m.EpochID])
			missed[m.EpochID] = m.Has
		}
	}
	return mode, missed
}

// modeOfUnknown returns the mode that stands for those records of a mark that the ledger does not know.
func (l *Log) modeOfUnknown(m Mark) registry.Mode {
	if unknown := m.Has.Minus(l.ledger.known(m.EpochID)); len(unknown) > 0 && unknown[0].From <= m.Hard {
		return registry.ModeHard
	}
	return registry.ModeVerify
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

// foldedMode returns the mode that stands for the folded records that a leaf lacks, and adds those
// to missed that the ledger knows. It guesses that the leaf lacks the newest ones, and the sums prove
// a right guess. Without one, the leaf may lack any.
func (l *Log) foldedMode(leaf Marks, missed set) registry.Mode {
	sums := sumsOf(leaf.Folded, l.notListed(leaf.List))
	if _, same := sums[l.folded]; same || l.folded == 0 {
		return registry.ModeNone
	}
	has, rest, unknown := setOf(leaf.List), l.folded, l.folded
	for _, p := range slices.Backward(l.ledger.oldestFirst()) {
		folded := p.known
		if e := l.epochs[p.id]; e != nil { // the ledger may be ahead of the marks
			folded = folded.Minus(e.Has).Minus(above(folded, e.Has.Max()))
		}
		if lacks := folded.Minus(has[p.id]); len(lacks) > 0 {
			missed[p.id], rest = lacks, rest-protocol.Sum(p.id, lacks)
		}
		unknown -= protocol.Sum(p.id, folded)
		if _, proven := sums[rest]; proven || unknown == 0 {
			return registry.ModeVerify
		}
	}
	if l.foldedHard {
		return registry.ModeHard
	}
	clear(missed)
	return registry.ModeVerify
}

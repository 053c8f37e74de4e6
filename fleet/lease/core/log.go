package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// Limits bound a [Log].
type Limits struct {
	Bytes  int           // of the records that it keeps, see [Cost]
	Keep   time.Duration // how long it keeps a record
	Epochs int           // older ones are folded, see [Marks]
	Ledger int           // bytes of its [Ledger]; 0: it keeps none
}

// Cost returns about how much memory a kept record takes.
func Cost(raw []byte) int { return len(raw) + 96 }

// A Log has the marks of a node, and the newest records in the order in which the
// node has applied them.
type Log struct {
	limits     Limits
	scope      uint64
	folded     uint64
	foldedHard bool
	epochs     map[registry.EpochID]*epoch
	changes    uint64 // rises with each change of the marks

	ledger ledger

	entries []entry
	first   uint64 // the index of entries[0]; indexes are never used again
	bytes   int
}

type epoch struct {
	Mark
	kept     protocol.Ranges // the part of Has that is in entries
	hardGone uint64          // as Hard, for the rest
	changed  uint64
}

type entry struct {
	protocol.Record
	at       time.Duration
	position registry.Position // on a leaf: no later than where it was applied
}

// NewLog returns a log that has these marks, and keeps no records yet.
func NewLog(limits Limits, marks Marks) *Log {
	l := &Log{limits: limits, ledger: ledger{pages: map[registry.EpochID]*page{}}}
	l.reset(marks)
	return l
}

func (l *Log) reset(m Marks) {
	if l.scope != 0 && l.scope != m.Scope {
		l.ledger = ledger{pages: map[registry.EpochID]*page{}, changes: l.ledger.changes}
	}
	l.ledger.changes++ // it is kept with its scope
	l.scope, l.folded, l.foldedHard = m.Scope, m.Folded, m.FoldedHard
	l.epochs, l.entries, l.first, l.bytes = map[registry.EpochID]*epoch{}, nil, l.end(), 0
	l.changes++
	l.adopt(m.List)
}

// end returns the index that the next record gets.
func (l *Log) end() uint64 { return l.first + uint64(len(l.entries)) }

func (l *Log) change(id registry.EpochID) *epoch {
	e := l.epochs[id]
	if e == nil {
		e = &epoch{Mark: Mark{EpochID: id}}
		l.epochs[id] = e
	}
	l.changes++
	e.changed = l.changes
	return e
}

// adopt adds records to the marks that the node does not have as such.
func (l *Log) adopt(list []Mark) {
	for _, m := range list {
		if len(m.Has) > 0 {
			e := l.change(m.EpochID)
			e.Has.Unite(m.Has)
			e.Hard, e.hardGone = max(e.Hard, m.Hard), max(e.hardGone, m.Hard)
			l.Learn(Page{EpochID: m.EpochID, Known: above(m.Has, m.Hard)})
		}
	}
}

// add notes a record that the node has applied, unless the marks have it.
func (l *Log) add(now time.Duration, r protocol.Record, position registry.Position) {
	if e := l.epochs[r.ID.EpochID]; e != nil && e.Has.Contains(r.ID.Seq) {
		return
	}
	e := l.change(r.ID.EpochID)
	e.Has.Add(r.ID.Seq, r.ID.Seq)
	e.kept.Add(r.ID.Seq, r.ID.Seq)
	if registry.ModeOf(r.Raw) == registry.ModeHard {
		e.Hard = max(e.Hard, r.ID.Seq)
	}
	l.Learn(PageOf(r))
	l.entries = append(l.entries, entry{r, now, position})
	l.bytes += Cost(r.Raw)
}

// trim drops the records that are beyond the limits.
func (l *Log) trim(now time.Duration) {
	for len(l.entries) > 0 && (l.bytes > l.limits.Bytes || now-l.entries[0].at > l.limits.Keep) {
		r := l.entries[0].Record
		l.entries[0] = entry{}
		l.entries, l.first, l.bytes = l.entries[1:], l.first+1, l.bytes-Cost(r.Raw)
		if e := l.epochs[r.ID.EpochID]; e != nil && e.kept.Contains(r.ID.Seq) {
			e.kept = without(e.kept, r.ID.Seq)
			if registry.ModeOf(r.Raw) == registry.ModeHard {
				e.hardGone = max(e.hardGone, r.ID.Seq)
			}
		}
	}
	if len(l.entries) == 0 {
		l.entries = nil
	}
}

// fold folds the oldest epochs while there are too many.
func (l *Log) fold() {
	over := len(l.epochs) - l.limits.Epochs
	if over <= 0 {
		return
	}
	for _, e := range l.oldestFirst()[:over] {
		delete(l.epochs, e.EpochID)
		l.foldUnlisted(e.Mark)
	}
	l.changes++
}

func (l *Log) foldUnlisted(m Mark) {
	if e := l.epochs[m.EpochID]; e != nil {
		m.Has = m.Has.Minus(e.Has)
	}
	l.folded += protocol.Sum(m.EpochID, m.Has)
	l.foldedHard = l.foldedHard || len(m.Has) > 0 && m.Hard > 0
}

// refold makes the sum stand for all of a member's past that is not listed. So members
// add up to the same total, whether they have seen the folded records or only the folds.
func (l *Log) refold(past protocol.Past) {
	l.folded, l.foldedHard = past.Sum, past.Sum != 0
	for _, a := range past.Folded {
		if e := l.epochs[a.EpochID]; e != nil && len(e.kept) == 0 && e.Has.Max() <= a.Upto {
			delete(l.epochs, a.EpochID)
		}
		l.foldUnlisted(Mark{a.EpochID, protocol.Ranges{{From: 1, To: a.Upto}}, a.Hard})
	}
	for _, m := range past.Marks {
		l.foldUnlisted(Mark{m.EpochID, m.Logged, m.Newest})
	}
	l.changes++
}

// total returns the sum of all records in the marks.
func (l *Log) total() uint64 {
	total := l.folded
	for id, e := range l.epochs {
		total += protocol.Sum(id, e.Has)
	}
	return total
}

// forget takes records out of the marks.
func (l *Log) forget(records set) {
	for id, gone := range records {
		if e := l.epochs[id]; e != nil {
			if e.Has, e.kept = e.Has.Minus(gone), e.kept.Minus(gone); len(e.Has) == 0 {
				delete(l.epochs, id)
			}
		}
	}
	l.changes++
}

// find returns the index of the oldest of some records. ok is false if the log does
// not keep them all.
func (l *Log) find(records set) (index uint64, ok bool) {
	left, i := maps.Clone(records), len(l.entries)
	for ; len(left) > 0 && i > 0; i-- {
		left.remove(l.entries[i-1].ID)
	}
	return l.first + uint64(i), len(left) == 0
}

func (l *Log) oldestFirst() []*epoch {
	return slices.SortedFunc(maps.Values(l.epochs), func(a, b *epoch) int { return cmp.Compare(a.changed, b.changed) })
}

// Marks returns a copy of the marks.
func (l *Log) Marks() Marks {
	m := Marks{Scope: l.scope, Folded: l.folded, FoldedHard: l.foldedHard}
	for _, e := range l.oldestFirst() {
		m.List = append(m.List, Mark{EpochID: e.EpochID, Has: e.Has.Clone(), Hard: e.Hard})
	}
	return m
}

// Has reports whether the marks list a record.
func (l *Log) Has(id protocol.RecordID) bool {
	e := l.epochs[id.EpochID]
	return e != nil && e.Has.Contains(id.Seq)
}

// Scope returns that of the marks.
func (l *Log) Scope() uint64 { return l.scope }

// Changes returns a number that rises whenever the marks change.
func (l *Log) Changes() uint64 { return l.changes }

// Bytes returns the cost of the records that the log keeps.
func (l *Log) Bytes() int { return l.bytes }

// KeepsFrom returns the lowest sequence of an epoch whose record the log keeps.
func (l *Log) KeepsFrom(id registry.EpochID) (seq uint64, ok bool) {
	if e := l.epochs[id]; e != nil && len(e.kept) > 0 {
		return e.kept[0].From, true
	}
	return 0, false
}

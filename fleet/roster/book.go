package roster

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// Kept is how long a book remembers a leaf that is not connected.
	Kept = 14 * 24 * time.Hour
	// MostLost is how many lost leaves a member remembers, not counting those behind them.
	MostLost = 500

	mostEnded   = 4096
	mostEntries = 1 << 16
)

// A Book has the leaves below one parent. Its zero value is empty, and it is safe for concurrent use.
type Book struct {
	mu      sync.Mutex // protects the fields below
	lines   map[string]*line
	changes uint64
}

// A line is an entry with what concerns only this book.
type line struct {
	Entry
	via     any       // the connection that has told of it
	change  uint64    // the book's count at its last change
	missed  time.Time // when its grace began
	told    bool      // it was passed up since that change
	awaited bool      // it is shown as missing
}

func (b *Book) setLocked(l *line, state State) {
	b.changes++
	l.State, l.change, l.missed, l.told, l.awaited = state, b.changes, time.Now(), false, false
	if state != Connected {
		l.via = nil
	}
}

// Note takes what a connection says of a leaf: of its own, or of one below that.
// It reports whether that leaf had a row among the lost.
func (b *Book) Note(via any, e Entry) (wasLost bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	known := b.lines[e.ID]
	if known != nil && known.outdates(&e) {
		return false
	}
	b.putLocked(via, e)
	return known != nil && isShown(known)
}

// Adopt takes the entries of another member, unless this book knows better.
func (b *Book) Adopt(entries []Entry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range entries {
		if known := b.lines[e.ID]; known == nil || e.supersedes(&known.Entry) {
			b.putLocked(nil, e)
		}
	}
}

func (b *Book) putLocked(via any, e Entry) {
	if b.lines[e.ID] == nil && len(b.lines) >= mostEntries {
		return
	}
	if b.lines == nil {
		b.lines = map[string]*line{}
	}
	l := &line{Entry: e, via: via}
	b.lines[e.ID] = l
	b.setLocked(l, e.State)
}

func (l *line) outdates(e *Entry) bool {
	if l.hasStopped() || e.hasStopped() {
		return l.hasStopped()
	}
	if l.Turn != e.Turn {
		return l.Turn > e.Turn
	}
	return l.State == Ended && e.State != Connected
}

// Depart notes the end of the connection of the leaf id, and so of all that were behind it.
// seen is when its last byte came.
func (b *Book) Depart(via any, id string, isParent bool, how Ending, seen time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	state := Gone
	if how == Stopped {
		state = Ended
	}
	if isParent {
		for _, l := range b.lines {
			if l.via == via && l.ID != id {
				l.Ending, l.Seen, state = Above, seen, Gone
				b.setLocked(l, Gone)
			}
		}
	}
	if l := b.lines[id]; l != nil && (l.via == via || how == Stopped) {
		l.Ending, l.Seen = how, seen
		b.setLocked(l, state)
		l.awaited = how != Stopped // a leaf that moves has its next parent by now, and keeps its ID
	}
}

// Knows reports whether one of these processes is in the book.
func (b *Book) Knows(ids ...string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(ids, func(id string) bool { return b.lines[id] != nil })
}

// Changes returns the first entries that have changed after a cursor, and the next cursor. A leaf
// that has gone is passed up only once, because a member may have found it elsewhere since.
func (b *Book) Changes(after uint64, most int) (entries []Entry, next uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	changed, next := b.changedLocked(after, most, func(l *line) bool { return !l.told || !l.absent() })
	for _, l := range changed {
		entries, l.told = append(entries, l.Entry), true
	}
	return entries, next
}

// Since is like Changes, for a member that keeps a copy of this book.
func (b *Book) Since(after uint64) (entries []Entry, next uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	changed, next := b.changedLocked(after, MostFacts, func(*line) bool { return true })
	for _, l := range changed {
		entries = append(entries, l.Entry)
	}
	return entries, next
}

func (b *Book) changedLocked(after uint64, most int, wanted func(*line) bool) (changed []*line, next uint64) {
	if after == b.changes {
		return nil, after
	}
	changed = b.selectLocked(func(l *line) bool { return l.change > after && wanted(l) })
	slices.SortFunc(changed, func(x, y *line) int { return cmp.Compare(x.change, y.change) })
	if next = b.changes; len(changed) > most {
		changed, next = changed[:most], changed[most-1].change
	}
	return changed, next
}

func (b *Book) selectLocked(wanted func(*line) bool) (lines []*line) {
	for _, l := range b.lines {
		if wanted(l) {
			lines = append(lines, l)
		}
	}
	return lines
}

// Version is another number after each change.
func (b *Book) Version() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.changes
}

// Saved returns the entries as another process must see them, which has none of the connections.
// seen is when these were last known to be there.
func (b *Book) Saved(seen time.Time) []Entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	entries := make([]Entry, 0, len(b.lines))
	for _, l := range b.lines {
		e := l.Entry
		if e.State == Connected {
			e.State, e.Ending, e.Seen = Gone, Above, seen
		}
		if e.State != Ceded {
			entries = append(entries, e)
		}
	}
	return entries
}

// Trim forgets the leaves that were seen longest ago, if that is too long or there are too many.
func (b *Book) Trim() {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.lines, func(_ string, l *line) bool { return l.State != Connected && time.Since(l.Seen) > Kept })
	over := b.selectLocked(func(l *line) bool { return l.State == Ended || l.told && l.absent() })
	ceded := b.selectLocked(func(l *line) bool { return l.State == Ceded })
	for _, l := range slices.Concat(beyond(mostEnded, over), beyond(mostEnded, ceded)) {
		delete(b.lines, l.ID)
	}
	for _, l := range beyond(MostLost, b.selectLocked(isShown)) {
		b.dismissLocked(l)
	}
}

// beyond returns the lines that are not among the latest.
func beyond(most int, lines []*line) []*line {
	if len(lines) <= most {
		return nil
	}
	slices.SortFunc(lines, func(x, y *line) int { return y.Seen.Compare(x.Seen) })
	return lines[most:]
}

package freeze

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/selection"
	"github.com/edgecache/edgecache/registry"
)

// A book is the state of one node with its snapshots. It has indexes and running sums, so that a change costs only the
// freezes and records that it concerns. It notes in pending what the cache, the store and the logs have yet to hear.
type book struct {
	cache bookCache

	freezes map[uint64]*heldFreeze
	scopes  selection.Records[heldFreeze]
	records selection.Records[heldRecord] // of all freezes, also those that others lie over
	ends    selection.Selectors[end]
	recent  recentPurges

	commands    map[uint64]bool // of the ends
	version     version
	size, cost  int   // the sums of the freezes
	firstUntil  int64 // no freeze expires before this time in Unix ms
	firstUnkept int64 // the same for the ends

	journal journal
	pending pending
}

// A bookCache is what a book needs of the cache.
type bookCache interface {
	Covers(s registry.Selector, rec *registry.Record) bool
	Peek(key registry.Key) *registry.Record
}

// A heldFreeze is a freeze that is in force. Its Freeze never changes.
type heldFreeze struct {
	registry.Freeze
	snapshot *snapshot
	records  []heldRecord

	services, healthy int // of the records that are not taken out
	size              int // the memory that it needs here, where it shares records with the cache
	cost              int // what its records need on a node that shares none
}

// A heldRecord is a record of a snapshot.
type heldRecord struct {
	*registry.Entry
	of    *heldFreeze
	isOut bool // an end has taken it out
}

// pending are the changes of a book since the keeper has last published them.
type pending struct {
	names    map[string]map[string]bool // by registry, those that may be frozen otherwise now
	events   []event
	thawed   []registry.Selector // those that have taken records out
	unstored map[item]bool       // these stay until the store has taken them
}

// An event is the start or the end of a freeze.
type event struct {
	registry.Freeze
	hasBegun bool
}

// An item names a freeze or, without an id, an end.
type item struct {
	freeze uint64
	end    registry.Selector
}

func newBook() *book {
	return &book{
		freezes: map[uint64]*heldFreeze{},
		scopes:  selection.NewRecords(func(a, b *heldFreeze) int { return cmp.Compare(a.ID, b.ID) }),
		records: selection.NewRecords(func(a, b *heldRecord) int {
			return cmp.Or(upperFirst(a.of.Freeze, b.of.Freeze), strings.Compare(a.Name, b.Name))
		}),
		commands:    map[uint64]bool{},
		firstUntil:  math.MaxInt64,
		firstUnkept: math.MaxInt64,
		journal:     newJournal(),
		pending:     pending{names: map[string]map[string]bool{}, unstored: map[item]bool{}},
	}
}

// merge adds a state. The result is the same in any order, and for any repetition. snapshots has those of the freezes
// that the book lacks, as far as it needs them.
func (b *book) merge(theirs state, snapshots map[uint64]*snapshot, now time.Time) {
	for of, e := range theirs.ends {
		if e.Keep > now.UnixMilli() {
			b.addEnd(of, e)
		}
	}
	for _, f := range slices.Backward(theirs.inOrder()) {
		if s := snapshots[f.ID]; s != nil && b.lacks(&f, merging, now) {
			b.begin(&f, s)
		}
	}
}

// replace is merge that first forgets the commands which a state lacks. What hard invalidations have taken out stays out.
func (b *book) replace(theirs state, snapshots map[uint64]*snapshot, now time.Time) {
	for id, h := range b.freezes {
		if _, goesOn := theirs.freezes[id]; !goesOn {
			b.drop(h)
		}
	}
	for of, own := range maps.Collect(b.ends.All()) {
		b.setEnd(of, theirs.ends[of].with(own.ofPurges()))
	}
	b.merge(theirs, snapshots, now)
	b.recount()
	b.journal = newJournal() // it cannot tell what has gone
}

// An adoption is a way to take over the state of another node.
type adoption int

const (
	merging adoption = iota
	replacing
)

// lacks reports whether the book would begin a freeze of another node.
func (b *book) lacks(f *registry.Freeze, how adoption, now time.Time) bool {
	if b.freezes[f.ID] != nil || !f.Until.After(now) {
		return false
	}
	for of, e := range b.ends.Candidates(labelOf(f)) {
		if how == replacing {
			e = e.ofPurges()
		}
		if e.endsFreeze(of, f) {
			return false
		}
	}
	return true
}

// begin adds a freeze, without the records that ends or recent purges cover.
func (b *book) begin(f *registry.Freeze, s *snapshot) {
	h := b.putFreeze(f, s)
	b.pending.events = append(b.pending.events, event{*f, true})
	missed := map[registry.Selector]end{}
	for i := range h.records {
		r := &h.records[i]
		b.review(r)
		for of, e := range b.endsOf(r, &b.recent.ends) {
			missed[of] = end{Purged: e.Purged, Keep: f.Until.UnixMilli()}
		}
	}
	for of, e := range missed { // other nodes must learn of these too
		b.addEnd(of, e)
	}
}

// putFreeze adds a freeze with all its records, and does not look at the ends.
func (b *book) putFreeze(f *registry.Freeze, s *snapshot) *heldFreeze {
	h := &heldFreeze{Freeze: *f, snapshot: s, records: make([]heldRecord, len(s.entries)), services: len(s.entries), cost: costOf(s.entries...)}
	for i, e := range s.entries {
		h.records[i] = heldRecord{Entry: e, of: h}
		h.healthy += e.Record.Healthy()
		b.records.Add(&h.records[i], e.Name, e.Record.Tags)
		b.touch(e.Registry)[e.Name] = true
	}
	name, tags := labelOf(f)
	b.scopes.Add(h, name, tags)
	b.freezes[f.ID] = h
	b.cost += len(s.packed) + h.cost
	b.measure(h)
	b.firstUntil = min(b.firstUntil, f.Until.UnixMilli())
	b.version.Digest += digestOfFreeze(f.ID)
	b.changed(item{freeze: f.ID})
	return h
}

// bytesOfName is about what the cache and the book need for a frozen name, apart from its record.
const bytesOfName = 500

// measure sets the size of a freeze by the records that it shares with the cache now.
func (b *book) measure(h *heldFreeze) {
	size := len(h.snapshot.packed)
	for _, e := range h.snapshot.entries {
		size += bytesOfName
		if b.cache.Peek(e.Key) != e.Record {
			size += e.Record.Size()
		}
	}
	b.size += size - h.size
	h.size = size
}

// drop ends a freeze.
func (b *book) drop(h *heldFreeze) {
	for i := range h.records {
		r := &h.records[i]
		b.records.Delete(r, r.Name, r.Record.Tags)
		b.touch(r.Registry)[r.Name] = true
	}
	name, tags := labelOf(&h.Freeze)
	b.scopes.Delete(h, name, tags)
	delete(b.freezes, h.ID)
	b.cost -= len(h.snapshot.packed) + h.cost
	b.size -= h.size
	b.version.Digest -= digestOfFreeze(h.ID)
	b.changed(item{freeze: h.ID})
	b.pending.events = append(b.pending.events, event{h.Freeze, false})
}

// expire removes the freezes that are over, and the ends that nothing needs.
func (b *book) expire(now time.Time) {
	if b.firstUntil <= now.UnixMilli() {
		b.firstUntil = math.MaxInt64
		for _, h := range b.freezes {
			if h.Until.After(now) {
				b.firstUntil = min(b.firstUntil, h.Until.UnixMilli())
			} else {
				b.drop(h)
			}
		}
	}
	if b.firstUnkept <= now.UnixMilli() {
		for of, e := range maps.Collect(b.ends.All()) {
			if e.Keep <= now.UnixMilli() {
				b.putEnd(of, end{})
			}
		}
		b.recount()
	}
}

// reviewAll applies all ends anew, as is needed after a start, and when selectors may cover other records than before.
func (b *book) reviewAll() {
	for of, e := range maps.Collect(b.ends.All()) {
		b.dropEnded(of, e)
	}
	for _, h := range b.freezes {
		b.measure(h)
		for i := range h.records {
			b.review(&h.records[i])
		}
	}
}

// touch returns the pending names of a registry.
func (b *book) touch(registryName string) map[string]bool {
	if b.pending.names[registryName] == nil {
		b.pending.names[registryName] = map[string]bool{}
	}
	return b.pending.names[registryName]
}

func (b *book) changed(i item) {
	b.pending.unstored[i] = true
	b.journal.add(i)
}

// covered returns the records of all freezes that a selector covers. Those of one name are in order, the uppermost first.
func (b *book) covered(s registry.Selector) []*heldRecord {
	return slices.DeleteFunc(b.records.Candidates(s), func(r *heldRecord) bool { return !b.cache.Covers(s, r.Record) })
}

// appendFrozen appends the records of a registry that a selector may cover and that are not taken out, in the same order.
func (b *book) appendFrozen(entries []*registry.Entry, registryName string, s registry.Selector) []*registry.Entry {
	for _, r := range b.records.Candidates(s) {
		if r.Registry == registryName && !r.isOut {
			entries = append(entries, r.Entry)
		}
	}
	return entries
}

// inOrder returns the freezes, the uppermost first.
func (b *book) inOrder() []*heldFreeze {
	return slices.SortedFunc(maps.Values(b.freezes), func(x, y *heldFreeze) int { return upperFirst(x.Freeze, y.Freeze) })
}

package freeze

import (
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A leaf with rules gets a summary in place of the state, since scopes and selectors may have names that it must not
// learn. A summary has the freezes with records that the leaf may read, and ends for just these records. In place of all
// other ends, it has one with the last command and the selector summaryEnd, which covers nothing.
var summaryEnd = registry.Selector{}

// summaryFor returns the summary for a leaf with some rules. It applies these without the lock, for which invalidations wait.
func (k *Keeper) summaryFor(reads *registry.Reads) state {
	k.mu.Lock()
	newest := k.book.version.Newest
	freezes := k.book.inOrder()
	snapshots := map[uint64]*snapshot{}
	ends := map[*registry.Entry][]selectedEnd{}
	for _, h := range freezes {
		snapshots[h.ID] = h.snapshot
		for i := range h.records {
			if r := &h.records[i]; r.isOut {
				ends[r.Entry] = k.book.shownEnds(r)
			}
		}
	}
	k.mu.Unlock()

	shown := newState()
	shown.addEnd(summaryEnd, end{Command: newest, Keep: timeOf(newest).Add(commandKept).UnixMilli()})
	for _, h := range freezes {
		entries := k.readable(snapshots[h.ID], reads)
		if len(entries) == 0 {
			continue
		}
		for _, entry := range entries {
			for _, e := range ends[entry] {
				shown.addEnd(e.Of, e.end)
			}
		}
		f := registry.Freeze{ID: h.ID, FreezeScope: registry.FreezeScope{Registry: h.Registry}, At: h.At, Oldest: h.Oldest, Until: h.Until, Services: len(entries)}
		if isAutomatic(h.By) {
			f.By = automaticBy + "a member"
		}
		shown.freezes[f.ID] = f
	}
	return shown
}

// shownEnds returns the ends that take a record out, under selectors that tell no more than the record does.
func (b *book) shownEnds(r *heldRecord) (list []selectedEnd) {
	for of, e := range b.endsOf(r, &b.ends) {
		shown := registry.Selector{Key: r.Key}
		if of.Tag != "" { // the name may lack that tag in another freeze
			shown = registry.Selector{Key: registry.Key{Registry: r.Registry}, Tag: of.Tag}
		}
		list = append(list, selectedEnd{shown, e})
	}
	return list
}

// readable returns the records of a snapshot that a leaf with some rules may have.
func (k *Keeper) readable(s *snapshot, reads *registry.Reads) []*registry.Entry {
	return slices.DeleteFunc(slices.Clone(s.entries), func(e *registry.Entry) bool { return !k.cache.Hands(e.Key, reads) })
}

func (s state) isSummary() bool {
	_, ok := s.ends[summaryEnd]
	return ok
}

// mayHaveEnded reports whether the book lacks a freeze although a later summary is part of it.
func (b *book) mayHaveEnded(id uint64) bool {
	return b.freezes[id] == nil && id <= b.endOf(summaryEnd).Command
}

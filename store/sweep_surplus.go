package store

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// EvictInTurn makes each eviction take several groups of entries next after those that are overdue, such as the
// entries that another node keeps too. A group reports whether it has an entry, which is then about to be deleted.
// An eviction calls groups only if the overdue entries were not enough.
func (s *Store) EvictInTurn(groups func() []func(registry.Key) bool) { s.surplus.Store(&groups) }

// MaxBytes returns that option.
func (s *Store) MaxBytes() uint64 { return s.room.max }

// Free returns how many bytes of entries, or else of files, can be added before anything is evicted.
func (s *Store) Free() (entries, files int64) {
	h := s.room
	beside := int64(h.besideNow())
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.reason != "" {
		return 0, 0
	}
	unusedOf := func(part uint64) int64 { return int64(part) - int64(evictUntil*slackOf(part)) - int64(h.used) }
	entries, files = unusedOf(h.max), unusedOf(h.max)
	if unusedOf(h.max/2) > 0 { // the entries fit into the half of which they are sure, so no file displaces one
		files = h.shareLocked()
		entries = min(files, max(entries, beside+unusedOf(h.max/2)))
	}
	if h.usage.TotalBytes > 0 {
		entries, files = min(entries, h.spareLocked()), min(files, h.spareLocked())
	}
	return max(entries-beside, 0), max(files-beside, 0)
}

// evictBytes deletes entries of so many bytes, and returns the walk that has done so.
func (s *Store) evictBytes(d *directory, bytes uint64, scarce bool) (*walk, error) {
	w := newEviction(bytes)
	if groups := s.surplus.Load(); groups != nil {
		if err := s.evictUntil(d, w, s.Now(), scarce); err != nil || w.gone >= bytes {
			return w, err
		}
		for _, w.only = range (*groups)() {
			if err := s.evictUntil(d, w, endOfIndex, scarce); err != nil {
				return nil, err
			}
		}
		w.only = nil
		clear(w.spared)
	}
	return w, s.evictUntil(d, w, endOfIndex, scarce)
}

// evictUntil goes on with an eviction, among the entries that are due up to a time.
func (s *Store) evictUntil(d *directory, w *walk, until int64, scarce bool) error {
	for w.from, w.until = expiryBound(0), until; w.from != nil && w.gone < w.evicts; {
		rest := time.Duration(evictRest)
		if s.room.full() != "" {
			rest = evictUrgent
		}
		err := s.advance(d, w, rest)
		if scarce && w.gone > 0 {
			s.room.noteShortage()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

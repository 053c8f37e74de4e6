package store

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Surplus tells which entries another node keeps too.
type Surplus = interface {
	HasSurplus() bool
	// GiveUp reports whether an entry is one of these. It is then about to be deleted.
	GiveUp(registry.Key) bool
}

// EvictFirst makes each eviction begin with the surplus, in the usual order.
func (s *Store) EvictFirst(surplus Surplus) { s.surplus.Store(&surplus) }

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
	if surplus := s.surplus.Load(); surplus != nil && (*surplus).HasSurplus() {
		w.only = (*surplus).GiveUp
	}
	for w.from != nil && w.gone < bytes {
		rest := time.Duration(evictRest)
		if s.room.full() != "" {
			rest = evictUrgent
		}
		err := s.advance(d, w, rest)
		if scarce && w.gone > 0 {
			s.room.noteShortage()
		}
		if err != nil {
			return nil, err
		}
		if w.from == nil && w.only != nil {
			w.from, w.only = expiryBound(0), nil
		}
	}
	return w, nil
}

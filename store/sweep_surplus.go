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

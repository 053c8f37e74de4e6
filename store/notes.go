package store

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// Notes are texts that other parts keep as durably as invalidations: a full disk still takes them,
// nothing evicts them, and a fresh directory gets them. They lie among the identities of
// registries, so their names must begin with a slash.

// Notes returns the notes whose names begin with a prefix.
func (s *Store) Notes(prefix string) map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	notes := maps.Clone(s.identities)
	maps.DeleteFunc(notes, func(name, _ string) bool { return !strings.HasPrefix(name, prefix) })
	return notes
}

// SetNotes changes notes in one batch, and deletes those whose text is empty. The caller must not
// change the map afterwards. SetNotes does not wait for the disk: the notes are durable once a later
// invalidation is, or [Store.Sync] has succeeded. If they are too large for the disk, it changes none.
func (s *Store) SetNotes(notes map[string]string) error {
	if len(notes) == 0 {
		return nil
	}
	size := 0
	for name, text := range notes {
		size += len(name) + len(text)
	}
	if most := s.room.forNotes(); uint64(size) > most {
		return fmt.Errorf("%w: it needs %s, and the disk has space for %s", registry.ErrNotDurable, registry.Size(size), registry.Size(most))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, text := range notes {
		if s.identities[name] = text; text == "" {
			delete(s.identities, name)
		}
	}
	// If no directory is in use, the next one gets the notes from memory.
	_, _ = s.enqueueLocked(&op{size: size, add: func(r *round) error {
		for name, text := range notes {
			if text == "" {
				r.delete(appendIdentityKey(nil, name))
			} else {
				r.setIdentity(name, text)
			}
		}
		return nil
	}}, 0)
	return nil
}

// Sync returns once all earlier changes are durable. Its errors are those of [Store.Append].
func (s *Store) Sync(ctx context.Context) error {
	o := &op{sync: true, add: func(*round) error { return nil }}
	s.mu.Lock()
	d, err := s.enqueueLocked(o, 0)
	s.mu.Unlock()
	if err != nil {
		return fmt.Errorf("%w: %w", registry.ErrNotDurable, err)
	}
	return s.waitDurable(ctx, d, o)
}

// smallNotes is the size up to which notes need no more room than an invalidation may.
const smallNotes = 64 << 10

// forNotes returns how many bytes of notes may be written at once. They are written to the WAL and
// to a table, and must leave half of the reserve to invalidations.
func (h *headroom) forNotes() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	free := h.usage.AvailBytes
	if h.ballast {
		free += h.ballastSizeLocked()
	}
	if h.usage.TotalBytes == 0 {
		free = h.max
	}
	return max(min(free, h.max)/4, smallNotes)
}

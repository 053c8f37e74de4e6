package store

import "math"

// The files of large bodies lie beside the directory of entries, and max_bytes covers both. Each
// side may use what the other leaves, and is sure of half. On a disk that runs full, the files give
// way first, because one of them frees as much as thousands of entries.

// ShareWith makes the store count other files against its limits. used returns their bytes.
func (s *Store) ShareWith(used func() int64) {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	s.room.sharer = used
}

// Room returns how many bytes the files of [Store.ShareWith] may have in all, if one is to be added.
func (s *Store) Room() int64 {
	h := s.room
	h.mu.Lock()
	defer h.mu.Unlock()
	room := h.shareLocked()
	if h.usage.TotalBytes > 0 {
		room = min(room, h.spareLocked())
	}
	return max(room, 0)
}

// Spare returns how many more bytes other files on the store's disk may take without causing an eviction. It may be negative.
func (s *Store) Spare() int64 {
	h := s.room
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.usage.TotalBytes == 0 {
		return math.MaxInt64 / 2 // the file system does not tell
	}
	return h.spareLocked() - int64(h.beside)
}

// Keep returns how many bytes those files may have if none is added. On a disk that others
// have filled, that is more than [Store.Room].
func (s *Store) Keep() int64 {
	h := s.room
	if h.short() {
		h.check(s.Directory()) // files may have been found or deleted since the last check
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if lacks := h.deficitLocked(0); lacks > 0 {
		return min(h.shareLocked(), int64(h.beside-min(lacks, h.beside)))
	}
	return h.shareLocked()
}

// shareLocked returns the files' part of max_bytes.
func (h *headroom) shareLocked() int64 {
	forEntries := h.used + uint64(slackOf(h.max))
	return int64(h.max - min(forEntries, h.max/2))
}

func (h *headroom) besideNow() uint64 {
	h.mu.Lock()
	used := h.sharer
	h.mu.Unlock()
	if used == nil {
		return 0
	}
	return uint64(max(used(), 0))
}

func (h *headroom) usedBytes() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.used
}

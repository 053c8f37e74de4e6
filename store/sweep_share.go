package store

// The files of large bodies lie beside the directory of entries, and max_bytes covers both. Each
// side may use what the other leaves, and is sure of half. On a disk that runs full, the files give
// way first, because one of them frees as much as thousands of entries.

// ShareWith makes the store count other files against its limits. used returns their bytes.
func (s *Store) ShareWith(used func() int64) {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	s.room.sharer = used
}

// Room returns how many bytes the files of [Store.ShareWith] may have in all.
func (s *Store) Room() int64 {
	h := s.room
	h.mu.Lock()
	defer h.mu.Unlock()
	forEntries := h.used + uint64(slackOf(h.max))
	room := int64(h.max - min(forEntries, h.max/2))
	if h.usage.TotalBytes > 0 {
		room = min(room, h.spareLocked())
	}
	return max(room, 0)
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

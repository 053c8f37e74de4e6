package store

import (
	"fmt"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// settleFor is how long there must be room before a shortage is over. Otherwise each
// swing of the free space would have all entries written and evicted once more.
const settleFor = 10 * time.Second

// A shortage lasts from the first eviction for free space until the evicted entries have
// room again. An eviction for max_bytes begins none: those entries would never fit.
type shortage struct {
	most    uint64    // the most bytes that the directory had at an eviction
	tightAt time.Time // when there last was no room
}

// Regained returns a channel that gets a value when there is room again for entries that
// were evicted for lack of free space. Its one receiver should put them again, because
// a confirmation does not bring an entry back.
func (s *Store) Regained() <-chan struct{} { return s.room.regained }

// noteShortage is called when entries were evicted for free space.
func (h *headroom) noteShortage() {
	h.mu.Lock()
	news := h.shortage == nil
	if news {
		h.shortage = &shortage{}
	}
	h.shortage.most, h.shortage.tightAt = max(h.shortage.most, h.used), time.Now()
	free, least := h.usage.AvailBytes, h.leastLocked()
	h.mu.Unlock()
	if news {
		h.log.Warn("store: the disk is nearly full, so entries are evicted, and a restart would lose them; free space, or lower store.min_free",
			"dir", h.dir, "free", registry.Size(free).String(), "min_free", registry.Size(least).String())
	}
}

// endShortage ends a shortage once there has been room for settleFor.
func (h *headroom) endShortage() {
	h.mu.Lock()
	s := h.shortage
	if s != nil && (h.reason != "" || h.shortfallLocked() > 0) {
		s.tightAt = time.Now()
	}
	over := s != nil && time.Since(s.tightAt) >= settleFor
	if over {
		h.shortage = nil
	}
	h.mu.Unlock()
	if !over {
		return
	}
	h.log.Info("store: there is room again for the entries that were evicted")
	select {
	case h.regained <- struct{}{}:
	default: // the receiver has yet to hear of the last time
	}
}

// shortfallLocked returns how many more bytes must be free for a shortage to end. The
// directory must be able to grow to its earlier size, or at least to double. What eviction
// alone has freed is too little for that, so writing and evicting do not take turns.
func (h *headroom) shortfallLocked() int64 {
	used := int64(h.used)
	return min(max(int64(h.shortage.most)-used, 0), used) - h.spareLocked()
}

// lacking describes a shortage, or returns "" if there is none.
func (h *headroom) lacking() string {
	const lost = "entries were evicted for lack of space, so a restart would lose them; "
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.shortage == nil {
		return ""
	}
	if n := h.shortfallLocked(); n > 0 {
		return fmt.Sprintf("%sfree %s more, or lower store.min_free", lost, registry.Size((n>>20+1)<<20))
	}
	return lost + "they are about to be written again"
}

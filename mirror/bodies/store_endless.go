package bodies

import (
	"hash/maphash"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A body of unknown length may be a camera's stream, which would evict files for nothing. It may as well be an archive that
// a full store must still take. So only a body with a sign of an end evicts. Any other gets only free room, and gives that
// back before a file is evicted. If it then ends all the same, that is the sign for the next body of its key.

// An Outlook says whether a body of unknown length will end.
type Outlook uint8

// These are the outlooks.
const (
	LikelyEnds   Outlook = iota
	MayBeEndless         // it evicts nothing
	SurelyEnds           // it goes on without a reader, like a body of known length
)

// yieldTimeout is how long an eviction waits for the room of bodies that may be endless. Each gives up with its next bytes.
const yieldTimeout = 250 * time.Millisecond

// ExpectEnd says that the body has an end, although its sender has announced no length.
func (r *Reader) ExpectEnd() {
	b := r.body
	b.mu.Lock()
	defer b.mu.Unlock()
	b.outlook = SurelyEnds
}

func (s *Store) endedSlot(key registry.Key) (slot int, hash uint64) {
	hash = maphash.Comparable(s.seed, key)
	return int(hash % uint64(len(s.ended))), hash
}

// noteEnd remembers that a body of unknown length has ended, unless the store would not take one of this length.
func (s *Store) noteEnd(key registry.Key, length int64) {
	if length <= s.Largest(false) {
		slot, hash := s.endedSlot(key)
		s.ended[slot].Store(hash)
	}
}

func (s *Store) hasEnded(key registry.Key) bool {
	slot, hash := s.endedSlot(key)
	return s.ended[slot].Load() == hash
}

// reserveUnannounced is [Store.reserve] for a body of unknown length. A sign of an end can be wrong, so all
// such bodies together evict no more than the largest of them may take.
func (s *Store) reserveUnannounced(b *body, size int64, outlook Outlook) bool {
	room, most, space := s.Room(), s.Largest(false), s.space(size)
	mayBeEndless := outlook == MayBeEndless && !s.hasEnded(b.key)
	s.mu.Lock()
	b.yields = mayBeEndless
	s.unannounced[b] = struct{}{}
	var evicting int64
	for other := range s.unannounced {
		if !other.yields && other != b {
			evicting += other.charged
		}
	}
	isFree := s.reserveFreeLocked(b, space, room)
	s.mu.Unlock()
	mayEvict := !mayBeEndless && evicting+size-blockSize <= most
	return isFree || mayEvict && s.reserve(b, size)
}

// settleLocked follows the last charge of a body, which is now a whole file, or gone.
func (s *Store) settleLocked(b *body) {
	delete(s.unannounced, b)
	if b.yielded != nil {
		close(b.yielded)
		b.yielded = nil
	}
}

// dismissLocked tells the bodies that may be endless to give up their files. It returns a channel for
// each that it has not told before, which is closed when the room is free.
func (s *Store) dismissLocked() (yielded []chan struct{}) {
	for b := range s.unannounced {
		if b.yields && b.charged > 0 && !b.dismissed.Swap(true) {
			b.yielded = make(chan struct{})
			yielded = append(yielded, b.yielded)
		}
	}
	return yielded
}

func awaitYield(yielded []chan struct{}) {
	timeout := time.NewTimer(yieldTimeout)
	defer timeout.Stop()
	for _, freed := range yielded {
		select {
		case <-freed:
		case <-timeout.C:
			return
		}
	}
}

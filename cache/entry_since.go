package cache

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// The forecast of an outage asks since when a key has had a copy. The time of the last confirmation
// does not tell that, because a response without a TTL is confirmed at each read.

// noteSinceLocked sets since in the unpublished entry n, which was made of r and replaces held. That may be nil.
func (c *core) noteSinceLocked(u *upstream, n, held *entry, r *reply) {
	n.since = r.received - r.heldFor
	if held == nil {
		held = r.before
	}
	if held.record() == nil || isMarker(held.rec) || held.negative() != n.negative() {
		return
	}
	servedUpTo, _ := u.freshness.ServedUpTo(held.windows)
	tooOldFor, purgedFor := r.received-held.confirmedAt()-servedUpTo, time.Duration(0)
	if c.modeOfLocked(held) == registry.ModeHard {
		purgedFor = r.received - max(held.confirmedAt(), time.Duration(held.used.Load()), u.invalidations.firstAfter(held.asOf))
	}
	// An outage would more likely have begun before a short gap than within it.
	switch shortGap := traffic.RecentAfter(r.received) / 2; {
	case purgedFor > shortGap:
	case tooOldFor > shortGap:
		n.flags.Or(lapsed)
	case held.since <= n.since:
		n.since = held.since
		n.flags.Or(held.flags.Load() & lapsed)
	}
}

// An entry from the disk has had a copy since its confirmation there. That is early enough unless this
// process has confirmed it, because the forecast looks back no further than the start. So the disk needs
// no further field, and memory remembers the others when it evicts them.

// evictedSince has entry.since of the keys that memory has lost last, by their hashes. A key that has
// dropped out counts as newer than it is, so the forecast errs on the low side.
type evictedSince struct {
	seed maphash.Seed

	mu           sync.Mutex // protects the fields below
	newer, older map[uint64]time.Duration
}

// Each of the two maps has a key for so many bytes of memory, and at least leastEvicted, which fill 0.5 MiB.
const (
	bytesPerEvicted = 8 << 10
	leastEvicted    = 28_000
)

func (t *evictedSince) note(e *entry, memory uint64) {
	hash, fetchTook := maphash.Comparable(t.seed, e.key), e.since-e.confirmedAt()
	t.mu.Lock()
	defer t.mu.Unlock()
	if fetchedOnce := fetchTook >= 0 && fetchTook < time.Second; fetchedOnce {
		delete(t.newer, hash)
		delete(t.older, hash)
		return
	}
	if t.newer == nil || uint64(len(t.newer)) >= max(memory/bytesPerEvicted, leastEvicted) {
		t.newer, t.older = map[uint64]time.Duration{}, t.newer
	}
	t.newer[hash] = e.since
}

// of returns since for an entry from the disk.
func (t *evictedSince) of(e *entry) time.Duration {
	hash := maphash.Comparable(t.seed, e.key)
	t.mu.Lock()
	defer t.mu.Unlock()
	if since, ok := t.newer[hash]; ok {
		return since
	}
	if since, ok := t.older[hash]; ok {
		return since
	}
	return e.confirmed
}

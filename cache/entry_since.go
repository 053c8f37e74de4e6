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

// evictedSince has the times that the disk lacks, of the keys that memory has lost last. A key that has
// dropped out counts as newer than it is, so the forecast errs on the low side, and a grace begins anew.
type evictedSince struct {
	seed maphash.Seed

	mu     sync.Mutex                 // protects the fields below
	since  lastEvicted[time.Duration] // see entry.since
	graces lastEvicted[grace]
}

// A grace says for how long the registry has given empty answers. The disk has only their number.
type grace struct {
	since time.Duration // see staleReasons.emptySince
	until time.Duration // when the next fetch was due
}

// lastEvicted has a value for the hashes of the newest keys.
type lastEvicted[V any] struct{ newer, older map[uint64]V }

func (l *lastEvicted[V]) put(hash uint64, v V, memory uint64) {
	if l.newer == nil || uint64(len(l.newer)) >= max(memory/bytesPerEvicted, leastEvicted) {
		l.newer, l.older = map[uint64]V{}, l.newer
	}
	l.newer[hash] = v
}

func (l *lastEvicted[V]) get(hash uint64) (v V, ok bool) {
	if v, ok = l.newer[hash]; !ok {
		v, ok = l.older[hash]
	}
	return v, ok
}

func (l *lastEvicted[V]) delete(hash uint64) {
	delete(l.newer, hash)
	delete(l.older, hash)
}

// Each map has a key for so many bytes of memory, and at least leastEvicted, which fill about 0.5 MiB.
const (
	bytesPerEvicted = 8 << 10
	leastEvicted    = 28_000
)

func (t *evictedSince) note(e *entry, memory uint64) {
	hash, fetchTook := maphash.Comparable(t.seed, e.key), e.since-e.confirmedAt()
	t.mu.Lock()
	defer t.mu.Unlock()
	if fetchedOnce := fetchTook >= 0 && fetchTook < time.Second; fetchedOnce {
		t.since.delete(hash)
	} else {
		t.since.put(hash, e.since, memory)
	}
	switch {
	case e.empties == 0:
		t.graces.delete(hash)
	case e.nextTry > 0: // otherwise nothing was fetched since it came from the disk
		t.graces.put(hash, grace{e.emptySince, e.nextTry}, memory)
	}
}

// of returns since for an entry from the disk.
func (t *evictedSince) of(e *entry) time.Duration {
	hash := maphash.Comparable(t.seed, e.key)
	t.mu.Lock()
	defer t.mu.Unlock()
	if since, ok := t.since.get(hash); ok {
		return since
	}
	return e.confirmed
}

// emptySince returns that time for an entry from the disk that has had empty answers. Nobody fetches an
// evicted entry, and the registry may have had the name again. So the time since the missed fetch does not count.
func (t *evictedSince) emptySince(key registry.Key, now time.Duration) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	g, ok := t.graces.get(maphash.Comparable(t.seed, key))
	if !ok {
		return now
	}
	return min(g.since+max(now-g.until, 0), now)
}

package cache

import (
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// An entry is what is known of a key: a record, a proof of absence, or only a
// failure to find out. Fields that are not atomic never change once the entry
// is in memory. A fetch that confirms an entry replaces it by a new one. Times
// are cache time.
type entry struct {
	key     registry.Key
	rec     *registry.Record  // sealed; nil: absent, or failed
	index   uint64            // when the answer last changed, see registry.Clock
	asOf    registry.Position // the position before the fetch was sent
	size    uint32            // bytes charged in memory
	mark    atomic.Uint32     // the strictest registry.Mode of the invalidations that cover the entry
	flags   atomic.Uint32     // refreshBegun, unpublished, replaced
	savedIn atomic.Uint32     // the store's directory that has rec; 0: none

	windows   freshness.Windows // only setWindows writes them
	relay     *freshness.Relay  // nil: no cache in between has called the answer fresh
	confirmed time.Duration     // when the last fetch that confirmed the entry began
	by        *provenance       // of that confirmation
	watch     *watch            // confirms the entry while it is live; nil: none

	*doubts // what speaks against the entry; never nil

	savedAt    atomic.Int64   // up to when the entry was confirmed, as the directory savedIn has it
	markedUpTo atomicPosition // mark considers the wide generations up to here
	used       atomic.Int64   // cache time of the last lookup
	hits       atomic.Uint64
	due        atomic.Int64 // when the refresher visits the entry; 0: never
}

// Flags of entries.
const (
	refreshBegun = 1 << iota // a refresh ahead of the end of the TTL was started
	unpublished              // the content came by a fetch or from a peer, and no watch has told the other nodes of it
	unfollowed               // its watch or feed has been down since it was fetched
	replaced                 // another entry took its place in memory
	passing                  // the entry is not stored, and nobody else may store its answer
	retryDue                 // its name was invalidated after a fetch had got no answer
)

// doubts speak against an entry. Most entries have none, so these share one
// value. A caller that changes the doubts of an entry calls ownDoubts first.
type doubts struct {
	empties     int           // how many empty answers in a row came, against which rec is kept
	emptySince  time.Duration // when the first of them came
	provisional int           // how often the registry gave the same answer after an invalidation
	deleted     bool          // a watch saw a deliberate deletion, but an invalidation covers that
	disk        bool          // the entry came from disk, and nothing has confirmed it since
	learned     bool          // a feed said so, and the registry has not confirmed it
	searched    bool          // only of a failure: the disk has nothing of the key
	calledStale bool          // the cache in between that gave it says that it is not fresh
	unsynced    bool          // it says so only because it, or a node above it, may lack invalidations
	partial     bool          // that cache lacked the word of one of its registries
	behindSince time.Duration // since when the registry gives older answers than this one; 0: it does not
	cutoff      time.Duration // see freshness.Basis

	passed *passed // what is left of an answer that must not be stored; nil: there was none

	failure  *registry.UpstreamError // why the last fetch failed; nil: it succeeded
	fails    int                     // how many fetches in a row failed
	failedAt time.Duration
	nextTry  time.Duration // no fetch begins before this, unless the registry has come back
}

// Entries without doubts share noDoubts, and those that came from disk share
// fromDisk. Nobody changes these.
var (
	noDoubts doubts
	fromDisk = doubts{disk: true}
)

// ownDoubts gives the entry a copy of its doubts that may be changed. Nobody
// else may see the entry yet.
func (e *entry) ownDoubts() {
	own := *e.doubts
	e.doubts = &own
}

// absent reports whether e proves absence.
func (e *entry) absent() bool { return e.rec == nil && e.failure == nil }

// known reports whether e holds an answer of the registry, and not only a
// failure.
func (e *entry) known() bool { return e.rec != nil || e.failure == nil }

// mode returns the strictest mode of the invalidations that cover the entry, as
// far as its mark knows them.
func (e *entry) mode() registry.Mode { return registry.Mode(e.mark.Load()) }

// raise marks the entry with m, unless its mark is stricter.
func (e *entry) raise(m registry.Mode) {
	for {
		old := e.mark.Load()
		if old >= uint32(m) || e.mark.CompareAndSwap(old, uint32(m)) {
			return
		}
	}
}

// endBackoff allows one fetch after an invalidation of the name, because somebody has
// probably reached the registry to change it. A registry that has refused is left alone.
func (e *entry) endBackoff(m registry.Mode) {
	if m >= registry.ModeVerify && e.failure != nil && e.failure.RetryAfter == 0 && noAnswer(e.failure) {
		e.flags.Or(retryDue)
	}
}

// touch counts a lookup that the entry answered.
func (e *entry) touch(now time.Duration) {
	e.hits.Add(1)
	// One store a millisecond is enough to know what is in use, and keeps the
	// cache line of a hot entry shared.
	if last := e.used.Load(); int64(now)-last > int64(time.Millisecond) {
		e.used.Store(int64(now))
	}
}

// clone returns a copy of e, which the caller changes and then puts in the
// place of e.
func (e *entry) clone() *entry {
	n := &entry{key: e.key, rec: e.rec, index: e.index, asOf: e.asOf, size: e.size, windows: e.windows, relay: e.relay,
		confirmed: e.confirmed, by: e.by, watch: e.watch, doubts: e.doubts}
	n.mark.Store(e.mark.Load())
	n.markedUpTo.Store(e.markedUpTo.Load())
	n.flags.Store(e.flags.Load() & (unpublished | unfollowed))
	n.takeUse(e)
	return n
}

// takeUse copies the counters of use from the entry that e replaces.
func (e *entry) takeUse(old *entry) {
	e.used.Store(old.used.Load())
	e.hits.Store(old.hits.Load())
	e.due.Store(old.due.Load())
}

// confirmedLive reports whether a live watch keeps the entry fresh. None does
// while the entry is provisional: only fetches can end that.
func (e *entry) confirmedLive(now time.Duration) bool {
	return e.watch != nil && e.provisional == 0 && e.watch.live(now)
}

// confirmedAt returns when the registry last confirmed the entry: by a fetch,
// or by a sign of life of the gap-free watch on it.
func (e *entry) confirmedAt() time.Duration {
	if e.watch == nil {
		return e.confirmed
	}
	return max(e.confirmed, e.watch.lastHeard())
}

const (
	entryOverhead   = 384 // bytes of the entry itself, its node in memory and its place in the refresher
	maxEntryCharged = 1<<32 - 1
)

// charge returns the bytes that an entry of this key and record costs.
func charge(k registry.Key, rec *registry.Record) uint32 {
	n := entryOverhead + len(k.Name)
	if rec != nil {
		n += rec.Size()
	}
	return uint32(min(n, maxEntryCharged))
}

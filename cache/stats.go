package cache

import (
	"errors"
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

type counters struct {
	hits, stale, misses, negative, errors atomic.Uint64

	fills, unchanged, fillErrors atomic.Uint64
	late                         atomic.Uint64
	invalidations                atomic.Uint64
	voided                       atomic.Uint64
	watchEvents                  atomic.Uint64
	refreshes                    atomic.Uint64
	copied                       atomic.Uint64
	verified, violated           atomic.Uint64

	written, confirmed, deleted, dropped, writeErrors atomic.Uint64
	found, unpacked, absent, refused, skipped, loaded atomic.Uint64

	writes writeCounters
}

// Stats are totals since New, apart from the fields that say "now" or "newest".
type Stats struct {
	Lookups       registry.LookupStatus
	Fills         uint64 // fetches that ended with an answer
	Unchanged     uint64 // those fills that confirmed the record that was held
	FillErrors    uint64 // fetches that failed
	Late          uint64 // calls that were not made, because their turn at the registry's rate would have come too late
	Invalidations uint64 // invalidations that were applied
	Voided        uint64 // flights that an invalidation voided
	WatchEvents   uint64
	Refreshes     uint64 // fetches that began in the background
	Copied        uint64 // copies that peers gave to this node
	Verified      uint64 // sampled answers of peers that were younger than an invalidation, as they must be
	Violated      uint64 // sampled answers of peers that were older than an invalidation, but called fresh
	Flights       int    // flights that are under way now
	Watches       int    // watches of registries that run now
	Subscriptions int    // subscriptions that exist now
	Looked        uint64 // entries that were looked at for lists of entries
	Position      uint64 // the position of the newest invalidation
	Persisted     Persisted
	Writes        WriteStats
}

// Persisted are the totals of the cache's work with its Store. Without a Store,
// all are zero.
type Persisted struct {
	Pending      int    // changes that wait to be written now
	PendingBytes uint64 // the size of the entries that wait
	Written      uint64 // entries that were written whole
	Confirmed    uint64 // entries whose confirmation alone was written
	Deleted      uint64
	Dropped      uint64 // changes that were dropped because too many waited; entries that are still in memory are written later
	WriteErrors  uint64 // batches that failed
	Found        uint64 // reads that brought an entry into memory
	Unpacked     uint64 // entries that came back from the scratch file, without a search in the store
	Absent       uint64 // reads that found nothing
	Refused      uint64 // reads that found an entry which may not be served any more
	Skipped      uint64 // reads that were not made, failed, or took too long for a lookup
	Loaded       uint64 // entries that were loaded after the restart
}

// count counts a lookup by what its caller gets.
func (s *counters) count(a *registry.Answer, err error) {
	switch {
	case err == nil && a.Stale:
		s.stale.Add(1)
	case err == nil && a.Hit:
		s.hits.Add(1)
	case err == nil:
		s.misses.Add(1)
	case errors.Is(err, registry.ErrNotFound):
		s.negative.Add(1)
	case !errors.Is(err, registry.ErrNoRegistry):
		s.errors.Add(1)
	}
}

// Stats returns the totals.
func (c *Cache) Stats() Stats {
	s := Stats{
		Lookups: c.Lookups(),
		Fills:   c.stats.fills.Load(), Unchanged: c.stats.unchanged.Load(), FillErrors: c.stats.fillErrors.Load(), Late: c.stats.late.Load(),
		Invalidations: c.stats.invalidations.Load(), Voided: c.stats.voided.Load(),
		WatchEvents: c.stats.watchEvents.Load(), Refreshes: c.stats.refreshes.Load(), Copied: c.stats.copied.Load(),
		Verified: c.stats.verified.Load(), Violated: c.stats.violated.Load(),
		Subscriptions: c.subs.Count(), Looked: c.walks.looked.Load(), Writes: c.stats.writes.stats(),
	}
	c.order.Lock()
	s.Flights, s.Position = len(c.flights), uint64(c.gens.Position())
	if c.disk != nil {
		s.Persisted.Pending, s.Persisted.PendingBytes = len(c.disk.pending), c.disk.bytes
	}
	c.order.Unlock()
	c.stats.persisted(&s.Persisted)
	for _, u := range c.ups.Load().all {
		s.Watches += u.watchCount()
	}
	return s
}

func (s *counters) persisted(p *Persisted) {
	p.Written, p.Confirmed, p.Deleted = s.written.Load(), s.confirmed.Load(), s.deleted.Load()
	p.Dropped, p.WriteErrors = s.dropped.Load(), s.writeErrors.Load()
	p.Unpacked = s.unpacked.Load()
	p.Found, p.Absent, p.Refused, p.Skipped = s.found.Load(), s.absent.Load(), s.refused.Load(), s.skipped.Load()
	p.Loaded = s.loaded.Load()
}

// Lookups returns the lookups since New by outcome.
func (c *Cache) Lookups() registry.LookupStatus {
	return registry.LookupStatus{Hits: c.stats.hits.Load(), Stale: c.stats.stale.Load(), Misses: c.stats.misses.Load(),
		Negative: c.stats.negative.Load(), Errors: c.stats.errors.Load()}
}

// Calls returns how many calls the present registries have got from this node.
func (c *Cache) Calls() (calls uint64) {
	for _, u := range c.ups.Load().all {
		calls += u.health.Report(c.now()).Calls
	}
	return calls
}

// Memory returns the use of the memory budget.
func (c *Cache) Memory() registry.MemoryStatus {
	s := c.mem.status()
	s.Bytes += c.derived.table.WeightedSize()
	return s
}

func (s *counters) countFill(r *reply) {
	switch {
	case r.err != nil:
		s.fillErrors.Add(1)
	case r.unchanged:
		s.unchanged.Add(1)
		s.fills.Add(1)
	default:
		s.fills.Add(1)
	}
}

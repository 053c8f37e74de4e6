package cache

import (
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/registry"
)

// Each write is a hard invalidation, and a counter or a busy service may change faster than it can
// be fetched. Its lookups would never end if they took no answer that an invalidation has overtaken.
// So from its second flight on, a lookup takes such an answer, as stale. The lookup began before
// the change, so the registry itself could have given it the same. The answer is not stored.
//
// A mirror must not send a request twice, so there the first flight counts: see outcome.firsthand.

// purgedInFlightLocked reports whether a hard invalidation covers a reply, and came after the flight began.
func (m *recordMode) purgedInFlightLocked(u *upstream, f *flight, r *reply, have *registry.Record, asOf registry.Position) bool {
	_, why := m.decideLocked(u, f.key, nil, r, have, asOf)
	return why == precedence.Purged && asOf >= f.asOf
}

// unstoredLocked returns the outcome of a reply that no later lookup may get.
func (m *recordMode) unstoredLocked(key registry.Key, held *entry, r *reply, have *registry.Record, asOf registry.Position) outcome {
	n := &entry{staleReasons: &noReasons, key: key, asOf: asOf, confirmed: r.confirmedAt(), by: r.provenance()}
	switch {
	case r.absent:
		n.index = m.clock.Next(0)
	case r.unchanged:
		n.rec, n.index = have, have.Index
	default:
		n.rec = m.entries.indexedLocked(held, *r)
		n.index = n.rec.Index
	}
	n.raise(registry.ModeHard)
	return outcome{result: "failed", overtaken: n}
}

// timelyLocked reports whether no hard invalidation covers what a flight has stored. e may be nil.
func (m *recordMode) timelyLocked(e *entry) bool {
	return e != nil && m.modeOfLocked(e) < registry.ModeHard
}

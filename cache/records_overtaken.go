package cache

import (
	"errors"

	"github.com/edgecache/edgecache/registry"
)

// Each write is a hard invalidation, and a counter or a busy service may change faster than it can
// be fetched. Its lookups would never end if they took no answer that an invalidation has overtaken.
// So from its second flight on, a lookup takes such an answer, as stale. The lookup began before
// the change, so the registry itself could have given it the same. The answer is not stored.
//
// A mirror must not send a request twice, so there the first flight counts: see outcome.firsthand.

// storeFlightLocked stores the reply of a flight, and says what its callers may get.
func (fs *fills) storeFlightLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	switch {
	case f.receiving != nil && fs.retiredLocked(u):
		return outcome{result: "failed"}
	case u.can.Exact:
		return fs.entries.storeLocked(u, f.key, held, r, have, asOf)
	case r.err != nil && f.voided && errors.Is(r.err, errParentOverrun):
		return outcome{result: "failed"} // the callers start another flight
	case fs.overtakenLocked(f, &r, asOf):
		return outcome{result: "failed", overtaken: fs.entries.unstoredLocked(f.key, held, &r, have, asOf)}
	}
	out := fs.entries.storeLocked(u, f.key, held, r, have, asOf)
	out.timely = out.entry != nil && fs.modeOfLocked(out.entry) < registry.ModeHard
	return out
}

// overtakenLocked reports whether a hard invalidation covers a reply, and came after the flight began.
func (fs *fills) overtakenLocked(f *flight, r *reply, asOf registry.Position) bool {
	if r.err != nil || asOf < f.asOf {
		return false
	}
	return max(r.mode, fs.gens.WorstModeSince(f.key, tagsOf(r.rec), asOf)) == registry.ModeHard
}

// unstoredLocked returns the entry of a reply that no later lookup may get.
func (es *entries) unstoredLocked(key registry.Key, held *entry, r *reply, have *registry.Record, asOf registry.Position) *entry {
	n := &entry{staleReasons: &noReasons, key: key, asOf: asOf, confirmed: r.confirmedAt(), by: r.provenance()}
	switch {
	case r.absent:
		n.index = es.clock.Next(0)
	case r.unchanged:
		n.rec, n.index = have, have.Index
	default:
		n.rec = es.indexedLocked(held, *r)
		n.index = n.rec.Index
	}
	n.raise(registry.ModeHard)
	return n
}

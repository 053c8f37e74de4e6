package cache

import (
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

// entries decide what a reply means for the entry that memory holds of its key.
// They store the result in memory, and queue it for the disk.
type entries struct {
	*core
	disk *disk // nil: no store
	// tell is watches.withdrawLocked.
	tell func(key registry.Key, tags []string, asOf registry.Position, m registry.Mode) registry.Position
}

// putLocked replaces the entry of e.key in memory, and queues e for the disk.
func (es *entries) putLocked(e *entry) { es.replaceLocked(es.mem.peek(e.key), e) }

// replaceLocked does the same for a caller that has looked up held, the entry
// in memory.
func (es *entries) replaceLocked(held, e *entry) {
	if es.disk != nil {
		es.disk.queueWriteLocked(held, e)
	}
	es.noteSpellingLocked(held, e.key)
	es.mem.putLocked(held, e)
}

// fetchTooOld reports whether the result of a fetch that was sent at asOf is
// too old to be stored, because a newer answer was stored meanwhile. That came
// from a watch, or from a fetch that began after an invalidation. Callers that
// already waited may still have the result, as stale.
func fetchTooOld(held *entry, asOf registry.Position) bool {
	return held != nil && held.known() && held.asOf > asOf
}

// storeLocked stores the result of a fetch that began at asOf. If r has a
// record, that must have its key. have is the record that the registry was
// asked to confirm.
func (es *entries) storeLocked(u *upstream, key registry.Key, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	tooOld := fetchTooOld(held, asOf)
	switch {
	case r.err != nil && tooOld:
		return outcome{err: r.err, result: "failed", fwdStatus: r.err.Status}
	case r.err != nil:
		return es.storeFailureLocked(u, key, held, r)
	case r.parent != nil:
		return es.storeFromParentLocked(u, key, held, r, asOf)
	case r.unchanged:
		if held == nil || held.rec == nil || held.rec.Hash() != have.Hash() {
			// The entry that the registry confirmed was replaced meanwhile, and
			// the newer one stays. If it was evicted instead, the confirmed
			// record comes back.
			if held != nil && held.known() {
				return outcome{entry: held, result: "unchanged", fwdStatus: 304}
			}
			return es.storeRecordLocked(u, key, held, r, have, asOf)
		}
		return es.storeRecordLocked(u, key, held, r, held.rec, asOf)
	case r.absent:
		return es.storeAbsenceLocked(u, key, held, r, asOf)
	}
	rec, before := r.rec, (*registry.Record)(nil)
	if held != nil {
		before = held.rec
	}
	switch {
	case r.evidence.Partial && !tooOld && es.outranksPartialLocked(u, held, &r):
		return es.keepWholeLocked(u, held, &r)
	case tooOld || !addresses.Vanished(before, rec):
	case rec.Deliberate && !r.copied:
		if held == nil || held.rec == nil || len(held.rec.Instances) > 0 {
			asOf = es.tell(key, rec.Tags, asOf, registry.ModeVerify)
		}
	case es.mustConfirmLocked(u, held, r.received):
		return es.keepLocked(u, held, r, asOf)
	}
	if !r.copied {
		rec.Wishes = u.freshness.Settle(rec.Wishes)
	}
	rec = es.indexedLocked(held, r)
	return es.storeRecordLocked(u, key, held, r, rec, asOf)
}

// indexedLocked returns the reply's record with the index that its content has
// on this node. If nothing has changed, it returns the record that is held.
func (es *entries) indexedLocked(held *entry, r reply) *registry.Record {
	rec := r.rec
	same := held != nil && held.rec != nil && held.rec.Hash() == r.hash
	switch {
	case same && held.rec.Revision == rec.Revision && held.rec.Wishes == rec.Wishes:
		return held.rec // the fragments of its answer are built already
	case same && r.copied:
		return rec.WithIndex(held.rec.Index)
	case same:
		rec.SealHashed(held.rec.Index, r.hash)
	case !r.copied && held != nil && held.passed != nil && held.passed.hash == r.hash:
		rec.SealHashed(held.index, r.hash)
	case r.copied && rec.Index > es.mem.forgotten.Load() && (held == nil || rec.Index > held.index):
		// The copy's index is above all that clients have seen here, so it can
		// stay.
	case r.copied:
		return rec.WithIndex(es.clock.Next(r.hash))
	default:
		rec.SealHashed(es.clock.Next(r.hash), r.hash)
	}
	return rec
}

// storeRecordLocked stores a sealed record, unless an invalidation or a newer
// answer forbids that.
func (es *entries) storeRecordLocked(u *upstream, key registry.Key, held *entry, r reply, rec *registry.Record, asOf registry.Position) outcome {
	if r.wishes != nil {
		rec = u.renewed(rec, *r.wishes)
	}
	n := es.entryOfLocked(u, key, held, &r, rec, asOf)
	out := outcome{entry: n, result: "changed", fwdStatus: 200}
	if r.unchanged {
		out.fwdStatus = 304
	}
	if held != nil && held.rec != nil && held.rec.Index == rec.Index {
		out.result = "unchanged"
	}
	n.noteUnpublished(held, &r, out.result == "unchanged")
	switch {
	case n.mode() == registry.ModeHard:
		return outcome{result: "failed", fwdStatus: out.fwdStatus}
	case fetchTooOld(held, asOf):
		n.raise(registry.ModeSoft)
		return out
	case r.copied && held != nil && held.known() && held.mode() == registry.ModeNone && held.confirmedAt() >= n.confirmed:
		out.entry, out.result = held, "kept"
		return out
	case held != nil && held.rec != nil && es.compareHeldLocked(u, n, held, &r):
		return es.keepNewerLocked(held, out, r.received)
	case u.passes(rec):
		es.passLocked(u, held, n, &r)
		return out
	}
	out.current = r.age <= n.windows.Fresh && (!r.copied || r.received-n.confirmed <= n.windows.Fresh)
	if r.provisional {
		n.onProbation(u, 0)
	}
	if r.learned {
		n.ownDoubts()
		n.learned = true
	}
	es.replaceLocked(held, n)
	out.stored = true
	return out
}

// entryOfLocked makes the entry of a reply that has or confirms rec.
func (es *entries) entryOfLocked(u *upstream, key registry.Key, held *entry, r *reply, rec *registry.Record, asOf registry.Position) *entry {
	n := &entry{doubts: &noDoubts, key: key, rec: rec, index: rec.Index, asOf: asOf, size: charge(key, rec),
		relay: r.relay(), confirmed: r.confirmedAt(), by: r.provenance()}
	n.mark.Store(uint32(max(es.gens.WorstModeSince(key, rec.Tags, asOf), r.mode)))
	n.markedUpTo.Store(u.newestWide.Load())
	if rec.Wishes.Expires <= 0 { // the end counts from the fetch, so no watch may make the entry younger
		n.watch = u.confirms(key.Name, rec, r)
	}
	n.used.Store(int64(r.received))
	n.noteUnfollowed(u)
	u.setWindows(n)
	n.takeAge(u, held, r)
	n.notePartial(held, r)
	u.noteAge(n, r)
	if held != nil {
		n.takeUse(held)
	}
	return n
}

// renewed returns a record that the registry has confirmed, with the wishes that
// it has now. The record carries them to the disk and to peers.
func (u *upstream) renewed(rec *registry.Record, said registry.Freshness) *registry.Record {
	w := u.freshness.Settle(rec.Wishes.Renewed(said))
	w.NoStore = w.NoStore || said.NoStore
	if w != rec.Wishes {
		rec = rec.WithIndex(rec.Index)
		rec.Wishes = w
	}
	return rec
}

// noteUnpublished notes whether the entry's content came by a fetch or from a
// peer. If so, a watch on this node that later sees the same content has yet to
// tell the other nodes of it.
func (e *entry) noteUnpublished(held *entry, r *reply, unchanged bool) {
	switch {
	case r.watch != nil:
	case unchanged:
		e.flags.Or(held.flags.Load() & unpublished)
	default:
		e.flags.Or(unpublished)
	}
}

// confirms returns the watch that keeps an answer fresh, or nil. It is the
// watch that brought the answer, or one that has seen all changes since before
// the answer was asked for, and has reported the same. rec is nil for an absence.
// A replica's watch and lookups read one copy, so they cannot differ for long.
func (u *upstream) confirms(name string, rec *registry.Record, r *reply) *watch {
	if r.watch != nil {
		return r.watch
	}
	if w := u.watchOf(name); w != nil && w.confirmsReply(r) && (u.can.Replica || w.reports.match(name, rec)) {
		return w
	}
	return nil
}

// storeAbsenceLocked stores a proof of absence, unless it must be confirmed
// first, or is too old.
func (es *entries) storeAbsenceLocked(u *upstream, key registry.Key, held *entry, r reply, asOf registry.Position) outcome {
	tooOld := fetchTooOld(held, asOf)
	if !r.deliberate && !tooOld && es.mustConfirmLocked(u, held, r.received) {
		out := es.keepLocked(u, held, r, asOf)
		out.fwdStatus = 404
		return out
	}
	if r.deliberate && r.watch == nil && !tooOld && (held == nil || !held.absent()) { // a watch has told of it already
		asOf = es.tell(key, nil, asOf, registry.ModeVerify)
	}
	n := &entry{doubts: &noDoubts, key: key, asOf: asOf, size: charge(key, nil), relay: r.relay(), confirmed: r.confirmedAt(), by: r.provenance()}
	out := outcome{entry: n, result: "absent", fwdStatus: 404}
	n.mark.Store(uint32(max(es.gens.WorstModeSince(key, nil, asOf), r.mode)))
	n.markedUpTo.Store(u.newestWide.Load())
	n.watch = u.confirms(key.Name, nil, &r)
	n.noteUnfollowed(u)
	u.setWindows(n)
	n.takeAge(u, held, &r)
	if held != nil {
		n.takeUse(held)
	}
	if tooOld {
		n.raise(registry.ModeSoft)
		return out
	}
	n.noteUnpublished(held, &r, held != nil && held.absent())
	if held != nil && held.absent() {
		n.index = held.index
	} else {
		n.index = es.clock.Next(0)
	}
	if n.mode() == registry.ModeNone {
		es.replaceLocked(held, n)
		out.stored = true
	}
	return out
}

// storeFailureLocked notes in the entry of the key that a fetch failed, and
// when to try again. If the call was not made, or this node gave it up, that
// says nothing about the key, and nothing is noted.
func (es *entries) storeFailureLocked(u *upstream, key registry.Key, held *entry, r reply) outcome {
	out := outcome{err: r.err, result: "failed", fwdStatus: r.err.Status}
	if r.err.Harmless {
		return out
	}
	var n *entry
	if held != nil {
		n = held.clone()
	} else {
		n = &entry{doubts: &noDoubts, key: key, size: charge(key, nil)}
	}
	n.ownDoubts()
	n.searched = n.rec == nil && (n.searched || r.searched)
	n.failure, n.failedAt, n.unsynced = r.err, r.received, false
	n.fails++
	n.nextTry = r.received + max(backoff(u.policy.Recheck, n.fails), r.err.RetryAfter)
	es.replaceLocked(held, n)
	out.entry, out.stored = n, true
	return out
}

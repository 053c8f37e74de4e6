package cache

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/consulkv"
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
	if e.known() {
		es.endings.noteReplacedLocked(e.key, e.rec)
	}
	if u := es.ups.Load().byName[e.key.Registry]; u != nil {
		u.applyRules(e) // a reload's pass over memory misses an entry that is stored meanwhile, or later
		if u.keeps(e.key.Name) {
			es.noteKeptLocked(u, held, e)
		}
	}
	if es.disk != nil {
		es.disk.queueWriteLocked(held, e)
	}
	es.noteSpellingLocked(held, e)
	es.mem.putLocked(held, e)
}

// storeLocked stores the result of a fetch that began at asOf. If r has a
// record, that must be sealed. have is the record that the registry was
// asked to confirm.
func (es *entries) storeLocked(u *upstream, key registry.Key, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	verdict, why := es.decideLocked(u, key, held, &r, have, asOf)
	confirmsHeld := r.unchanged && held.record() != nil && held.rec.Hash() == have.Hash()
	switch {
	case r.err != nil && (verdict != precedence.Store || r.repeatsFailureOf(held)):
		return outcome{err: r.err, result: "failed", fwdStatus: r.err.Status}
	case r.err != nil:
		return es.storeFailureLocked(u, key, held, r)
	case verdict == precedence.AskAgain && !r.firsthand:
		return outcome{result: "failed"}
	case why == precedence.Deleted && !held.known():
		return outcome{err: held.failure, result: "failed"}
	case why == precedence.Deleted, why == precedence.ConfirmedLater && r.absent:
		return outcome{entry: held, result: "kept"}
	case confirmsHeld:
		return es.storeRecordLocked(u, key, held, r, held.rec, asOf, verdict, why)
	case r.unchanged && held.known() && !r.firsthand:
		// The entry that the registry confirmed was replaced meanwhile, and the newer one stays. If it
		// was evicted instead, the confirmed record comes back. A firsthand one does in any case,
		// because the other was made for another request.
		return outcome{entry: held, result: "unchanged", fwdStatus: 304}
	case r.unchanged:
		return es.storeRecordLocked(u, key, held, r, have, asOf, verdict, why)
	case r.absent:
		return es.storeAbsenceLocked(u, key, held, r, asOf, verdict)
	case why == precedence.Incomplete:
		return es.keepWholeLocked(u, held, &r)
	}
	rec, before := r.rec, held.record()
	switch {
	case verdict != precedence.Store && why != precedence.LowerRevision:
	case u.lostTools(before, rec) && es.inGraceLocked(u, held, r.received):
		return es.keepLocked(u, held, r, asOf)
	case !addresses.Vanished(before, rec):
	case u.Kind == registry.KindKeys && consulkv.Lost(before, rec) && es.inGraceLocked(u, held, r.received):
		return es.keepLocked(u, held, r, asOf)
	case rec.Deliberate && !r.copied:
		if verdict == precedence.Store && (before == nil || len(before.Instances) > 0) {
			asOf = es.tellDeletionLocked(key, &r, asOf)
		}
	case es.mustConfirmLocked(u, held, r.received):
		return es.keepLocked(u, held, r, asOf)
	}
	if !r.copied {
		rec.Wishes = u.freshness.Settle(rec.Wishes)
	}
	return es.storeRecordLocked(u, key, held, r, es.indexedLocked(held, r), asOf, verdict, why)
}

// indexedLocked returns the reply's record with the index that its content has
// on this node. If nothing has changed, it returns the record that is held.
func (es *entries) indexedLocked(held *entry, r reply) *registry.Record {
	rec := r.rec
	same := held.record() != nil && held.rec.Hash() == r.hash
	samePassed := held != nil && held.passed != nil && held.passed.hash == r.hash
	unseenIndex := rec.Index > es.mem.forgotten.Load() && (held == nil || rec.Index > held.index)
	switch {
	case same && held.rec.Revision == rec.Revision && held.rec.Wishes == rec.Wishes:
		return held.rec // the fragments of its answer are built already
	case same && r.copied:
		return rec.WithIndex(held.rec.Index)
	case same:
		rec.Index = held.rec.Index
	case !r.copied && samePassed:
		rec.Index = held.index
	case r.copied && unseenIndex:
		// The copy's index is above all that clients have seen here, so it can
		// stay.
	case r.copied:
		return rec.WithIndex(es.clock.Next(r.hash))
	default:
		rec.Index = es.clock.Next(r.hash)
	}
	return rec
}

// storeRecordLocked carries out the verdict on a sealed record.
func (es *entries) storeRecordLocked(u *upstream, key registry.Key, held *entry, r reply, rec *registry.Record, asOf registry.Position,
	verdict precedence.Verdict, why precedence.Reason) outcome {
	if r.directives != nil {
		rec = u.renewed(rec, *r.directives)
	}
	n := es.entryOfLocked(u, key, held, &r, rec, asOf)
	out := outcome{entry: n, result: "changed", fwdStatus: 200}
	if r.unchanged {
		out.fwdStatus = 304
	}
	if held.record() != nil && held.rec.Index == rec.Index {
		out.result = "unchanged"
	}
	n.noteUnannounced(held, &r, out.result == "unchanged")
	endsDoubt := out.result == "unchanged" && n.endsDoubtOf(held, &r)
	switch {
	case verdict == precedence.AskAgain: // only the lookup that has begun the flight gets it
		n.raise(registry.ModeHard)
		return outcome{entry: n, result: "failed", fwdStatus: out.fwdStatus}
	case verdict == precedence.ServeOnce, r.forOneClient:
		out.outrun = n.mode() == registry.ModeNone
		n.raise(registry.ModeSoft)
		return out
	case why == precedence.ConfirmedLater && (!endsDoubt || held.asOf > asOf):
		out.entry, out.result = held, "kept"
		return out
	case why == precedence.LowerRevision:
		return es.keepNewerLocked(held, out, r.received)
	case u.passes(rec):
		es.passLocked(u, held, n, &r)
		return out
	}
	if held.record() != nil && why != precedence.HigherRevision {
		es.doubtRepeatedLocked(u, n, held, &r)
	}
	out.current = r.isCurrent(n, u.ttlOf(n))
	if r.provisional {
		n.makeProvisional(u, 0)
	}
	if r.learned {
		n.ownReasons()
		n.learned = true
	}
	es.replaceLocked(held, n)
	out.stored = true
	return out
}

// entryOfLocked makes the entry of a reply that has or confirms rec.
func (es *entries) entryOfLocked(u *upstream, key registry.Key, held *entry, r *reply, rec *registry.Record, asOf registry.Position) *entry {
	n := &entry{staleReasons: &noReasons, key: key, rec: rec, index: rec.Index, asOf: asOf, size: charge(key, rec),
		relay: r.relay(), confirmed: r.confirmedAt(), by: r.provenance()}
	n.mark.Store(uint32(max(es.gens.WorstModeSince(key, rec.Tags, asOf), r.mode)))
	n.markedUpTo.Store(u.newestWide.Load())
	if rec.Wishes.Expires <= 0 { // the end counts from the fetch, so no watch may make the entry younger
		n.watch = u.confirms(key.Name, rec, r)
	}
	n.noteUse(u, held, r)
	es.noteSinceLocked(u, n, held, r)
	n.noteUnfollowed(u)
	u.setWindows(n)
	n.noteOutlasted(r)
	n.paceOld(u, held, r)
	n.notePartial(held, r)
	u.noteAge(n, r)
	unwatched := u.watchesEach() && !es.worthWatch(u, n, r.received) && !u.needed(key.Name)
	if unwatched || r.spare {
		n.makeSpare(u)
	}
	return n
}

// storeAbsenceLocked stores a proof of absence, unless it must be confirmed first. The verdict is
// Store or ServeOnce.
func (es *entries) storeAbsenceLocked(u *upstream, key registry.Key, held *entry, r reply, asOf registry.Position, verdict precedence.Verdict) outcome {
	tooOld := verdict != precedence.Store
	if !r.deliberate && !tooOld && es.mustConfirmLocked(u, held, r.received) {
		out := es.keepLocked(u, held, r, asOf)
		out.fwdStatus = 404
		return out
	}
	if tooOld && !r.deliberate && held != nil && held.empties > 0 { // or the name would be gone for these callers, and back for the next
		return outcome{entry: held, result: "kept", fwdStatus: 404}
	}
	if !tooOld && es.endsForAllLocked(u, held, &r) {
		asOf = es.tellDeletionLocked(key, &r, asOf)
	}
	n := &entry{staleReasons: &noReasons, key: key, asOf: asOf, size: charge(key, nil), relay: r.relay(), confirmed: r.confirmedAt(), by: r.provenance()}
	out := outcome{entry: n, result: "absent", fwdStatus: 404}
	n.mark.Store(uint32(max(es.gens.WorstModeSince(key, nil, asOf), r.mode)))
	n.markedUpTo.Store(u.newestWide.Load())
	n.watch = u.confirms(key.Name, nil, &r)
	n.noteUnfollowed(u)
	u.setWindows(n)
	n.paceOld(u, held, &r)
	n.noteUse(u, held, &r)
	if tooOld {
		n.raise(registry.ModeSoft)
		return out
	}
	n.noteUnannounced(held, &r, held.absent())
	// The index tells a client that is loading a value of a deletion meanwhile.
	deletedAgain := u.Kind == registry.KindValue && held.absent() && es.modeOfLocked(held) == registry.ModeHard
	if held.absent() && !deletedAgain {
		n.index = held.index
	} else {
		n.index = es.clock.Next(0)
	}
	// An invalidated absence answers only those who waited for it. But it must end the record, which
	// is older still, or an outage would bring that back. Under a watch, the invalidated record is
	// fetched again at once, and that brings an absence which leaves can keep.
	if n.mode() == registry.ModeNone || r.watch == nil {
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
		n = &entry{staleReasons: &noReasons, key: key, size: charge(key, nil)}
	}
	n.noteUse(u, held, &r)
	n.ownReasons()
	n.searched = n.rec == nil && (n.searched || r.searched)
	n.unsynced = false
	n.setBackoff(u.health.BackOff(r.received, held.backoff(), r.err))
	es.replaceLocked(held, n)
	out.entry, out.stored = n, true
	return out
}

// doubtRepeatedLocked makes n provisional if it has the content of held, although that was invalidated.
func (es *entries) doubtRepeatedLocked(u *upstream, n, held *entry, r *reply) {
	compared := r.copied || r.final // the node that asked the registry has compared a copy already
	if compared || n.rec.Hash() != held.rec.Hash() || held.learned {
		return
	}
	invalidated := !r.ownChange && es.modeOfLocked(held) > registry.ModeNone
	kept, _ := u.warm.copyOf(n.key.Name)
	switch {
	case invalidated && !kept.changed && es.isSpare(u, n, r.received): // or one wide invalidation would cost four calls for each name
		n.makeSpare(u)
	case invalidated:
		n.makeProvisional(u, 0)
	case held.provisional > 0:
		n.makeProvisional(u, held.provisional)
	}
}

// behindPause is the time between two fetches from a registry whose answers are
// older than the entry that is held.
const behindPause = time.Second

// keepNewerLocked keeps held, although the registry gave an older answer. A
// lagging server may have given it.
func (es *entries) keepNewerLocked(held *entry, out outcome, now time.Duration) outcome {
	n := held.unconfirmed()
	if n.behindSince == 0 {
		n.behindSince = max(now, 1)
	}
	n.nextTry = now + behindPause
	es.replaceLocked(held, n)
	out.entry, out.result, out.stored = n, "kept", true
	return out
}

// mustConfirmLocked reports whether an empty or missing answer must be
// repeated, as Policy.Empty says, before it replaces held.
func (es *entries) mustConfirmLocked(u *upstream, held *entry, now time.Duration) bool {
	return u.doubtsEmpty(held) && es.inGraceLocked(u, held, now)
}

// inGraceLocked reports whether Policy.Empty keeps held, which has a record, against one more
// empty answer.
func (es *entries) inGraceLocked(u *upstream, held *entry, now time.Duration) bool {
	// Whoever sent such an invalidation knew of a change, and the registry has
	// answered since.
	if held.deleted || es.modeOfLocked(held) >= registry.ModeVerify {
		return false
	}
	facts := es.factsLocked(u, held, now)
	facts.Failing = false // it has just answered
	if !u.freshness.Evaluate(facts).Servable() || facts.Ended(facts.Age) {
		return false
	}
	return !u.graceOver(held, now)
}

// keepLocked keeps held, although the registry gave an empty answer, and counts
// that answer. asOf is the position before the answer was fetched.
func (es *entries) keepLocked(u *upstream, held *entry, r reply, asOf registry.Position) outcome {
	n := held.unconfirmed()
	if !u.reshaped(held) {
		n.asOf = max(held.asOf, asOf)
		n.mark.Store(uint32(es.gens.WorstModeSince(held.key, held.rec.Tags, n.asOf)))
	}
	if n.empties == 0 {
		n.emptySince = r.received
	}
	n.empties++
	n.nextTry = r.received + u.policy.Empty.pause()
	es.replaceLocked(held, n)
	return outcome{entry: n, result: "kept", stored: true, fwdStatus: 200}
}

// A cache in between answers without one of its registries if that is down and it
// holds nothing of it. What such an answer lacks is not gone.
var errPartial = errors.New("a cache in between has only a partial answer, because one of its registries is down")

// keepWholeLocked keeps held as after a failed fetch. It loses its watch, whose
// signs of life confirm only the partial answer.
func (es *entries) keepWholeLocked(u *upstream, held *entry, r *reply) outcome {
	n := held.unconfirmed()
	n.calledStale = true
	n.setBackoff(u.health.BackOff(r.received, held.backoff(), &registry.UpstreamError{Registry: u.Name, Err: errPartial}))
	u.noteAge(n, r)
	es.replaceLocked(held, n)
	return outcome{entry: n, err: n.failure, result: "failed", stored: true}
}

// passLocked handles n, an answer that must not be stored. What was known of the
// name before is outdated by it, here, on disk and on the other nodes. An entry
// without a record stays, so that followers hear of further changes.
func (es *entries) passLocked(u *upstream, held, n *entry, r *reply) {
	n.flags.Or(passing)
	had := held.record() != nil
	if r.copied || had && held.confirmedAt() > n.confirmed {
		return
	}
	left := &entry{key: n.key, index: n.index, asOf: n.asOf, size: charge(n.key, nil), windows: n.windows, confirmed: n.confirmed, by: n.by,
		staleReasons: &staleReasons{failure: errNotStored, passed: &passed{hash: n.rec.Hash()}, searched: had || r.searched}}
	left.takeUse(n)
	if r.unchanged {
		left.passed.have, left.size = n.rec.WithIndex(n.index), n.size
		left.passed.have.Wishes.NoStore = false // the next answer says whether that still holds
	}
	if had && !u.reshaped(held) && es.modeOfLocked(held) < registry.ModeHard {
		left.asOf = es.tell(n.key, n.rec.Tags, n.asOf, registry.ModeHard)
	}
	if had && es.disk != nil {
		es.disk.outdateLocked(n.key, held.rec, n.index)
	}
	es.ghosts.noteLocked(held, left)
	es.mem.putLocked(held, left)
	if held != nil && held.index != n.index {
		es.subs.Notify(n.key)
	}
	if had {
		es.notices.changed(n.key, 0)
	}
}

// endsForAllLocked reports whether an absence that is about to replace held is a deletion of which
// the other nodes have yet to hear. They do not wait for Policy.Empty again, so it is not enough
// that this node had no reason to. held may be nil.
func (es *entries) endsForAllLocked(u *upstream, held *entry, r *reply) bool {
	switch {
	case r.deliberate:
		return r.watch == nil && !held.absent() // a watch has told of it already
	case held.record() == nil, r.evidence.Stale, u.reshaped(held), es.modeOfLocked(held) == registry.ModeHard:
		return false
	case u.Kind == registry.KindValue: // values expire all the time, and each node knows when
		return held.rec.Wishes.Expires <= 0 || r.received-held.confirmed < held.rec.Wishes.Expires
	case !u.doubtsEmpty(held):
		return true
	}
	announced := es.gens.KeyModeSince(held.key, held.asOf) >= registry.ModeVerify
	return announced || u.graceOver(held, r.received)
}

// tellDeletionLocked logs that r has ended the record of a key, and returns the position of r from
// now on. The deletion must not cover r itself, so r takes the mode of what has covered it so far.
func (es *entries) tellDeletionLocked(key registry.Key, r *reply, asOf registry.Position) registry.Position {
	if es.cluster == nil {
		return asOf
	}
	r.mode = max(r.mode, es.gens.WorstModeSince(key, tagsOf(r.rec), asOf))
	es.tell(key, nil, asOf, registry.ModeVerify)
	return es.gens.Position()
}

// shed takes a spare copy out of a memory that is short, if the disk has it.
func (es *entries) shed(u *upstream, e *entry) {
	if !es.mem.hasRoom(0) {
		es.order.Lock()
		defer es.order.Unlock()
		es.shedLocked(u, e, false)
	}
}

// makeRoomLocked does so for what has just replaced held. A first copy goes even without a disk.
func (es *entries) makeRoomLocked(u *upstream, held *entry, out outcome) {
	if out.stored {
		es.shedLocked(u, out.entry, held.record() == nil)
	}
}

func (es *entries) shedLocked(u *upstream, e *entry, isNew bool) {
	if es.mem.hasRoom(0) || e.rec == nil || !es.isSpare(u, e, es.now()) {
		return
	}
	awaited := es.flights[e.key] != nil || es.mem.retainsLocked(e.key)
	if es.mem.peek(e.key) != e || e.unsettled() || awaited {
		return
	}
	var saved, queued bool
	if d := es.disk; d != nil && d.store.Directory() != 0 {
		saved, queued = e.savedIn.Load() == d.store.Directory(), d.findLocked(e.key) != nil
	}
	switch kept, _ := u.warm.copyOf(e.key.Name); {
	case saved, queued && !u.warm.diskTight.Load():
	case !isNew:
		return
	case queued && kept.replaces: // it takes no more room than the copy before it
	default:
		if queued {
			es.disk.enqueueLocked(e.key, nil, 0)
		}
		u.warm.noteUnsaved(e.key.Name)
	}
	es.mem.drop(e.key)
	es.mem.noteForgotten(e.index)
}

// recall brings a copy from the disk into memory, so that an answer is compared with it, and
// returns the entry that memory has then.
func (es *entries) recall(ctx context.Context, u *upstream, name string) *entry {
	if u.warm.hasRecord(name) {
		if e, _ := es.disk.lookup(ctx, u, name, true, es.now()+u.Timeout); e != nil {
			return e
		}
	}
	return es.mem.peek(registry.Key{Registry: u.Name, Name: name})
}

// dropEvictedLocked deletes the copy of a name that is gone, if only the disk has it.
func (es *entries) dropEvictedLocked(u *upstream, key registry.Key) {
	if es.disk != nil && u.warm.hasRecord(key.Name) {
		es.disk.supersedeLocked(key)
		es.disk.enqueueLocked(key, nil, 0)
	}
	u.warm.forget(key.Name)
}

// noteKeptLocked notes that e is about to replace held, which may be nil.
func (es *entries) noteKeptLocked(u *upstream, held, e *entry) {
	if e.absent() && held.record() == nil {
		es.dropEvictedLocked(u, e.key)
	}
	u.warm.note(u, e, es.now())
}

// A reply is the result of asking a registry, or a peer, for a key.
type reply struct {
	rec        *registry.Record
	hash       uint64 // of the content of rec, see setKey
	absent     bool
	deliberate bool                // only if absent: the name was deleted on purpose, so no second answer must confirm that
	excluded   bool                // only if absent: the registry cannot have the name, and was not asked
	watch      *watch              // the watch that brought the reply; nil: a fetch did
	unchanged  bool                // the registry confirmed the record that it was asked about
	directives *registry.Freshness // only if unchanged: the freshness that the registry asks for from now on; nil: the same as before
	err        *registry.UpstreamError
	noNewer    *registry.UpstreamError // why the answer is from the source's copy, although a newer one was asked for
	asked      time.Duration           // when the call began
	age        time.Duration           // how old the answer was already when the registry gave it
	evidence   registry.Evidence
	received   time.Duration
	retries    int
	try        bool          // the call was a try, see [health.Try]
	latest     bool          // the call asked for the registry's latest state, see [registry.ReadThrough]
	ownChange  bool          // nothing has invalidated the entry that is held but the change that this reply itself tells of
	searched   bool          // the disk has nothing of the key
	copied     bool          // a peer gave its copy, and asked is when the registry had confirmed that
	mode       registry.Mode // the strictest invalidation that covers it although its position does not show that, such as one on the peer

	heldFor time.Duration // only if copied: for how long the peer has had a copy
	idle    time.Duration // only if copied to a replica: for how long nobody has used the response
	before  *entry        // what the node had of the key when the fetch began; nil: nothing

	from        string // only if copied: the name of the peer
	provisional bool   // only if copied: the entry is provisional on the peer
	learned     bool   // a feed brought the record, and the registry has not confirmed it

	proved *freshness.Relay // see upstream.provedWindows; nil: no watch proves the reply

	used   bool // a client has waited for it
	spare  bool // it is the spare copy of another node
	spared bool // it has cost the registry no call, see [registry.Spare]

	since time.Duration   // a caller wants an answer that the registry has confirmed since then; 0: none does
	via   precedence.Via  // what the mode or the sender knows of its way, see reply.way
	turn  precedence.Turn // only of a parent
	final bool            // it is believed at once, even if it repeats a record that was invalidated

	firsthand    bool // only of a response: it was current after its flight had begun, see outcome
	forOneClient bool // only of a response: it must not replace the copy that other clients need
	unread       bool // only of a response: see fills.bringsUnreadList
	replaces     bool // this node has a record of the name, perhaps only on disk
	surplus      bool // it was fetched from a peer for a client, and would displace a better copy on disk

	parent  *ask.Answer // what the parent of this leaf has said; nil: no parent has
	pushed  bool        // only of a parent: this leaf has not asked for it
	awaited bool        // only of a parent: it has had its time to get a better answer
	lapsed  bool        // only of a parent: this leaf was not synced when it came
	tooOld  bool        // only of a parent: a caller wants a newer answer
}

// seal seals the record under a key, but leaves its index to entries.indexedLocked.
// That takes time, so it must be done before the caller takes the order lock.
func (r *reply) seal(u *upstream, key registry.Key) {
	r.setKey(u, key)
	if r.rec != nil && !r.copied {
		r.rec.SealHashed(0, r.hash)
	}
}

// setKey gives the record its key, and hashes its content.
func (r *reply) setKey(u *upstream, key registry.Key) {
	if r.rec != nil && !r.copied {
		r.rec.Key, r.rec.Kind = key, u.Kind
		r.hash = r.rec.ContentHash()
	}
}

// record returns the record that a reply has or confirms, or nil.
func (r *reply) record(have *registry.Record) *registry.Record {
	if r.unchanged {
		return have
	}
	return r.rec
}

// isCurrent reports whether a reply was fresh when it was given. e is its entry.
func (r *reply) isCurrent(e *entry, ttl time.Duration) bool {
	return r.age <= ttl && (!r.copied || r.received-e.confirmed <= ttl)
}

// confirmedAt returns the cache time at which the registry confirmed the reply.
func (r *reply) confirmedAt() time.Duration { return r.asked - r.age }

// aged reports whether the reply is anything less than the registry's own word
// of this moment.
func (r *reply) aged() bool { return r.age > 0 || r.evidence.Stale }

// setAge sets the evidence of a reply, and its age at r.asked. now is the cache
// time.
func (r *reply) setAge(e registry.Evidence, now time.Duration) {
	r.evidence = e
	if !e.Asked.IsZero() {
		r.age = max(r.asked-(now-e.Age()), 0)
	}
}

// relay returns what a cache in between, or the owner, has said of an old reply that it calls fresh, or nil.
func (r *reply) relay() *freshness.Relay {
	e := &r.evidence
	if r.age == 0 || !e.Relayed || e.Stale {
		return r.proved
	}
	relay := &freshness.Relay{Age: r.received - r.confirmedAt()}
	if !e.Until.IsZero() {
		relay.Fresh = e.Until.Sub(e.Asked)
	}
	return relay
}

// repeats reports whether a record has the revision of the one that is held.
func repeats(rec *registry.Record, held *entry) bool {
	if rec == nil || held.record() == nil {
		return false
	}
	return rec.Revision == held.rec.Revision && rec.Revision != (registry.Revision{})
}

func (r *reply) provenance() *provenance {
	switch {
	case r.copied:
		return &provenance{means: "peer", peer: r.from}
	case r.learned:
		return &byFeed
	case r.excluded:
		return &byExclusion
	case r.watch != nil:
		return &byWatch
	case r.evidence.Relayed:
		return &byRelay
	case r.age > 0:
		return &byAdapterCopy
	case r.unchanged:
		return &byNotModified
	}
	return &byFetch
}

// fromOwnCopy reports whether the source has answered from a copy that it keeps.
func (r *reply) fromOwnCopy() bool { return r.age > 0 && !r.evidence.Relayed }

// way returns how a reply has come.
func (r *reply) way() precedence.Via {
	switch {
	case r.via != precedence.Source:
		return r.via
	case r.watch != nil:
		return precedence.Watch
	case r.learned:
		return precedence.Feed
	case r.evidence.Relayed && r.aged():
		return precedence.Relay
	case r.latest:
		return precedence.Latest
	}
	return precedence.Source
}

// repeatsFailureOf reports whether held has noted the outage that has failed a reply. Flights of one
// name run side by side, see wanted.own, and must not lengthen the back-off once each.
func (r *reply) repeatsFailureOf(held *entry) bool {
	return r.via == precedence.Origin && held != nil && held.fails > 0 && held.failedAt > r.asked
}

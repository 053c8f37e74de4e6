package cache

import (
	"cmp"
	"errors"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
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
	flags   atomic.Uint32     // see below
	savedIn atomic.Uint32     // the store's directory that has rec; 0: none

	windows   freshness.Windows // only setWindows writes them
	relay     *freshness.Relay  // nil: no cache in between has called the answer fresh
	confirmed time.Duration     // when the last fetch that confirmed the entry began
	since     time.Duration     // since when the key has had a copy, see core.noteSinceLocked
	by        *provenance       // of that confirmation
	watch     *watch            // confirms the entry while it is live; nil: none

	*staleReasons // what speaks against the entry; never nil

	savedAt    atomic.Int64   // up to when the entry was confirmed, as the directory savedIn has it
	heardLast  atomic.Int64   // up to when it was confirmed when memory replaced it; 0: memory has not
	markedUpTo atomicPosition // mark considers the wide generations up to here
	used       atomic.Int64   // cache time of the last lookup
	hits       atomic.Uint64  // lookups that it has answered without a fetch
	misses     atomic.Uint32  // its other uses
	due        atomic.Int64   // when the refresher visits the entry; 0: never

	compared atomic.Pointer[comparison] // only of a response in an outage
}

// Flags of entries.
const (
	refreshBegun = 1 << iota // a refresh ahead of the end of the TTL was started
	unannounced              // the content came by a fetch or from a peer, and no watch has told the other nodes of it
	unfollowed               // its watch or feed has been down since it was fetched
	replaced                 // another entry took its place in memory
	passing                  // the entry is not stored, and nobody else may store its answer
	retryDue                 // its name was invalidated after a fetch had got no answer
	outlasted                // its fetch took longer than its TTL
	erased                   // it is purged, and has left the disk for good
	spare                    // it is a spare copy that may have missed a change, see freshness.Basis
	lapsed                   // the copy before since had become too old for an outage
	woken                    // it was a spare copy, and lookups now wait for its confirmation
	visited                  // a client has asked for the name, see countVisit
	revisited                // one has asked again, before the name was idle
)

// staleReasons speak against an entry. Most entries have none, so these share one
// value. A caller that changes those of an entry calls ownReasons first.
type staleReasons struct {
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
	alone    bool          // see health.Backoff
	nextTry  time.Duration // no fetch begins before this, unless the registry has come back
}

// passed is what stays of an answer that the registry forbade to keep.
type passed struct {
	hash uint64           // of its content, so that the index changes only with that
	have *registry.Record // if it only confirmed a record: that one, for the next conditional request
}

// errNotStored takes the place of the failure in an entry whose last answer the
// registry forbade to keep. Like a failure, such an entry is never served, and
// goes neither to the disk nor to peers. No fetch has failed, so none is held up.
var errNotStored = &registry.UpstreamError{Err: errors.New("the registry allows no cache to store its answer"), Harmless: true}

var errOldAnswer = errors.New("its answer is not fresh: it comes from an old replica, or from a cache in between")

// Entries without any share noReasons, and those that came from disk share
// fromDisk. Nobody changes these.
var (
	noReasons staleReasons
	fromDisk  = staleReasons{disk: true}
)

// ownReasons gives the entry a copy of its staleReasons that may be changed. The
// entry must be unpublished.
func (e *entry) ownReasons() {
	own := *e.staleReasons
	e.staleReasons = &own
}

// record returns the record of e, or nil. Like absent and known, it takes a nil entry.
func (e *entry) record() *registry.Record {
	if e == nil {
		return nil
	}
	return e.rec
}

// absent reports whether e proves absence.
func (e *entry) absent() bool { return e != nil && e.rec == nil && e.failure == nil }

// known reports whether e holds an answer of the registry, and not only a
// failure.
func (e *entry) known() bool { return e.record() != nil || e.absent() }

// answered reports whether e is known, or is left of an answer that must not be stored.
func (e *entry) answered() bool { return e.known() || e.passed != nil }

// denied reports whether the registry's last answer was an absence. A fetch may have failed since,
// and e may be nil.
func (e *entry) denied() bool { return e != nil && e.rec == nil && e.index != 0 && e.passed == nil }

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

// backoff returns the pause after the failed fetches of e, which may be nil. An answer that was old
// when it came counts as a failure. Unless its sender called it stale, the same would come again.
func (e *entry) backoff() health.Backoff {
	if e == nil {
		return health.Backoff{}
	}
	answered := e.failure == nil || e.failure.Err == errOldAnswer
	return health.Backoff{Failures: e.fails, At: e.failedAt, Until: e.nextTry, Err: e.failure, Alone: e.alone, Firm: answered && !e.calledStale}
}

// setBackoff is the inverse of backoff. e must be unpublished, and own its reasons.
func (e *entry) setBackoff(b health.Backoff) {
	e.failure, e.fails, e.failedAt, e.nextTry, e.alone = b.Err, b.Failures, b.At, b.Until, b.Alone
}

// endBackoff allows one fetch after an invalidation of the name, because somebody has
// probably reached the registry to change it. A registry that has refused is left alone.
func (e *entry) endBackoff(m registry.Mode) {
	silent := e.failure != nil && e.failure.RetryAfter == 0 && health.NoAnswer(e.failure)
	if m >= registry.ModeVerify && silent {
		e.flags.Or(retryDue)
	}
}

// countHit counts a lookup that the entry has answered without a fetch.
func (e *entry) countHit(now time.Duration) {
	e.hits.Add(1)
	e.touch(now)
}

// countMiss counts any other use of the entry.
func (e *entry) countMiss(now time.Duration) {
	e.misses.Add(1)
	e.touch(now)
}

// clientHits leaves out the lookups that have found a marker, since their requests went to the origin.
func (e *entry) clientHits() uint64 {
	if isMarker(e.rec) {
		return 0
	}
	return e.hits.Load()
}

func (e *entry) touch(now time.Duration) {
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
		confirmed: e.confirmed, since: e.since, by: e.by, watch: e.watch, staleReasons: e.staleReasons}
	n.mark.Store(e.mark.Load())
	n.markedUpTo.Store(e.markedUpTo.Load())
	n.flags.Store(e.flags.Load() & (unannounced | unfollowed | outlasted | erased | spare | lapsed))
	n.takeUse(e)
	return n
}

// takeUse copies the counters of use from the entry that e replaces.
func (e *entry) takeUse(old *entry) {
	e.used.Store(old.used.Load())
	e.hits.Store(old.clientHits())
	e.misses.Store(old.misses.Load())
	e.due.Store(old.due.Load())
	e.flags.Or(old.flags.Load() & (visited | revisited))
}

// lastUse returns when the entry was last used or confirmed.
func (e *entry) lastUse() time.Duration { return max(time.Duration(e.used.Load()), e.confirmedAt()) }

// countVisit counts a lookup, as far as is needed to know whether clients come back for the name.
func (e *entry) countVisit() {
	switch flags := e.flags.Load(); {
	case flags&visited == 0:
		e.flags.Or(visited)
	case flags&revisited == 0:
		e.flags.Or(revisited)
	}
}

// forgetVisits lets the count begin anew if the name has been idle. It must precede the note of a use.
func (e *entry) forgetVisits(u *upstream, now time.Duration) {
	if now-time.Duration(e.used.Load()) >= u.policy.Idle {
		e.flags.And(^uint32(visited | revisited))
	}
}

// noteUse sets the counters of use of an entry that was made of r, and replaces held, which may be nil.
func (e *entry) noteUse(u *upstream, held *entry, r *reply) {
	kept := u.keeps(e.key.Name)
	switch {
	case held != nil:
		e.takeUse(held)
	case kept:
		e.used.Store(int64(never))
	case e.rec != nil:
		e.used.Store(int64(r.received - min(r.idle, longAgo)))
	}
	if kept && r.used {
		e.used.Store(int64(r.received))
	}
	if r.used { // the lookup may have found no entry to count on
		e.flags.Or(visited)
	}
}

// makeSpare keeps e from being fresh until it is confirmed. e must be unpublished.
func (e *entry) makeSpare(u *upstream) {
	e.flags.Or(spare)
	u.setWindows(e)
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
	heard := e.watch.lastHeard()
	if last := e.heardLast.Load(); last != 0 { // the watch may have confirmed the successor since the caller got e
		heard = time.Duration(last)
	}
	return max(e.confirmed, heard)
}

// noteReplaced notes that another entry has taken the place of e.
func (e *entry) noteReplaced() {
	e.heardLast.Store(cmp.Or(int64(e.confirmedAt()), -1))
	e.flags.Or(replaced)
}

const (
	entryOverhead   = 400 // bytes of the entry itself, its node in memory and its place in the refresher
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

// unsettled reports whether the registry has yet to confirm its last answer.
func (e *entry) unsettled() bool { return e.empties > 0 || e.behindSince > 0 || e.provisional > 0 }

// restsOn reports whether e has the record that a watch has reported, and lacks nothing that the same report would
// give it again. e may be nil.
func (e *entry) restsOn(w *watch, r report) bool {
	if e.record() == nil || e.watch != w || e.rec.Hash() != r.hash {
		return false
	}
	return e.undoubted() && e.flags.Load()&(unannounced|spare) == 0
}

// supersedes reports whether e is at least as new as an entry that a lookup has served.
// That may be nil.
func (e *entry) supersedes(served *entry) bool {
	return served == nil || e.asOf >= served.asOf && served.flags.Load()&passing == 0
}

func tagsOf(rec *registry.Record) []string {
	if rec == nil {
		return nil
	}
	return rec.Tags
}

// If the registry gives the same answer after an invalidation as before, the
// answer may come from a server that lags behind. So the entry is provisional,
// and the registry is asked again after each of these pauses.
var provisionalPauses = [...]time.Duration{time.Second, 2 * time.Second, 4 * time.Second}

// makeProvisional makes e provisional, so that the registry is asked again after
// provisionalPauses[step]. If there is no such pause, e is believed and stays
// as it is. So it does if a watch keeps the source's own copy in step: each
// further fetch would only read that copy again, and find it older than its TTL.
func (e *entry) makeProvisional(u *upstream, step int) {
	inStep := e.watch != nil && (u.can.Replica || u.polled) || e.watchedAtSource()
	if step < len(provisionalPauses) && !inStep {
		e.ownReasons()
		e.provisional = step + 1
		u.setWindows(e)
	}
}

// watchedAtSource reports whether e is from a polled source whose watch works, here or on the owner.
func (e *entry) watchedAtSource() bool { return e.relay != nil && e.relay.Watched }

// unconfirmed returns a copy of e without its watch, for a registry that
// answered and said something else than e.
func (e *entry) unconfirmed() *entry {
	n := e.clone()
	n.confirmed, n.by, n.watch = e.confirmedAt(), e.confirmedBy(), nil
	n.ownReasons()
	n.failure, n.fails = nil, 0
	return n
}

// notePartial notes whether e, which was made of r, may lack something. A record
// that was whole stays so when a partial answer repeats it. e must be
// unpublished.
func (e *entry) notePartial(held *entry, r *reply) {
	if r.evidence.Partial && (!held.whole() || held.rec.Hash() != e.rec.Hash()) {
		e.ownReasons()
		e.partial = true
	}
}

// whole reports whether e has a record that is not partial. e may be nil.
func (e *entry) whole() bool { return e.record() != nil && !e.partial }

// confirmable returns the record that the registry may be asked to confirm, or
// nil.
func (e *entry) confirmable() *registry.Record {
	if e.passed != nil {
		return e.passed.have
	}
	return e.rec
}

// paceOld adapts e, which was made of r, to how old that was when it came. The
// source would give the same answer again, so e is not fetched again at once.
// e must be unpublished.
func (e *entry) paceOld(u *upstream, held *entry, r *reply) {
	if !r.aged() {
		return
	}
	left := e.confirmed + e.windows.Fresh - r.received
	valid := !r.evidence.Stale && e.mode() == registry.ModeNone
	lasts := e.confirmedLive(r.received) || left > u.ahead(e.windows.Fresh)
	if r.watch != nil || valid && lasts {
		return
	}
	e.ownReasons()
	onlySlow := u.polled && !r.evidence.Relayed && !r.evidence.Stale // a poll may take longer than a TTL
	if valid && left >= 0 || onlySlow {
		e.nextTry = r.received + max(left, u.policy.Recheck.Min)
		e.flags.Or(refreshBegun)
		return
	}
	e.calledStale = r.evidence.Stale
	e.setBackoff(u.backOffOld(r.received, held.backoff()))
	if e.rec != nil { // an absence with a failure would be no absence
		e.failure = &registry.UpstreamError{Registry: u.Name, Err: errOldAnswer}
	}
}

// noteUnannounced notes whether the entry's content came by a fetch or from a
// peer. If so, a watch on this node that later sees the same content has yet to
// tell the other nodes of it.
func (e *entry) noteUnannounced(held *entry, r *reply, unchanged bool) {
	switch {
	case r.watch != nil, r.copied && e.watchedAtSource(): // the watch of this node or of the owner tells them
	case unchanged:
		e.flags.Or(held.flags.Load() & unannounced)
	default:
		e.flags.Or(unannounced)
	}
}

// negative reports whether the entry is of the sort that invented names leave behind.
func (e *entry) negative() bool {
	return e.rec == nil || e.rec.Kind == registry.KindResponse && mirror.IsNegative(e.rec)
}

// noteUnfollowed notes in an unpublished entry whether nobody follows its name.
func (e *entry) noteUnfollowed(u *upstream) {
	if u.unfollowed(e.key.Name) {
		e.flags.Or(unfollowed)
	}
}

// takeFailure copies the failure that held carries, if there is one, to e.
// e must be unpublished.
func (e *entry) takeFailure(held *entry) {
	if held == nil || held.failure == nil {
		return
	}
	e.ownReasons()
	e.setBackoff(held.backoff())
	e.used.Store(max(e.used.Load(), held.used.Load()))
	e.due.Store(held.due.Load())
}

// noteSaved notes that a directory has the record, and when it was last
// confirmed there.
func (e *entry) noteSaved(directory uint32, confirmedAt time.Duration) {
	e.savedAt.Store(int64(confirmedAt))
	e.savedIn.Store(directory)
}

// confirmedBy returns the provenance of what confirmedAt returns.
func (e *entry) confirmedBy() *provenance {
	switch {
	case e.disk || e.by == nil:
		return &byDisk
	case e.confirmedAt() > e.confirmed:
		return &byWatch
	}
	return e.by
}

// arrival says how the entry came from a parent. It is zero if it came from the disk.
func (e *entry) arrival() ask.Arrival {
	if e.by == nil {
		return ask.Arrival{}
	}
	return e.by.arrival
}

// pastBound reports whether the age of an entry is above the bound that is set now.
func (e *entry) pastBound(now time.Duration) bool { return now-e.confirmedAt() > e.windows.Serve }

// leftOver reports whether an entry is only there because the disk has not needed its space.
func (e *entry) leftOver(now time.Duration) bool { return e.disk && e.pastBound(now) }

// undoubted reports whether nothing speaks against an entry.
func (e *entry) undoubted() bool {
	return e.staleReasons == &noReasons && e.mode() == registry.ModeNone && e.flags.Load()&unfollowed == 0
}

// endsDoubtOf reports whether e, which has the content of held, lacks what shortens its freshness.
// An owner that answers from a replica has no younger copy, so held would stay stale without it.
func (e *entry) endsDoubtOf(held *entry, r *reply) bool {
	followedAgain := held.flags.Load()&^e.flags.Load()&(unfollowed|spare) != 0
	settled := held.provisional > 0 && !r.provisional
	return followedAgain || settled
}

// withdraws reports whether the record of e says that what its name had before is gone.
func (e *entry) withdraws() bool {
	emptied := e.rec.Kind == registry.KindService && len(e.rec.Instances) == 0
	return emptied || e.negative()
}

// reusable reports whether the next response may answer more than one request, as far as
// the one in e tells. e may be nil.
func (e *entry) reusable() bool {
	if e.record() == nil {
		return true
	}
	return e.windows.Fresh > 0 && e.flags.Load()&outlasted == 0 && !isMarker(e.rec)
}

// noteOutlasted notes whether the response in e was already stale when it came.
func (e *entry) noteOutlasted(r *reply) {
	if r.firsthand && r.received-e.confirmed >= e.windows.Fresh {
		e.flags.Or(outlasted)
	}
}

// retryJitter is the share by which a pause before another try may be shorter.
const retryJitter = 0.2

func jittered(d time.Duration) time.Duration { return retry.Jitter(d, retryJitter) }

// backoff returns the pauses after failures in a row.
func (r Recheck) backoff() retry.Backoff {
	return retry.Backoff{Min: r.Min, Max: r.Max, Jitter: retryJitter}
}

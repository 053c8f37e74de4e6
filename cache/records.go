package cache

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

// recordMode is the mode of a registry on a member. Any fetch of a record is as good as another, so
// callers share it, and a peer's copy may stand in for it.
type recordMode struct {
	*fills
	// seemsDown reports whether a wait for a fetch would probably be in vain.
	seemsDown func(u *upstream, now time.Duration) bool
}

func (m *recordMode) lookup(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration) (f found) {
	if v.Servable() && v.Within(q.MaxAge) {
		m.answerStale(ctx, u, q, e, v, now, until, &f)
	} else {
		m.answerMiss(ctx, u, q, e, v, now, until, &f)
	}
	mayBeginWatch := e == nil || e.watch == nil
	if mayBeginWatch && !q.Aside && f.rec != nil {
		u.watchOf(q.Name).noteUse(now)
	}
	missed := f.class == classDown && !q.Aside && !q.OnlyCached
	if missed && u.spares(q.Name) && u.listed(q.Name) {
		u.warm.noteWanted(q.Name)
	}
	return f
}

// answerMiss answers a lookup for which memory has no entry that may be served
// as it is. It asks the disk and then the registry. e is the entry that memory
// has, or nil. If e is only too old for q, ErrTooOld says so in case the
// registry fails.
func (m *recordMode) answerMiss(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration, f *found) {
	disk, patient := diskUnasked, false
	// A watch that has just begun reports no deletions, and ends only the records in memory. So one on
	// disk must be found and ended by a fetch, or it would come back in the next outage.
	if m.disk != nil && !e.known() && (u.provesByWatch() || !u.lacks(q.Name, now)) {
		var got *entry
		patient = q.OnlyCached || u.health.Open() || u.backingOff(e, now)
		got, disk = m.disk.lookupFor(ctx, u, q, patient, until)
		if got != nil {
			m.answerFromDisk(ctx, u, q, got, until, f)
			return
		}
		now = m.now()
	}
	usable := e != nil && v.Servable() // e may be served, but is older than the query allows
	insists := !q.OnlyCached && m.purgedSinceFailure(u, q.Name, e)
	gate, answered := health.Go, !insists && m.answerUnasked(u, q, e, usable, now, f)
	if !insists && !answered {
		gate, answered = m.answerMissInPause(u, q, e, usable, now, f)
	}
	if answered {
		if f.class == classDown && disk == diskLate && !patient { // the registry has failed meanwhile
			m.answerFromLateDisk(ctx, u, q, until, f)
		}
		return
	}
	var notBefore time.Duration
	if q.MaxAge >= 0 {
		notBefore = now - q.MaxAge
	}
	switch {
	case usable:
		f.fwd = registry.ForwardRequest
	case e.record() != nil:
		f.fwd = registry.ForwardStale
	}
	wait := m.missUntil(ctx, u, q, e, now, until)
	out, collapsed, ended := m.fetchNow(ctx, u, q.Name, wanted{disk: disk, notBefore: notBefore, needed: callerOf(q, usable) == health.NeedyClient, try: gate == health.Try,
		seen: e, used: !f.atRest, client: clientOf(q), until: until}, wait)
	if passedOver := !ended && out.err == nil && wait < until; passedOver {
		u.noteWait(health.Waited{Since: now}, m.now())
	}
	failed := !ended || out.err != nil
	purged := e != nil && e.mode() == registry.ModeHard
	switch {
	case failed && disk == diskLate && m.answerFromLateDisk(ctx, u, q, until, f):
	case failed && purged && m.answerInOutage(u, q, m.mem.peek(e.key), f): // another flight has just replaced e
	case !ended && out.err == nil:
		err := u.tooSlow()
		if last := e.backoff(); last.Err != nil && now < last.Until { // it says more, and is what the pause would have answered
			err = last.Err
		}
		f.fail(err, 0)
		f.tooOld(e, usable)
	case out.err != nil:
		f.fwdStatus = out.err.Status
		f.fail(out.err, out.err.RetryAfter)
		f.tooOld(e, usable)
	case m.answerFromFetch(u, out, f):
		f.collapsed = collapsed
		inGrace := out.entry.empties > 0 && registry.IsReadThrough(ctx) // the registry has answered, and Policy.Empty keeps the record
		if q.MaxAge >= 0 && f.age > m.now()-notBefore && !inGrace {
			*f = found{fwd: f.fwd, fwdStatus: f.fwdStatus, withheld: f.rec != nil} // the entry was kept although the registry gave another answer
			f.fail(registry.ErrTooOld, 0)
		}
	default:
		f.fail(&registry.UpstreamError{Registry: u.Name, Err: errOverrun}, 0)
	}
}

// callerOf returns who asks. usable says that there is a copy to fall back on.
func callerOf(q *registry.Query, usable bool) health.Caller {
	switch {
	case q.Aside: // no client has asked for this very name
		return health.Node
	case usable:
		return health.Client
	}
	return health.NeedyClient
}

// admit asks the monitor whether a lookup may fetch.
func (m *recordMode) admit(u *upstream, q *registry.Query, usable bool, b health.Backoff, now time.Duration) health.Gate {
	viaOwner := u.health.Pausing(now) && m.peers.ownerReaches(u, q.Name)
	return u.health.Admit(now, health.Request{Caller: callerOf(q, usable), Name: q.Name, Backoff: b, ViaOwner: viaOwner})
}

func (*recordMode) admitLocked(context.Context, *flight, wanted, *entry) error { return nil }

// fetch is ask, but takes the answer of an overdue call if nothing else comes first.
func (m *recordMode) fetch(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	if f.up.Patience <= f.up.Timeout {
		return m.ask(ctx, f, h)
	}
	meanwhile, cancel := context.WithCancel(ctx)
	defer cancel()
	f.answered = cancel
	r, asOf := m.ask(meanwhile, f, h)
	if r.err == nil || f.overdue.Load() == nil {
		return r, asOf
	}
	return m.awaitOverdue(ctx, f, h, r, asOf, func() (reply, registry.Position) { return m.ask(meanwhile, f, h) })
}

// ask tries the owner or the registry, then the next owner, and then any peer.
func (m *recordMode) ask(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	ctx = m.sinceInvalidation(ctx, f, h)
	r, asOf, copied := m.askOwnerOrSource(ctx, f, h, m.askSource)
	if r.err != nil && r.err.Err == errLeftToOwner {
		return r, asOf
	}
	if r.err != nil && m.mayFailOver(ctx, f, r.err) {
		other, known, ok := m.failOver(ctx, f, h)
		if ok {
			r, asOf, copied = other, known, true
		}
	}
	if copied {
		f.up.flaws.forget(f.key.Name) // the owner reports the flaws of this name
	}
	askedPeers := !f.direct
	givenUp := errors.Is(ctx.Err(), context.Canceled)
	if r.err != nil && (!h.known || h.mayLackChange && !givenUp) && !isLate(r.err) {
		askedPeers = m.opts.Cluster != nil
		other, known, ok := m.peers.askAny(ctx, f)
		noBetter := ok && h.known && m.peers.invalidated(f.key, &other, known)
		if ok && !noBetter && m.mayBorrow(f.up, f.key, &other, known) {
			r, asOf = other, known
		}
	}
	if askedPeers {
		m.backOffFromPeers(ctx, &r)
	}
	return r, asOf
}

func (m *recordMode) failOver(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, ok bool) {
	r, asOf, ok = m.askFailoverOwner(ctx, f, h)
	if ok || h.invalidated < registry.ModeHard {
		return r, asOf, ok
	}
	// What is held must not be served, so a stale copy is better than an error.
	r, asOf, ok = m.peers.askAny(ctx, f)
	return r, asOf, ok && m.mayBorrow(f.up, f.key, &r, asOf)
}

func (*recordMode) callAdapter(ctx context.Context, f *flight, have *registry.Record) (*registry.Record, error) {
	return f.up.Source.Lookup(ctx, f.up.upstreamName(f.key.Name), have)
}

func (m *recordMode) noteResult(f *flight, r *reply) {
	f.up.flaws.noteReply(f.key.Name, r, r.err != nil && !m.peers.owns(f.up, f.key.Name))
}

func (m *recordMode) store(_ context.Context, f *flight, h holding, r reply, asOf registry.Position) outcome {
	return m.storeReply(f, r, h.have, asOf, m.storeLocked)
}

func (m *recordMode) storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	r.since = time.Duration(f.since.Load())
	if m.purgedInFlightLocked(u, f, &r, have, asOf) {
		return m.unstoredLocked(f.key, held, &r, have, asOf)
	}
	out := m.entries.storeLocked(u, f.key, held, r, have, asOf)
	out.timely = m.timelyLocked(out.entry)
	return out
}

// answerFromFetch answers from the result of a flight. It returns false if that
// may not be served.
func (m *recordMode) answerFromFetch(u *upstream, out outcome, f *found) bool {
	e := out.entry
	if !e.known() {
		return false
	}
	now := m.now()
	v := m.evaluate(u, e, now)
	if v.State != freshness.Fresh {
		// A watch may have brought newer content meanwhile.
		if held := m.mem.get(e.key); held != nil && held != e && held.asOf >= e.asOf {
			if newer := m.evaluate(u, held, now); newer.State == freshness.Fresh {
				e, v = held, newer
			}
		}
	}
	// Those who waited get an absence, and an answer that was fresh when it was given.
	forWaiters := e.rec == nil || out.current
	purged := e.mode() == registry.ModeHard && !out.timely
	if !v.Servable() && (!forWaiters || purged) {
		return false
	}
	if !f.atRest {
		e.countMiss(now)
	}
	f.serve(e, v)
	if out.current && u.lacksTTL(e) && v.Reason == freshness.PastTTL { // it lacks a TTL only for later lookups
		f.stale = false
	}
	f.stored, f.fwdStatus = out.stored, out.fwdStatus
	if out.copied {
		f.details |= registry.DetailPeer
	}
	return true
}

// answerFromDisk answers from an entry that was read from disk.
func (m *recordMode) answerFromDisk(ctx context.Context, u *upstream, q *registry.Query, e *entry, until time.Duration, f *found) {
	now := m.now()
	v := m.evaluate(u, e, now)
	if q.Aside && m.answerGlance(u, q, e, v, f) {
		return
	}
	m.wake(u, q, e, now)
	young := v.Within(q.MaxAge)
	switch {
	case v.State == freshness.Fresh && young:
		e.countHit(now)
		f.serve(e, v)
		f.hit = true
	case v.Servable() && young:
		m.answerStale(ctx, u, q, e, v, now, until, f)
	default:
		m.answerMiss(ctx, u, q, e, v, now, until, f)
	}
}

// answerFromLateDisk waits for the disk again, after the registry could not
// answer either. It reports whether there is an entry that may be served.
func (m *recordMode) answerFromLateDisk(ctx context.Context, u *upstream, q *registry.Query, until time.Duration, f *found) bool {
	e, _ := m.disk.lookup(ctx, u, q.Name, true, until)
	return m.answerInOutage(u, q, e, f)
}

// answerInOutage answers with an entry, which may be nil, if an outage allows that, and reports whether it did.
func (m *recordMode) answerInOutage(u *upstream, q *registry.Query, e *entry, f *found) bool {
	if e.record() == nil {
		return false
	}
	now := m.now()
	m.updateMark(u, e)
	v := u.freshness.Evaluate(u.factsOf(e, now).InOutage())
	if !v.Servable() || !v.Within(q.MaxAge) {
		return false
	}
	f.serveStale(e, v, now, registry.DetailSIE)
	return true
}

// answerUnasked answers a miss if the registry need not be asked, or the query
// forbids that. It reports whether it did.
func (m *recordMode) answerUnasked(u *upstream, q *registry.Query, e *entry, usable bool, now time.Duration, f *found) bool {
	if index, v := u.provenAbsence(now); !usable && u.lacks(q.Name, now) && v.Within(q.MaxAge) {
		f.class, f.hit, f.index, f.age, f.ttl = classAbsent, true, index, v.Age, v.TTL
		if e != nil {
			f.index = max(f.index, e.index)
		}
		f.details |= registry.DetailNegative
		return true
	}
	switch {
	case q.OnlyCached && usable:
		f.fail(registry.ErrTooOld, 0)
		f.withheld = e.rec != nil
		return true
	case q.OnlyCached:
		f.notCached(u, q)
		return true
	}
	return false
}

// answerMissInPause answers a miss if the name or the registry has failed too lately for a fetch.
// Otherwise it returns the gate for that fetch.
func (m *recordMode) answerMissInPause(u *upstream, q *registry.Query, e *entry, usable bool, now time.Duration, f *found) (_ health.Gate, answered bool) {
	// If no fetch has failed, e is an absence that was old when it came. The source would give the
	// same one again, so that is the answer, unless the caller or an invalidation wants a newer one.
	backoff, v := u.backoffOf(e), freshness.Unknown()
	if backoff.Failures > 0 && e.failure == nil {
		v = m.evaluate(u, e, now)
		if e.mode() > registry.ModeNone || !v.Within(q.MaxAge) {
			backoff = health.Backoff{}
		}
	}
	backsOff := u.health.Pause(now, backoff) > 0
	if !backsOff && u.health.Pausing(now) && u.excludes(q.Name) {
		return health.Go, false
	}
	gate := m.admit(u, q, usable, backoff, now)
	if gate != health.Hold && gate != health.TryBehind {
		return gate, false
	}
	peersMayHelp := m.opts.Cluster != nil && (!e.known() || m.peers.asksOwner(u, q.Name))
	switch {
	case backsOff && e.failure == nil:
		f.serveStale(e, v, now, 0)
	case backsOff:
		f.fail(e.failure, u.health.RetryIn(now, backoff))
		f.tooOld(e, usable)
	case peersMayHelp && !usable:
		return health.Hold, false
	default:
		refusal := u.health.Refusal(now)
		f.fail(refusal, refusal.RetryAfter)
		f.tooOld(e, usable)
	}
	if gate == health.TryBehind {
		m.startFetch(u, q.Name, wanted{seen: mustFetch, try: true})
	}
	return gate, true
}

package cache

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/registry"
)

// recordMode is the mode of a registry on a member. Any fetch of a record is as good as another, so
// callers share it, and a peer's copy may stand in for it.
type recordMode struct {
	*fills
	// seemsDown reports whether a wait for a fetch would probably be in vain.
	seemsDown func(u *upstream, now time.Duration) bool
	// invalidate is Cache.invalidate. A leaf has none, because only its parent logs in.
	invalidate func(context.Context, *registry.Invalidation) (registry.Position, error)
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
	if f.up.HardTimeout <= f.up.Timeout {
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
	r, asOf, copied := m.askOwnerOrSource(ctx, f, h)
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
		f.up.dataErrors.forget(f.key.Name) // the owner reports the data errors of this name
	}
	askedPeers := !f.direct
	givenUp := errors.Is(ctx.Err(), context.Canceled)
	if r.err != nil && (!h.known || h.mayLackChange && !givenUp) && !isLate(r.err) {
		askedPeers = m.cluster != nil
		other, known, ok := m.peers.askAny(ctx, f)
		noBetter := ok && h.known && m.peers.invalidated(f.key, &other, known)
		if ok && !noBetter && m.mayUsePeerCopy(f.up, f.key, &other, known) {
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
	return r, asOf, ok && m.mayUsePeerCopy(f.up, f.key, &r, asOf)
}

func (m *recordMode) askBeyondOwner(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	return m.askSource(ctx, f, h.have)
}

func (*recordMode) callAdapter(ctx context.Context, f *flight, have *registry.Record) (*registry.Record, error) {
	return f.up.Source.Lookup(ctx, f.up.upstreamName(f.key.Name), have)
}

func (m *recordMode) noteResult(f *flight, r reply) (firsthand bool) {
	m.endIfRefused(f.up, f.key, r.err)
	if !f.up.failsAsWhole(r.err) {
		f.up.dataErrors.noteReply(f.key.Name, &r, r.err != nil && !m.peers.owns(f.up, f.key.Name))
	}
	return false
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
	peersMayHelp := m.cluster != nil && (!e.known() || m.peers.asksOwner(u, q.Name))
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

// answerStale answers from an entry that is not fresh, but may be served.
// Depending on its state, it waits for a fetch first, lets one run in the
// background, or starts none.
func (m *recordMode) answerStale(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration, f *found) {
	switch {
	case q.OnlyCached && e.windows.Ended(v.Age) && !u.failing(e):
		f.notCached(u, q)
		return
	case q.OnlyCached:
		f.serveStale(e, v, now, 0)
		return
	case e.empties > 0 && now < e.nextTry && e.mode() == registry.ModeNone:
		f.serveStale(e, v, now, 0) // the refresher asks again when Policy.Empty says so
		return
	case e.unsynced && u.backingOff(e, now):
		f.serveStale(e, v, now, 0)
		return
	}
	if gate := m.admit(u, q, true, u.backoffOf(e), now); gate != health.Go {
		m.answerStaleInPause(ctx, u, q, e, v, gate, now, until, f)
		return
	}
	wait := until
	if e.flags.Load()&woken != 0 && e.mode() <= registry.ModeSoft && !e.windows.Ended(v.Age) {
		wait = min(until, now+m.confirmWait(u, v, now))
	} else if v.State == freshness.Stale {
		wait = min(until, now+m.verifyWait(u))
		if u.policy.Verify == 0 || e.mode() == registry.ModeSoft {
			m.fetchSoon(u, e.key.Name, e)
			f.serveStale(e, v, now, registry.DetailSWR)
			return
		}
	} else if u.standsIn(e, now) {
		wait = min(until, now+m.verifyWait(u))
	}
	waiting, stop := m.unlessSilent(ctx, u, e, now, wait)
	defer stop()
	out, collapsed, ended := m.fetchNow(waiting, u, e.key.Name, wanted{seen: e, used: !f.atRest, client: clientOf(q), until: until}, wait)
	if !ended && out.err == nil {
		u.noteWait(health.Waited{Since: now}, m.now())
	}
	late := !ended || isLate(out.err)
	leftToOwner := out.err != nil && out.err.Err == errLeftToOwner
	ownerDoubts := leftToOwner && v.State == freshness.Stale && e.mode() == registry.ModeSoft
	switch {
	case ended && out.err == nil && m.answerFromFetch(u, out, f):
		f.collapsed, f.fwd = collapsed, registry.ForwardStale
	case ownerDoubts: // nothing has failed, so the details are those of a lookup that has not waited
		m.fallBack(u, e, now-v.Age, registry.DetailSWR, out.err, f)
	case !late:
		m.fallBack(u, e, now-v.Age, registry.DetailSIE, out.err, f)
	case v.State == freshness.Stale:
		m.fallBack(u, e, now-v.Age, registry.DetailSWR|registry.DetailVerifyTimeout, out.err, f)
	default:
		m.fallBack(u, e, now-v.Age, registry.DetailSIE|registry.DetailVerifyTimeout, out.err, f)
	}
}

// answerStaleInPause answers from e while its name or its registry fails. Only a lookup that looks for
// the registry's return waits for a fetch, and only briefly.
func (m *recordMode) answerStaleInPause(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, gate health.Gate, now, until time.Duration, f *found) {
	w := wanted{seen: mustFetch, try: gate.Tries()}
	switch {
	case gate == health.Hold:
		if !u.backingOff(e, now) && m.peers.asksOwner(u, e.key.Name) { // the owner's breaker may allow a call
			m.startFetch(u, e.key.Name, w)
		}
	case gate == health.TryBehind || e.mode() == registry.ModeSoft:
		m.startFetch(u, e.key.Name, w)
	default:
		w.used, w.client, w.until = !f.atRest, clientOf(q), until
		out, collapsed, ended := m.fetchNow(ctx, u, e.key.Name, w, min(until, now+m.verifyWait(u)))
		if ended && out.err == nil && m.answerFromFetch(u, out, f) {
			f.collapsed, f.fwd = collapsed, registry.ForwardStale
			return
		}
		m.fallBack(u, e, now-v.Age, registry.DetailSIE, out.err, f)
		return
	}
	f.serveStale(e, v, now, registry.DetailSIE)
}

// fallBack answers from e after a fetch that brought nothing in time. It looks
// at the state of e again, since a hard invalidation may have come meanwhile. The
// age still counts from confirmed, because a watch that has replaced e meanwhile
// confirms only the new entry.
func (m *recordMode) fallBack(u *upstream, e *entry, confirmed time.Duration, d registry.Details, err *registry.UpstreamError, f *found) {
	now := m.now()
	m.updateMark(u, e)
	facts := u.factsOf(e, now)
	facts.Age, facts.Watched = max(facts.Age, now-confirmed), false
	facts.Failing = u.failing(e) || err != nil && !isLate(err)
	// A value that has expired needs a registry that fails or hangs. A caller in a
	// hurry, or a rate that is used up, is not enough.
	permitted := !facts.Ended(facts.Age) || facts.Failing
	if !permitted && err == nil {
		permitted = m.fetchHangs(u, e.key)
	}
	switch v := u.freshness.Evaluate(&facts); {
	case v.Servable() && permitted:
		f.serveStale(e, v, now, d)
	case err != nil:
		f.fail(err, err.RetryAfter)
	case e.mode() < registry.ModeHard:
		f.fail(u.tooSlow(), 0)
	default:
		f.fail(&registry.UpstreamError{Registry: u.Name, Err: errOverrun}, 0)
	}
}

// fetchHangs reports whether the flight of a key has outlasted the registry's timeout.
func (m *recordMode) fetchHangs(u *upstream, key registry.Key) bool {
	m.order.Lock()
	defer m.order.Unlock()
	f := m.flights[key]
	return f != nil && m.now()-f.started >= u.Timeout
}

// unlessSilent returns the context for a wait from now until the given time. It ends sooner if the
// registry is silent, and e may be served instead. A value that has expired needs a failure for that.
func (m *recordMode) unlessSilent(ctx context.Context, u *upstream, e *entry, now, until time.Duration) (_ context.Context, stop func()) {
	if until-now <= silence.Brief(0) {
		return ctx, func() {}
	}
	meter := &u.health.Silence
	w := silence.Wait{Began: now, Timeout: max(until-now, silence.DefaultTimeout), Brief: silence.Brief(meter.Usual()) + m.afterParent(u)}
	waiting, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(w.Brief, func() {
		for pause := meter.Next(m.now(), w); pause > 0; pause = meter.Next(m.now(), w) {
			if retry.Sleep(waiting, pause) != nil {
				return
			}
		}
		if v := m.evaluate(u, e, m.now()); v.Servable() && !e.windows.Ended(v.Age) {
			cancel()
		}
	})
	return waiting, func() { timer.Stop(); cancel() }
}

// confirmWithin is how long a lookup waits for the confirmation of a spare copy that it may serve
// meanwhile. The copy may be minutes old, so Policy.Verify would be too short for a far registry.
const confirmWithin = time.Second

// confirmWait returns how long they do.
func (m *recordMode) confirmWait(u *upstream, v freshness.Verdict, now time.Duration) time.Duration {
	switch {
	case m.seemsDown(u, now):
		return m.verifyWait(u)
	case v.State == freshness.Fallback:
		return maxLookup
	case u.policy.Verify == 0:
		return 0
	}
	return max(confirmWithin+m.travel(), m.verifyWait(u))
}

func (m *recordMode) scan(_ context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, _, _ time.Duration) (f found, ok bool) {
	ok = m.answerGlance(u, q, e, v, &f)
	return f, ok
}

// A lookup passes the registries that lack its name before it reaches the one that has it, and asks
// all parts of a merge. One that hangs must not hold up the names of the others. So the lookup waits
// only briefly for it, and goes on with a partial answer while the fetch continues.
//
// A registry that is only slow may have the name, and would win. It is passed over only if it has
// denied the name before, if its calls fail, or if a poll takes longer than clients wait.

// missUntil returns the cache time until which a lookup waits for a registry of which it has no answer.
// e is the entry that memory has, or nil, and until is the end of the lookup's own time.
func (m *recordMode) missUntil(ctx context.Context, u *upstream, q *registry.Query, e *entry, now, until time.Duration) time.Duration {
	others := m.ups.Load().besides(u, q)
	if len(others) == 0 || e.record() != nil || u.listed(q.Name) {
		return until
	}
	denied := q.MaxAge < 0 && u.hasDenied(e)
	outlastsClients := u.polled && u.health.Silence.Length(now) >= health.ClientTimeout
	wait := m.verifyWait(u)
	switch {
	case u.fails(now), outlastsClients, denied && m.seemsDown(u, now):
	case denied:
		wait = max(wait, confirmWithin+m.travel())
	default:
		return until
	}
	if now+wait < until && slices.ContainsFunc(others, func(other *upstream) bool { return m.canAnswer(ctx, other, q.Name, now, until) }) {
		return now + wait
	}
	return until
}

// canAnswer reports whether the node has a record of a name in a registry, or will probably get one.
func (m *recordMode) canAnswer(ctx context.Context, u *upstream, name string, now, until time.Duration) bool {
	if u.listed(name) && !m.seemsDown(u, now) {
		return true
	}
	e := m.mem.peek(registry.Key{Registry: u.Name, Name: name})
	if e == nil && !u.lacks(name, now) {
		e, _ = m.disk.lookup(ctx, u, name, false, until)
	}
	return e.record() != nil && m.evaluate(u, e, now).Servable()
}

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

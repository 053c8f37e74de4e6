package cache

import (
	"errors"
	"math/bits"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

var (
	errParentStale  = errors.New("the parent has no fresh answer")
	errParentBehind = errors.New("the parent's answer is older than what this node knows")
)

// storeLocked is a storeFunc.
func (l *leaf) storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	if r.err != nil {
		return l.entries.storeLocked(u, f.key, held, r, have, asOf)
	}
	return l.storeFromParentLocked(u, f.key, held, r, asOf)
}

// storeFromParentLocked stores a reply of the parent that is no failure.
func (l *leaf) storeFromParentLocked(u *upstream, key registry.Key, held *entry, r reply, asOf registry.Position) outcome {
	a, mode := r.parent, l.gens.WorstModeSince(key, tagsOf(r.rec), asOf)
	if mode == registry.ModeNone && !l.formerShapeLocked(u) {
		asOf = l.gens.Position()
	}
	verdict, why := l.decideLocked(u, key, held, &r, nil, asOf)
	pushedOver := why == precedence.SentLater
	unkept := pushedOver || why == precedence.Purged || verdict == precedence.ServeOnce || mirror.Spares(r.rec, held.record())
	if unkept && r.firsthand {
		n, out := l.entryOfParentLocked(u, key, held, &r, asOf)
		n.raise(registry.ModeHard)
		return out
	}
	if pushedOver && u.can.Exact { // a pushed response was made for another request, and may be of any age
		n, out := l.entryOfParentLocked(u, key, held, &r, asOf)
		n.raise(max(mode, r.mode))
		return out
	}
	if pushedOver {
		return outcome{entry: held, result: "unchanged", fwdStatus: 200, current: true}
	}
	behind := verdict != precedence.Store
	switch {
	case behind && !r.awaited:
		return outcome{result: "failed"}
	case behind:
		r.err = &registry.UpstreamError{Registry: u.Name, Err: errParentBehind}
		return l.entries.storeFailureLocked(u, key, held, r)
	}
	n, out := l.entryOfParentLocked(u, key, held, &r, asOf)
	n.mark.Store(uint32(max(mode, r.mode)))
	n.pace(u, held, &r)
	if r.tooOld {
		out.result, out.err = "failed", &registry.UpstreamError{Registry: u.Name, Err: errParentStale, RetryAfter: a.RetryIn}
	}
	switch {
	case a.Stale && u.can.Exact && mirror.Displaces(n.rec, held.record()) && l.heldAnswerLocked(u, held).Usable:
		// In an outage, the parent sends the client's variant under any name. Other clients need held, as in httpLookup.borrow.
	case n.rec != nil && u.passes(n.rec):
		r.copied = false // no peer will announce that the old record is withdrawn
		l.entries.passLocked(u, held, n, &r)
	case n.rec != nil || n.mode() == registry.ModeNone || !r.pushed: // An absence that a client gets must end the record, even if it is invalidated.
		l.entries.replaceLocked(held, n)
		out.stored = true
	}
	return out
}

// entryOfParentLocked makes an entry with the parent's own windows, so that the leaf starts
// no TTL.
func (l *leaf) entryOfParentLocked(u *upstream, key registry.Key, held *entry, r *reply, asOf registry.Position) (*entry, outcome) {
	a := r.parent
	n := &entry{staleReasons: &noReasons, key: key, asOf: asOf, confirmed: r.confirmedAt(), by: &provenance{means: "peer", peer: a.From, arrival: a.Arrival, carried: a.Carried},
		relay: &freshness.Relay{Windows: freshness.Windows(a.Windows), Parent: true, Settled: a.Settled}}
	out := outcome{entry: n, result: "changed", fwdStatus: 200, current: true}
	switch {
	case r.rec != nil:
		n.rec = l.entries.indexedLocked(held, *r)
		if n.index = n.rec.Index; held != nil && held.index == n.index {
			out.result = "unchanged"
		}
	case held.absent():
		n.index, out.result, out.fwdStatus = held.index, "absent", 404
	default:
		n.index, out.result, out.fwdStatus = l.clock.Next(0), "absent", 404
	}
	n.size = charge(key, n.rec)
	u.setWindows(n)
	n.markedUpTo.Store(u.newestWide.Load())
	n.flags.Store(refreshBegun) // the refresher renews it, together with others
	n.noteOutlasted(r)
	n.noteUse(u, held, r)
	l.noteSinceLocked(u, n, held, r)
	if a.Stale || a.Partial {
		n.ownReasons()
		n.calledStale, n.unsynced, n.partial = a.Stale, a.Unsynced, a.Partial
	}
	return n, out
}

// renewAt returns when a leaf asks for an entry again. That is later than its parent renews
// the entry, and on a grid, so that several questions share a frame.
func (u *upstream) renewAt(e *entry) time.Duration {
	end, ahead := e.confirmed+e.windows.Fresh, u.ahead(e.windows.Fresh)
	if e.rec == nil || ahead < time.Millisecond {
		return end
	}
	return onGrid(end-ahead/2, ahead*2/5)
}

// onGrid makes a time earlier by less than most, so that times which are close become equal.
func onGrid(t, most time.Duration) time.Duration {
	return t.Truncate(time.Duration(1) << (bits.Len64(uint64(max(most, 1))) - 1))
}

// pace decides when the parent is asked again for an entry that is not fresh, or soon will not
// be. At once it would only give the same answer. e must be unpublished.
func (e *entry) pace(u *upstream, held *entry, r *reply) {
	a := r.parent
	staleAgain := a.Stale && held != nil && held.calledStale
	staysStale := r.awaited || a.RetryIn > 0
	if a.Mode == registry.ModeNone && staleAgain {
		staysStale = true
	}
	switch stale := a.Stale || e.mode() > registry.ModeNone; {
	case u.can.Exact: // only lookups ask, and the parent has its own back-off
		u.noteRelayed(r)
	case stale && r.spare && !r.used: // the sweep has its own back-off, and the parent's may not have come to it yet
		e.ownReasons()
		e.nextTry = r.received + u.policy.Recheck.Min
	case stale && staysStale:
		e.ownReasons()
		e.setBackoff(u.health.BackOff(r.received, held.backoff(), nil))
		e.nextTry = r.received + max(min(a.RetryIn, u.policy.Recheck.Max), u.policy.Recheck.Min)
		if e.rec != nil { // an absence with a failure would be no absence
			e.failure = &registry.UpstreamError{Registry: u.Name, Err: errParentStale}
		}
		if !a.Unsynced && !r.lapsed { // that is no fault of the registry, and the lease tells of it
			u.health.Observe(r.received, health.OldAnswer{Relayed: true, Until: e.nextTry + u.policy.Recheck.Min})
		}
	case stale:
		e.ownReasons()
		e.nextTry = r.received + leastPause
	case u.lacksTTL(e) && r.used: // if a client follows the name, the next question has it watched
	case u.renewAt(e) <= r.received+leastPause:
		e.ownReasons()
		e.nextTry = max(e.confirmed+e.windows.Fresh, r.received+u.policy.Recheck.Min)
	default:
		u.health.Observe(r.received, health.FreshAnswer{Confirmed: r.received})
	}
}

// noteRelayed notes whether a leaf's parent has sent a response that only an outage allows it to
// serve. That ends with a response which the origin has confirmed since.
func (u *upstream) noteRelayed(r *reply) {
	a := r.parent
	inOutage := a.RetryIn > 0 || r.received-r.confirmedAt() > a.Revalidate
	switch {
	case !a.Stale:
		u.health.Observe(r.received, health.FreshAnswer{Confirmed: r.confirmedAt()})
	case inOutage && !r.lapsed:
		u.health.Observe(r.received, health.OldAnswer{Relayed: true, Until: r.received + health.Lapse})
	}
}

package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// answerMiss answers a lookup for which memory has no entry that may be served
// as it is. It asks the disk and then the registry. e is the entry that memory
// has, or nil. If e is only too old for q, ErrTooOld says so in case the
// registry fails.
func (c *Cache) answerMiss(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration, f *found) {
	if u.heir != nil {
		u.noteMiss(q.Name, now)
	}
	disk, patient := diskUnasked, false
	if c.disk != nil && !e.known() && !u.lacks(q.Name, now) {
		var got *entry
		patient = q.OnlyCached || u.breaker.IsOpen() || u.backingOff(e, now)
		if got, disk = c.disk.lookup(ctx, u, q.Name, patient, until); got != nil {
			c.answerFromDisk(ctx, u, q, got, until, f)
			return
		}
		now = c.now()
	}
	usable := e != nil && v.Servable() // e may be served, but is older than the query allows
	insists := !q.OnlyCached && c.purgedSinceFailure(u, q.Name, e)
	if !insists && c.answerUnasked(u, q, e, usable, now, f) {
		if f.class == classDown && disk == diskLate && !patient { // the registry has failed meanwhile
			c.answerFromLateDisk(ctx, u, q, until, f)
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
	out, collapsed, ended := c.fills.fetchNow(ctx, u, q.Name, wanted{disk: disk, notBefore: notBefore, needed: needed(q, usable), seen: e, used: !f.atRest, client: clientOf(q)}, until)
	failed := !ended || out.err != nil
	purged := e != nil && e.mode() == registry.ModeHard
	switch {
	case failed && disk == diskLate && c.answerFromLateDisk(ctx, u, q, until, f):
	case failed && purged && c.answerInOutage(u, q, c.mem.peek(e.key), f): // another flight has just replaced e
	case !ended && out.err == nil:
		f.fail(u.tooSlow(), 0)
		f.tooOld(e, usable)
	case out.err != nil:
		f.fwdStatus = out.err.Status
		f.fail(out.err, out.err.RetryAfter)
		f.tooOld(e, usable)
	case c.answerFromFetch(u, out, f):
		f.collapsed = collapsed
		inGrace := out.entry.empties > 0 && registry.IsReadThrough(ctx) // the registry has answered, and Policy.Empty keeps the record
		if q.MaxAge >= 0 && f.age > c.now()-notBefore && !inGrace {
			*f = found{fwd: f.fwd, fwdStatus: f.fwdStatus, withheld: f.rec != nil} // the entry was kept although the registry gave another answer
			f.fail(registry.ErrTooOld, 0)
		}
	default:
		f.fail(&registry.UpstreamError{Registry: u.Name, Err: errOverrun}, 0)
	}
}

// needed reports whether a client asks for this very name, and has no copy to fall back on.
func needed(q *registry.Query, usable bool) bool { return !usable && !q.Aside }

// answerFromFetch answers from the result of a flight. It returns false if that
// may not be served.
func (c *Cache) answerFromFetch(u *upstream, out outcome, f *found) bool {
	e := out.entry
	if !e.known() {
		return false
	}
	now := c.now()
	v := c.evaluate(u, e, now)
	if v.State != freshness.Fresh {
		// A watch may have brought newer content meanwhile.
		if held := c.mem.get(e.key); held != nil && held != e && held.asOf >= e.asOf {
			if newer := c.evaluate(u, held, now); newer.State == freshness.Fresh {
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
		e.touch(now)
	}
	f.serve(e, v)
	f.stored, f.fwdStatus = out.stored, out.fwdStatus
	if out.copied {
		f.details |= registry.DetailPeer
	}
	return true
}

// answerFromDisk answers from an entry that was read from disk.
func (c *Cache) answerFromDisk(ctx context.Context, u *upstream, q *registry.Query, e *entry, until time.Duration, f *found) {
	now := c.now()
	v := c.evaluate(u, e, now)
	if q.Aside && c.answerGlance(u, q, e, v, f) {
		return
	}
	c.wake(u, e, now)
	young := v.Within(q.MaxAge)
	switch {
	case v.State == freshness.Fresh && young:
		e.touch(now)
		f.serve(e, v)
		f.hit = true
	case v.Servable() && young:
		c.answerStale(ctx, u, q, e, v, now, until, f)
	default:
		c.answerMiss(ctx, u, q, e, v, now, until, f)
	}
}

// answerFromLateDisk waits for the disk again, after the registry could not
// answer either. It reports whether there is an entry that may be served.
func (c *Cache) answerFromLateDisk(ctx context.Context, u *upstream, q *registry.Query, until time.Duration, f *found) bool {
	e, _ := c.disk.lookup(ctx, u, q.Name, true, until)
	return c.answerInOutage(u, q, e, f)
}

// answerInOutage answers with an entry, which may be nil, if an outage allows that, and reports whether it did.
func (c *Cache) answerInOutage(u *upstream, q *registry.Query, e *entry, f *found) bool {
	if e.record() == nil {
		return false
	}
	now := c.now()
	c.updateMark(u, e)
	v := u.freshness.Evaluate(u.factsOf(e, now).InOutage())
	if !v.Servable() || !v.Within(q.MaxAge) {
		return false
	}
	f.serveStale(e, v, now, registry.DetailSIE)
	return true
}

// answerUnasked answers a miss if the registry need not be asked, or must not
// be. It reports whether it did.
func (c *Cache) answerUnasked(u *upstream, q *registry.Query, e *entry, usable bool, now time.Duration, f *found) bool {
	if v := u.listedAbsence(now); !usable && u.lacks(q.Name, now) && v.Within(q.MaxAge) {
		f.class, f.hit, f.index, f.age, f.ttl = classAbsent, true, u.list.indexNow(), v.Age, v.TTL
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
	case u.backingOff(e, now) && c.answerBackingOff(u, q, e, usable, now, f):
		return true
	}
	in := u.breaker.RetryIn(now)
	if in <= time.Millisecond || u.excludes(q.Name) || c.peers.ownerReaches(u, q.Name) {
		return false
	}
	if needed(q, usable) && (u.breaker.Admits(now, q.Name) || u.mayBeSlow(now)) {
		return false
	}
	peersMayHelp := c.opts.Cluster != nil && (!e.known() || c.peers.asksOwner(u, q.Name))
	if peersMayHelp && !usable {
		return false
	}
	f.fail(u.notAsked(in), in)
	f.tooOld(e, usable)
	return true
}

// answerBackingOff answers a miss during the pause before the next fetch of e, and
// reports whether it did. If no fetch has failed, e is an absence that was old
// when it came. The source would give the same one again, so that is the answer,
// unless the caller or an invalidation wants a newer one.
func (c *Cache) answerBackingOff(u *upstream, q *registry.Query, e *entry, usable bool, now time.Duration, f *found) bool {
	if e.failure != nil {
		f.fail(e.failure, e.nextTry-now)
		f.tooOld(e, usable)
		return true
	}
	v := c.evaluate(u, e, now)
	if e.mode() > registry.ModeNone || !v.Within(q.MaxAge) {
		return false
	}
	f.serveStale(e, v, now, 0)
	return true
}

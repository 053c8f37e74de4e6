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
	disk := diskUnasked
	if c.disk != nil && (e == nil || !e.known()) && !u.lacks(q.Name, now) {
		var got *entry
		patient := q.OnlyCached || u.breaker.IsOpen() || u.backingOff(e, now)
		if got, disk = c.disk.lookup(ctx, u, q.Name, patient, until); got != nil {
			c.answerFromDisk(ctx, u, q, got, until, f)
			return
		}
		now = c.now()
	}
	usable := e != nil && v.Servable() // e may be served, but is older than the query allows
	if c.answerUnasked(u, q, e, usable, now, f) {
		return
	}
	var notBefore time.Duration
	if q.MaxAge >= 0 {
		notBefore = now - q.MaxAge
	}
	switch {
	case usable:
		f.fwd = registry.ForwardRequest
	case e != nil && e.rec != nil:
		f.fwd = registry.ForwardStale
	}
	out, collapsed, ended := c.fills.fetchNow(ctx, u, q.Name, wanted{disk: disk, notBefore: notBefore, seen: e, client: clientOf(q)}, until)
	switch {
	case (!ended || out.err != nil) && disk == diskLate && c.answerFromLateDisk(ctx, u, q, until, f):
	case !ended && out.err == nil:
		f.fail(u.tooSlow(), 0)
		f.tooOld(e, usable)
	case out.err != nil:
		f.fwdStatus = out.err.Status
		f.fail(out.err, out.err.RetryAfter)
		f.tooOld(e, usable)
	case c.answerFromFetch(u, out, f):
		f.collapsed = collapsed
		if q.MaxAge >= 0 && f.age > c.now()-notBefore {
			*f = found{fwd: f.fwd, fwdStatus: f.fwdStatus, withheld: f.rec != nil} // the entry was kept although the registry gave another answer
			f.fail(registry.ErrTooOld, 0)
		}
	default:
		f.fail(&registry.UpstreamError{Registry: u.Name, Err: errOverrun}, 0)
	}
}

// answerFromDisk answers from an entry that was read from disk.
func (c *Cache) answerFromDisk(ctx context.Context, u *upstream, q *registry.Query, e *entry, until time.Duration, f *found) {
	now := c.now()
	v := c.evaluate(u, e, now)
	e.used.Store(int64(now))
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
	if e == nil || e.rec == nil {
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
	if in := u.breaker.RetryIn(now); in > time.Millisecond && !c.peers.ownerReaches(u, q.Name) &&
		(usable || c.opts.Cluster == nil || e != nil && e.known() && !c.peers.asksOwner(u, q.Name)) {
		f.fail(u.notAsked(in), in)
		f.tooOld(e, usable)
		return true
	}
	return false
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

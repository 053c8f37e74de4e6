package cache

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// Lookup implements [registry.Engine].
func (c *Cache) Lookup(ctx context.Context, q *registry.Query) (a registry.Answer, err error) {
	if c.synced() {
		a, err = c.lookup(ctx, q)
	} else {
		a, err = c.lookupUnsynced(ctx, q)
	}
	settled := err == nil && !a.Stale || errors.Is(err, registry.ErrNotFound)
	if !q.Aside && (settled || !q.Tentative) {
		c.stats.count(&a, err)
	}
	return a, err
}

// synced reports whether this node has all invalidations that it should have.
func (c *core) synced() bool { return c.opts.Cluster == nil || c.opts.Cluster.Synced() }

// refuses reports whether this node answers nothing, because it is not synced.
func (c *core) refuses() bool { return c.opts.Unsynced == registry.UnsyncedRefuse && !c.synced() }

func (c *Cache) lookup(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	if q.MaxAge > 0 && c.parent != nil && q.Kind != registry.KindResponse {
		return c.lookupYoung(ctx, q)
	}
	return c.lookupOnce(ctx, q)
}

func (c *Cache) lookupOnce(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	now := c.now()
	us := c.ups.Load()
	until := now + q.Timeout
	if q.Timeout <= 0 {
		until = now + maxLookup
	}
	if c.unlearned(us) {
		return registry.Answer{}, &registry.LookupError{Name: strings.Clone(q.Name), Err: errUnlearned}
	}
	if q.Registry == "" {
		if len(us.order) == 1 && !us.order[0].merges() && us.order[0].joins(q.Kind) {
			return c.lookupIn(ctx, us.order[0], q, now, until)
		}
		return c.resolve(ctx, us.order, q, now, until)
	}
	u := us.byName[q.Registry]
	switch {
	case u == nil || !q.Reads.ReachIn(u.Kind, u.Name):
		return registry.Answer{}, &registry.LookupError{Name: strings.Clone(q.Name), Err: us.unknown(q.Registry, q.Reads)}
	case u.merges():
		return c.resolve(ctx, u.self[:], q, now, until)
	}
	return c.lookupIn(ctx, u, q, now, until)
}

// maxLookup bounds a lookup that has no timeout of its own.
const maxLookup = time.Minute

// lookupIn answers a lookup in a single registry that is not a merge.
func (c *Cache) lookupIn(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration) (registry.Answer, error) {
	if !u.answers(q) {
		return registry.Answer{Hit: true, Kind: u.Kind}, &registry.LookupError{Name: q.Name, Err: registry.ErrNotFound}
	}
	var f found
	c.lookupOne(ctx, u, q, now, until, &f)
	a := f.answer(u)
	if f.class == classFound {
		return a, nil
	}
	a.Record = nil
	return a, f.failure(q.Name, u.Name)
}

// lookupOne finds out what one registry that is not a merge knows of the name,
// and stores that in f.
func (c *Cache) lookupOne(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration, f *found) {
	e := c.mem.get(registry.Key{Registry: u.Name, Name: q.Name})
	if e == nil && u.can.Exact {
		c.answerHTTP(ctx, u, q, nil, until, f)
		return
	}
	if e == nil {
		if c.answerMiss(ctx, u, q, nil, freshness.Unknown(), now, until, f); !q.Aside && f.rec != nil {
			u.watchOf(q.Name).noteUse(now)
		}
		return
	}
	if !q.Aside {
		e.watch.noteUse(now)
	}
	v := c.evaluate(u, e, now)
	if q.Aside && u.heir != nil && c.answerSurvey(ctx, u, q, e, v, now, until, f) {
		return
	}
	if q.Aside && c.answerGlance(u, q, e, v, f) {
		return
	}
	if v.State == freshness.Fresh && v.Within(q.MaxAge) {
		e.touch(now)
		f.serve(e, v)
		f.hit = true
		if f.ttl < u.ahead(e.windows.Fresh) && e.rec != nil {
			c.refresher.refreshAhead(u, e, now)
		}
		return
	}
	c.wake(u, e, now)
	switch {
	case u.can.Exact:
		c.answerHTTP(ctx, u, q, e, until, f)
	case v.Servable() && v.Within(q.MaxAge):
		c.answerStale(ctx, u, q, e, v, now, until, f)
	default:
		c.answerMiss(ctx, u, q, e, v, now, until, f)
	}
}

// answerSurvey answers a lookup of a leaf's survey from a record that may be served, and reports whether
// it did. A name that is confirmed in runs does not count as in use, which would have it renewed alone.
func (c *Cache) answerSurvey(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration, f *found) bool {
	s := surveyOf(ctx)
	usable := v.Servable() && v.Within(q.MaxAge) && !e.windows.Ended(v.Age)
	if !usable || s.until == forever || u.can.Exact {
		return false
	}
	switch inRuns := s.confirmsInRuns(u, e); {
	case v.State == freshness.Fresh && !inRuns:
		return false
	case v.State == freshness.Fresh:
		f.serve(e, v)
		f.hit = true
	case inRuns && !c.awaitsRuns(u, s):
		f.serveStale(e, v, now, registry.DetailVerifyTimeout)
	default:
		if f.atRest = inRuns; !inRuns {
			e.used.Store(int64(now))
		}
		c.answerStale(ctx, u, q, e, v, now, min(until, s.until), f)
	}
	return true
}

// answerStale answers from an entry that is not fresh, but may be served.
// Depending on its state, it waits for a fetch first, lets one run in the
// background, or starts none.
func (c *Cache) answerStale(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration, f *found) {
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
	case u.backingOff(e, now):
		f.serveStale(e, v, now, registry.DetailSIE)
		return
	case u.breaker.IsOpen() && !c.peers.ownerReaches(u, e.key.Name):
		if u.breaker.RetryIn(now) <= time.Millisecond || c.peers.asksOwner(u, e.key.Name) {
			c.fills.fetchSoon(u, e.key.Name, mustFetch) // the breaker lets one call through for each pause, to see whether the registry is back
		}
		f.serveStale(e, v, now, registry.DetailSIE)
		return
	}
	wait := until
	if e.flags.Load()&woken != 0 && e.mode() <= registry.ModeSoft && !e.windows.Ended(v.Age) {
		wait = min(until, now+c.confirmWait(u, v, now))
	} else if v.State == freshness.Stale {
		wait = min(until, now+c.verifyWait(u))
		if u.policy.Verify == 0 || e.mode() == registry.ModeSoft {
			c.fills.fetchSoon(u, e.key.Name, e)
			f.serveStale(e, v, now, registry.DetailSWR)
			return
		}
	} else if u.standsIn(e, now) {
		wait = min(until, now+c.verifyWait(u))
	}
	out, collapsed, ended := c.fills.fetchNow(ctx, u, e.key.Name, wanted{seen: e, used: !f.atRest, client: clientOf(q), until: until}, wait)
	if !ended && out.err == nil {
		u.noteWait(now, c.now())
	}
	late := !ended || isLate(out.err)
	switch {
	case ended && out.err == nil && c.answerFromFetch(u, out, f):
		f.collapsed, f.fwd = collapsed, registry.ForwardStale
	case !late:
		c.fallBack(u, e, now-v.Age, registry.DetailSIE, out.err, f)
	case v.State == freshness.Stale:
		c.fallBack(u, e, now-v.Age, registry.DetailSWR|registry.DetailVerifyTimeout, out.err, f)
	default:
		c.fallBack(u, e, now-v.Age, registry.DetailSIE|registry.DetailVerifyTimeout, out.err, f)
	}
}

// fallBack answers from e after a fetch that brought nothing in time. It looks
// at the state of e again, since a hard invalidation may have come meanwhile. The
// age still counts from confirmed, because a watch that has replaced e meanwhile
// confirms only the new entry.
func (c *Cache) fallBack(u *upstream, e *entry, confirmed time.Duration, d registry.Details, err *registry.UpstreamError, f *found) {
	now := c.now()
	c.updateMark(u, e)
	facts := u.factsOf(e, now)
	facts.Age, facts.Watched = max(facts.Age, now-confirmed), false
	facts.Failing = u.failing(e) || err != nil && !isLate(err)
	// A value that has expired needs a registry that fails or hangs. A caller in a
	// hurry, or a rate that is used up, is not enough.
	permitted := !facts.Ended(facts.Age) || facts.Failing
	if !permitted && err == nil {
		permitted = c.fetchHangs(u, e.key)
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
func (c *Cache) fetchHangs(u *upstream, key registry.Key) bool {
	c.order.Lock()
	defer c.order.Unlock()
	f := c.flights[key]
	return f != nil && c.now()-f.started >= u.Timeout
}

// errOverrun says that an invalidation covers the answer to a lookup, so it may
// not be served.
var errOverrun = errors.New("invalidated while it was fetched")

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

// lookupUnsynced answers while this node may lack invalidations. So it calls no
// answer fresh that was fetched before the lookup.
func (c *Cache) lookupUnsynced(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	switch policy := c.opts.Unsynced; {
	case policy == registry.UnsyncedRefuse:
		return registry.Answer{Details: registry.DetailUnsynced}, &registry.LookupError{Name: strings.Clone(q.Name), Err: registry.ErrUnsynced}
	case q.OnlyCached:
	case q.Kind == registry.KindResponse:
		return c.revalidateHTTP(ctx, q)
	case policy == registry.UnsyncedRevalidate:
		now := *q
		now.MaxAge = 0
		a, err := c.lookup(ctx, &now)
		if err == nil || errors.Is(err, registry.ErrNotFound) {
			a.Details |= registry.DetailUnsynced
			return a, err
		}
		// The registry did not answer: serve the entry that is held, as stale.
	}
	a, err := c.lookup(ctx, q)
	a.Details |= registry.DetailUnsynced
	a.Stale = a.Stale || err == nil
	a.TTL = min(a.TTL, 0)
	return a, err
}

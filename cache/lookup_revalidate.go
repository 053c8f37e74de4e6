package cache

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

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
	if v.State == freshness.Stale {
		wait = min(until, now+u.policy.Verify)
		if u.policy.Verify == 0 || e.mode() == registry.ModeSoft {
			c.fills.fetchSoon(u, e.key.Name, e)
			f.serveStale(e, v, now, registry.DetailSWR)
			return
		}
	}
	out, collapsed, ended := c.fills.fetchNow(ctx, u, e.key.Name, wanted{seen: e, client: clientOf(q), until: until}, wait)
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

// serveStale answers from an entry without the registry's confirmation.
func (f *found) serveStale(e *entry, v freshness.Verdict, now time.Duration, d registry.Details) {
	e.touch(now)
	f.serve(e, v)
	f.hit, f.stale = true, true
	f.details |= d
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
	permitted := !facts.Ended(facts.Age) || facts.Failing || err == nil && c.fetchHangs(u, e.key)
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
	if e == nil || e.rec == nil && e.failure != nil {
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
	if !v.Servable() && (e.rec != nil && !out.current || e.mode() == registry.ModeHard) {
		return false
	}
	e.touch(now)
	f.serve(e, v)
	f.stored, f.fwdStatus = out.stored, out.fwdStatus
	if out.copied {
		f.details |= registry.DetailPeer
	}
	return true
}

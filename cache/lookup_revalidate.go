package cache

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// answerStale answers from an entry that is not fresh, but may be served.
// Depending on its state, it waits for a fetch first, lets one run in the
// background, or starts none.
func (c *Cache) answerStale(ctx context.Context, u *upstream, q *registry.Query, e *entry, st state, age, now, until time.Duration, f *found) {
	switch {
	case q.OnlyCached && e.ended(age) && !u.failing(e):
		f.notCached(u, q)
		return
	case q.OnlyCached:
		f.serveStale(e, st, age, now, 0)
		return
	case e.empties > 0 && now < e.nextTry && e.mode() == registry.ModeNone:
		f.serveStale(e, st, age, now, 0) // the refresher asks again when Policy.Empty says so
		return
	case e.unsynced && u.backingOff(e, now):
		f.serveStale(e, st, age, now, 0)
		return
	case u.backingOff(e, now):
		f.serveStale(e, st, age, now, registry.DetailSIE)
		return
	case u.breaker.IsOpen() && !c.peers.ownerReaches(u, e.key.Name):
		if u.breaker.RetryIn(now) <= time.Millisecond || c.peers.asksOwner(u, e.key.Name) {
			c.fills.fetchSoon(u, e.key.Name, mustFetch) // the breaker lets one call through for each pause, to see whether the registry is back
		}
		f.serveStale(e, st, age, now, registry.DetailSIE)
		return
	}
	wait := until
	if st == stateStale {
		wait = min(until, now+u.policy.Verify)
		if u.policy.Verify == 0 || e.mode() == registry.ModeSoft {
			c.fills.fetchSoon(u, e.key.Name, e)
			f.serveStale(e, st, age, now, registry.DetailSWR)
			return
		}
	}
	out, collapsed, ended := c.fills.fetchNow(ctx, u, e.key.Name, wanted{seen: e, client: clientOf(q), until: until}, wait)
	late := !ended || isLate(out.err)
	switch {
	case ended && out.err == nil && c.answerFromFetch(u, out, f):
		f.collapsed, f.fwd = collapsed, registry.ForwardStale
	case !late:
		c.fallBack(u, e, now-age, registry.DetailSIE, out.err, f)
	case st == stateStale:
		c.fallBack(u, e, now-age, registry.DetailSWR|registry.DetailVerifyTimeout, out.err, f)
	default:
		c.fallBack(u, e, now-age, registry.DetailSIE|registry.DetailVerifyTimeout, out.err, f)
	}
}

// serveStale answers from an entry without the registry's confirmation.
func (f *found) serveStale(e *entry, st state, age, now time.Duration, d registry.Details) {
	e.touch(now)
	f.serve(e, st, age)
	f.hit, f.stale = true, true
	f.details |= d
}

// fallBack answers from e after a fetch that brought nothing in time. It looks
// at the state of e again, since a hard invalidation may have come meanwhile. The
// age still counts from confirmed, because a watch that has replaced e meanwhile
// confirms only the new entry.
func (c *Cache) fallBack(u *upstream, e *entry, confirmed time.Duration, d registry.Details, err *registry.UpstreamError, f *found) {
	now := c.now()
	st, age := c.stateOf(u, e, now)
	age = max(age, now-confirmed)
	switch {
	case st < stateExpired && c.mayFallBack(u, e, age, err):
		f.serveStale(e, st, age, now, d)
	case err != nil:
		f.fail(err, err.RetryAfter)
	case e.mode() < registry.ModeHard:
		f.fail(u.tooSlow(), 0)
	default:
		f.fail(&registry.UpstreamError{Registry: u.Name, Err: errOverrun}, 0)
	}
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
	st, age := c.stateOf(u, e, now)
	if st != stateFresh {
		// A watch may have brought newer content meanwhile.
		if held := c.mem.get(e.key); held != nil && held != e && held.asOf >= e.asOf {
			if better, young := c.stateOf(u, held, now); better == stateFresh {
				e, st, age = held, better, young
			}
		}
	}
	if st == stateExpired && (e.rec != nil && !out.current || e.mode() == registry.ModeHard) {
		return false
	}
	e.touch(now)
	f.serve(e, st, age)
	f.stored, f.fwdStatus = out.stored, out.fwdStatus
	if out.copied {
		f.details |= registry.DetailPeer
	}
	return true
}

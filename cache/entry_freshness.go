package cache

import (
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// A state says whether an entry may be served. A greater state is worse.
type state uint8

const (
	stateFresh    state = iota
	stateStale          // serve at once while it is fetched (RFC 5861, stale-while-revalidate)
	stateFallback       // serve only if the registry cannot be reached (stale-if-error)
	stateExpired        // never serve
)

// windows are the ages up to which an entry may be served in each state. They
// are set when the entry is fetched.
type windows struct {
	ttl time.Duration // fresh up to this age, which the jitter has shortened
	swr time.Duration // stale up to this age
	sie time.Duration // fallback up to this age; no answer is older

	onError time.Duration // served up to this age while the registry fails; 0: up to sie
	ends    time.Duration // the value ends at this age, and is a fallback at best from then on; 0: it does not
}

// A condition is everything that the state of an entry depends on.
type condition struct {
	windows
	age    time.Duration
	mode   registry.Mode // of the strictest invalidation that covers the entry
	live   bool          // a live watch confirms it
	absent bool          // the entry proves an absence: it is fresh or expired, never stale
	kept   bool          // the registry gave empty answers, which are not confirmed yet
	behind bool          // the registry has given an older answer than this one, or a cache in between calls this one stale
	disk   bool          // the entry came from disk, and nothing has confirmed it since: it is never fresh
	failed bool          // the registry fails, for this name or for all
}

// state returns the state of an entry in this condition.
func (c *condition) state() state {
	switch {
	case c.mode == registry.ModeHard:
		return stateExpired
	case c.absent:
		if c.mode == registry.ModeNone && c.age <= c.ttl && !c.behind {
			return stateFresh
		}
		return stateExpired
	case !c.live && (c.age > c.sie || c.failed && c.forbidsOnError(c.age)):
		return stateExpired
	case c.mode == registry.ModeVerify, c.ended(c.age):
		return stateFallback
	case c.mode == registry.ModeSoft, c.kept, c.behind:
		return stateStale
	case !c.disk && (c.live || c.age <= c.ttl):
		return stateFresh
	case c.age <= c.swr:
		return stateStale
	}
	return stateFallback
}

// stateOf returns the state and the age of an entry. It takes the order lock
// only when it first sees the entry after a wide invalidation.
func (c *core) stateOf(u *upstream, e *entry, now time.Duration) (state, time.Duration) {
	if newest := u.newestWide.Load(); e.markedUpTo.Load() < newest {
		c.order.Lock()
		e.raise(c.modeOfLocked(e))
		c.order.Unlock()
		e.markedUpTo.Store(newest)
	}
	if e.rec == nil && e.failure != nil {
		return stateExpired, 0
	}
	if u.can.Exact && e.rec != nil {
		age := max(now-e.confirmed, 0)
		return u.exactState(e, age), age
	}
	cond := condition{windows: e.windows, mode: e.mode(), absent: e.rec == nil,
		kept: e.empties > 0, behind: e.behindSince > 0 || e.disowned(), disk: e.disk, age: now - e.confirmed}
	if e.watch != nil {
		cond.age = now - e.confirmedAt()
		cond.live = e.confirmedLive(now)
	}
	cond.age = max(cond.age, 0)
	cond.failed = e.onError > 0 && u.failing(e)
	return cond.state(), cond.age
}

// modeOfLocked returns the strictest mode of the invalidations that cover an
// entry, also of those that its mark does not consider yet.
func (c *core) modeOfLocked(e *entry) registry.Mode {
	return max(e.mode(), c.gens.ModeSince(e.key, tagsOf(e.rec), e.asOf))
}

// retryJitter is the share by which a pause before another try may be shorter.
const retryJitter = 0.2

func jittered(d time.Duration) time.Duration { return retry.Jitter(d, retryJitter) }

// backoff returns how long to wait after this number of failures in a row.
func backoff(r Recheck, fails int) time.Duration {
	return retry.Backoff{Min: r.Min, Max: r.Max, Jitter: retryJitter}.After(fails)
}

package cache

import (
	"math/rand/v2"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// These bound the windows that a registry may ask for in its answers.
const (
	minWish = time.Second
	maxWish = 24 * time.Hour
)

// wish returns a window. That is the one that the configuration sets for the
// registry, if any. Otherwise it is the one that the answer asked for, said,
// within bounds. If the answer did not ask, said is negative, and the default
// counts.
func wish(set *time.Duration, said, def time.Duration, least time.Duration) time.Duration {
	switch {
	case set != nil:
		return *set
	case said >= 0:
		return min(max(said, least), maxWish)
	}
	return def
}

// windowsOf returns the windows of an answer that asked for the freshness w.
// All are ages. Stale-while-revalidate begins where the TTL ends, but
// stale-if-error counts from age 0, because it is the operator's bound on the
// age of an answer.
func (u *upstream) windowsOf(w registry.Freshness) windows {
	return u.windowsWith(w, u.shortened(wish(u.Overrides.TTL, w.TTL, u.policy.TTL, minWish)))
}

// windowsWith does the same for a given TTL. The registry's limits come last, so
// that they end every window.
func (u *upstream) windowsWith(w registry.Freshness, ttl time.Duration) windows {
	if u.can.Exact {
		return u.exactWindows(w)
	}
	o, p := &u.Overrides, &u.policy
	swr := ttl + wish(o.StaleWhileRevalidate, w.StaleWhileRevalidate, p.StaleWhileRevalidate, 0)
	if w.Expires > 0 {
		out := windows{ttl: min(ttl, w.Expires), swr: min(swr, w.Expires), sie: max(p.StaleIfError, swr), ends: w.Expires}
		if w.StaleIfError >= 0 {
			out.sie = max(min(out.sie, w.StaleIfError), out.swr)
		}
		return out
	}
	out := windows{ttl: ttl, swr: swr}
	sie := wish(o.StaleIfError, w.StaleIfError, p.StaleIfError, 0)
	if o.StaleIfError == nil && w.StaleIfError >= 0 {
		out.onError = ttl + sie // as RFC 5861 counts it
		if o.StaleWhileRevalidate == nil && w.StaleWhileRevalidate < 0 {
			out.swr = min(swr, out.onError)
		}
	}
	out.sie = max(sie, out.swr)
	return out
}

// settled returns the wishes that a record is stored with. Those of a value that
// expires get all their windows, because its form on disk and between nodes has
// nothing else.
func (u *upstream) settled(w registry.Freshness) registry.Freshness {
	if w.Expires > 0 {
		is := u.windowsWith(w, wish(u.Overrides.TTL, w.TTL, u.policy.TTL, minWish))
		w.TTL, w.StaleWhileRevalidate, w.StaleIfError = is.ttl, is.swr-is.ttl, is.sie
	}
	return w
}

// absence returns the windows of a proof of absence, which is never served
// stale.
func (u *upstream) absence() windows {
	ttl := u.shortened(u.policy.NegativeTTL)
	return windows{ttl: ttl, swr: ttl, sie: ttl}
}

// shortened returns a TTL less its jitter.
func (u *upstream) shortened(ttl time.Duration) time.Duration {
	return ttl - time.Duration(float64(ttl)*float64(u.policy.Jitter)*rand.Float64())
}

// ended reports whether the value has ended at this age.
func (w *windows) ended(age time.Duration) bool { return w.ends > 0 && age > w.ends }

// forbidsOnError reports whether the registry wants an error instead of an answer
// of this age while it fails.
func (w *windows) forbidsOnError(age time.Duration) bool { return w.onError > 0 && age > w.onError }

// left returns how much longer the registry allows a client to use an answer of
// this age, which is fresh for ttl. A client cannot tell whether the registry
// works, so a value that has ended gets no more time.
func (e *entry) left(age, ttl time.Duration) (left time.Duration, limited bool) {
	switch {
	case e.flags.Load()&passing != 0:
		return 0, true
	case e.ends > 0:
		return max(e.ends-age, 0), true
	case e.onError > 0:
		return max(e.onError-age, ttl, 0), true
	}
	return 0, false
}

// failing reports whether the registry fails, for the name of e or for all.
func (u *upstream) failing(e *entry) bool { return e.fails > 0 || u.breaker.IsOpen() }

// mayFallBack reports whether the registry's limits allow e as the answer after a
// fetch that brought nothing in time. err is why, if the fetch has said so. A
// value that has ended needs a registry that fails or hangs: a caller in a hurry
// or a rate that is used up is not enough.
func (c *core) mayFallBack(u *upstream, e *entry, age time.Duration, err *registry.UpstreamError) bool {
	failed := err != nil && !isLate(err) || u.failing(e)
	if failed || !e.ended(age) {
		return !failed || !e.forbidsOnError(age)
	}
	c.order.Lock()
	defer c.order.Unlock()
	f := c.flights[e.key]
	return err == nil && f != nil && c.now()-f.started >= u.Timeout
}

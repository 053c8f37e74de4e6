package cache

import (
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// The records of an exact source are HTTP responses, see [registry.Capabilities]. This
// file has what differs for their entries, and lookup_exact.go for their lookups.

// exactWindows returns the windows of a response. A window of 0 holds no age at all.
func (u *upstream) exactWindows(w registry.Freshness) windows {
	ttl, onError := max(w.TTL, 0), w.StaleIfError
	if onError < 0 {
		onError = u.policy.StaleIfError
	}
	swr := ttl + max(w.StaleWhileRevalidate, 0)
	return windows{ttl: ttl, swr: swr, sie: max(ttl+onError, swr)}
}

// exactState returns the state of a response. Neither a mark nor a shortened TTL lets it
// be served stale where the origin does not allow that.
func (u *upstream) exactState(e *entry, age time.Duration) state {
	ttl := e.ttl
	if e.disk && u.lapsedFeed.Load() != nil { // the entries in memory were shortened
		ttl = min(ttl, u.fallbackTTL())
	}
	switch mode := e.mode(); {
	case mode == registry.ModeHard, age >= e.sie:
		return stateExpired
	case mode == registry.ModeVerify, u.reshaped(e), e.calledStale, age >= ttl+max(e.rec.Wishes.StaleWhileRevalidate, 0):
		if e.rec.Wishes.StaleIfError == 0 {
			return stateExpired
		}
		return stateFallback
	case mode == registry.ModeSoft, age >= ttl:
		return stateStale
	}
	return stateFresh
}

// personal reports whether a name belongs to one credential. Only a lookup that has the
// credential can fetch it, and no other node gets its record.
func (u *upstream) personal(name string) bool {
	return u.Kind == registry.KindResponse && mirror.IsPrivate(name)
}

// isMarker reports whether a record only says that requests must pass. rec may be nil.
func isMarker(rec *registry.Record) bool {
	return rec != nil && rec.Kind == registry.KindResponse && mirror.Status(rec) == 0
}

// negative reports whether the entry is of the sort that invented names leave behind.
func (e *entry) negative() bool {
	return e.rec == nil || e.rec.Kind == registry.KindResponse && mirror.IsNegative(e.rec)
}

// shareable reports whether a fetch of an entry may be good for other requests than those
// that wait for it, as far as its last answer tells. e may be nil.
func (u *upstream) shareable(name string, e *entry) bool {
	return !u.can.Exact || !u.personal(name) && (e == nil || e.rec == nil || e.ttl > 0 && !isMarker(e.rec))
}

// onlyConfirmsLocked reports whether the disk need not hear that e has confirmed held.
// Without a TTL each request does that, and the disk has the entry only for an outage, in
// which it may count as a little older than it is.
func (d *disk) onlyConfirmsLocked(held, e *entry) bool {
	return e.ttl == 0 && e.savedIn.Load() == d.store.Directory() && d.modeOfLocked(held) == registry.ModeNone &&
		e.mode() == registry.ModeNone && e.confirmed-time.Duration(e.savedAt.Load()) < min(backfillAge, e.sie/10)
}

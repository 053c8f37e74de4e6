package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// This file gathers the facts of entries and replies. Package freshness decides what
// follows from them.

// freshnessPolicy returns the settings of a registry as package freshness takes them.
func (u *upstream) freshnessPolicy() freshness.Policy {
	p, o := &u.policy, &u.Overrides
	return freshness.Policy{
		TTL:                  freshness.Setting{Value: p.TTL, Fixed: o.TTL != nil},
		StaleWhileRevalidate: freshness.Setting{Value: p.StaleWhileRevalidate, Fixed: o.StaleWhileRevalidate != nil},
		StaleIfError:         freshness.Setting{Value: p.StaleIfError, Fixed: o.StaleIfError != nil},
		NegativeTTL:          p.NegativeTTL,
		FallbackTTL:          u.fallbackTTL(),
		HTTP:                 u.can.Exact,
	}
}

// jitterOf returns the share by which the TTL of a name is shorter. It differs between
// names and between nodes, but no reload or restart changes it.
func (u *upstream) jitterOf(name string) float64 {
	return float64(u.policy.Jitter) * float64(mixText(u.jitterSeed, name)>>11) / (1 << 53)
}

// basisOf returns the facts from which the windows of an entry follow.
func (u *upstream) basisOf(e *entry) freshness.Basis {
	b := freshness.Basis{Relay: e.relay, Jitter: u.jitterOf(e.key.Name),
		Unfollowed: e.flags.Load()&unfollowed != 0, Provisional: e.provisional > 0, Cutoff: e.cutoff, Spare: e.flags.Load()&spare != 0}
	if e.rec != nil {
		b.Directives = &e.rec.Wishes
	}
	return b
}

// awaitsFeed reports whether e is a response from disk whose feed is not alive. That may
// have been so since before the restart, so it counts at once, but only while it lasts.
func (u *upstream) awaitsFeed(e *entry) bool { return u.can.Exact && e.disk && u.feedDown.Load() }

// presentBasis is basisOf with what only holds for the moment.
func (u *upstream) presentBasis(e *entry) freshness.Basis {
	b := u.basisOf(e)
	b.Unfollowed = b.Unfollowed || u.awaitsFeed(e)
	return b
}

// setWindows must follow each change of the basis of e, which must be unpublished.
func (u *upstream) setWindows(e *entry) { e.windows = u.freshness.Windows(u.basisOf(e)) }

// ttlOf returns the TTL that e has, or would have if it were no spare copy.
func (u *upstream) ttlOf(e *entry) time.Duration {
	b := u.basisOf(e)
	b.Spare = false
	return u.freshness.Windows(b).Fresh
}

// basisOfReply returns the basis of a reply that has or confirms rec, which is nil for
// an absence.
func (u *upstream) basisOfReply(name string, r *reply, rec *registry.Record) freshness.Basis {
	b := freshness.Basis{Relay: r.relay(), Jitter: u.jitterOf(name)}
	switch {
	case rec == nil:
	case r.wishes != nil:
		b.Directives = new(rec.Wishes.Renewed(*r.wishes))
	default:
		b.Directives = &rec.Wishes
	}
	return b
}

// factsOf returns the facts of a known entry, with the invalidations that its mark
// considers.
func (u *upstream) factsOf(e *entry, now time.Duration) (f freshness.Facts) {
	u.readFacts(&f, e, now)
	return f
}

// readFacts is factsOf without the copy, which would slow a hit.
func (u *upstream) readFacts(f *freshness.Facts, e *entry, now time.Duration) {
	f.Windows, f.Invalidated, f.Absent = e.windows, e.mode(), e.rec == nil
	f.Age = max(now-e.confirmedAt(), 0)
	f.Failing = e.windows.OnError > 0 && u.failing(e) // only then does it matter
	if e.watch != nil {
		f.Watched, f.WatchLeft, f.StaleUpstream = e.confirmedLive(now), e.watch.left(now), e.watch.calledStale.Load()
	}
	if e.staleReasons != &noReasons {
		f.FromDisk, f.Empty, f.Behind = e.disk, e.empties > 0, e.behindSince > 0
		f.StaleUpstream = f.StaleUpstream || e.calledStale
		f.Partial = e.partial || e.failure != nil && e.failure.Err == errPartial
	}
	if f.Invalidated > registry.ModeNone || f.FromDisk { // a reload invalidates what it reshapes
		f.Reconfigured = u.reshaped(e)
	}
	if u.can.Exact && e.rec != nil {
		f.Reconfigured, f.MustRevalidate = u.reshaped(e), e.rec.Wishes.StaleIfError == 0
		if rules := u.rules(); rules != nil && rules.Disowns(e.rec) {
			f.Reconfigured, f.MustRevalidate = true, true
		}
		if u.awaitsFeed(e) {
			f.Windows = u.freshness.Windows(u.presentBasis(e))
		}
	}
}

// failing reports whether the registry fails, for the name of e or for all.
func (u *upstream) failing(e *entry) bool { return e.fails > 0 || u.health.Open() }

// evaluate returns the verdict on an entry.
func (c *core) evaluate(u *upstream, e *entry, now time.Duration) freshness.Verdict {
	c.updateMark(u, e)
	if !e.known() {
		return freshness.Unknown()
	}
	var facts freshness.Facts
	u.readFacts(&facts, e, now)
	return u.freshness.Evaluate(&facts)
}

// evaluateLocked is evaluate for a caller that holds the order lock.
func (c *core) evaluateLocked(u *upstream, e *entry, now time.Duration) freshness.Verdict {
	if !e.known() {
		return freshness.Unknown()
	}
	return u.freshness.Evaluate(c.factsLocked(u, e, now))
}

// factsLocked returns the facts of a known entry, with all invalidations.
func (c *core) factsLocked(u *upstream, e *entry, now time.Duration) *freshness.Facts {
	facts := u.factsOf(e, now)
	facts.Invalidated = c.modeOfLocked(e)
	return &facts
}

// survivesOutageLocked reports whether the record of e would be served if the registry failed.
func (c *core) survivesOutageLocked(u *upstream, e *entry, now time.Duration) bool {
	return e.rec != nil && u.freshness.Evaluate(c.factsLocked(u, e, now).InOutage()).Servable()
}

// updateMark raises the mark of an entry to the wide invalidations that cover it. It
// takes the order lock only when it first sees the entry after one of these.
func (c *core) updateMark(u *upstream, e *entry) {
	if newest := u.newestWide.Load(); e.markedUpTo.Load() < newest {
		c.order.Lock()
		e.raise(c.modeOfLocked(e))
		c.order.Unlock()
		e.markedUpTo.Store(newest)
	}
}

// modeOfLocked returns the strictest mode of the invalidations that cover an
// entry, also of those that its mark does not consider yet.
func (c *core) modeOfLocked(e *entry) registry.Mode {
	return max(e.mode(), c.gens.ModeSince(e.key, tagsOf(e.rec), e.asOf))
}

// retryJitter is the share by which a pause before another try may be shorter.
const retryJitter = 0.2

func jittered(d time.Duration) time.Duration { return retry.Jitter(d, retryJitter) }

// backoff returns the pauses after failures in a row.
func (r Recheck) backoff() retry.Backoff {
	return retry.Backoff{Min: r.Min, Max: r.Max, Jitter: retryJitter}
}

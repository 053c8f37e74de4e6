package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Package silence says how long a client with a copy waits. Here a call is the whole fetch of a flight,
// so a member that asks the owner, and a leaf, see a silence as well as the node that asks the source.

// Silence returns the meter of a registry, for requests that go past the cache. It counts by [Cache.Time].
func (c *Cache) Silence(registryName string) *silence.Meter {
	if u := c.ups.Load().byName[registryName]; u != nil {
		return &u.health.Silence
	}
	return new(silence.Meter)
}

// fetchMetered fetches for a flight, and notes what that shows of the source's silence.
func (fs *fills) fetchMetered(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	if f.offer != nil || f.client.Fields().Command().Task != mirror.TaskFetch { // these need no word of the source
		return f.up.mode.fetch(ctx, f, h)
	}
	meter := &f.up.health.Silence
	call := meter.Begin(fs.now())
	r, asOf := f.up.mode.fetch(ctx, f, h)
	now := fs.now()
	switch quick := now-call.Began < silence.Noticeable; {
	case r.lacksAnswer():
		meter.Unanswered(now, call)
	case r.excluded, r.spared && quick:
		meter.Forget(call)
	case r.err == nil && quick && r.confirmedAt() < call.Began: // a cache on the way has had it
		meter.Forget(call)
		meter.Heard(r.confirmedAt())
	default:
		meter.Answered(now, call)
	}
	return r, asOf
}

// lacksAnswer reports whether r is a failure without a status, or a copy that stands in for an answer.
func (r *reply) lacksAnswer() bool {
	if r.err != nil {
		return r.err.Status == 0
	}
	return r.via == precedence.Peer || r.parent != nil && r.parent.Stale
}

// afterParent returns how much longer a leaf waits than its parent, whose copy may be the newer one. It is 0 on a member.
func (c *core) afterParent(u *upstream) time.Duration {
	if u.heir == nil {
		return 0
	}
	return lateAfter + c.travel()
}

// unlessSilent returns the context for a wait from now until the given time. It ends sooner if the
// registry is silent, and e may be served instead. A value that has expired needs a failure for that.
func (m *recordMode) unlessSilent(ctx context.Context, u *upstream, e *entry, now, until time.Duration) (_ context.Context, stop func()) {
	if until-now <= silence.Brief(0) {
		return ctx, func() {}
	}
	meter := &u.health.Silence
	w := silence.Wait{Began: now, Patience: max(until-now, silence.Patience), Brief: silence.Brief(meter.Usual()) + m.afterParent(u)}
	waiting, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(w.Brief, func() {
		for pause := meter.Next(m.now(), w); pause > 0; pause = meter.Next(m.now(), w) {
			if retry.Sleep(waiting, pause) != nil {
				return
			}
		}
		if v := m.evaluate(u, e, m.now()); v.Servable() && !e.windows.Ended(v.Age) {
			cancel()
		}
	})
	return waiting, func() { timer.Stop(); cancel() }
}

// tellOfSilence returns the headers of a search for copies. That goes to all members when the first client
// has waited in vain, so it spares each of them the same wait.
func (u *upstream) tellOfSilence(relayed string, now time.Duration) string {
	if u.health.Silence.Length(now) < silence.Patience {
		return relayed
	}
	return mirror.WithSilence(relayed)
}

// hearOfSilence takes the headers of a peer's search.
func (u *upstream) hearOfSilence(relayed string, now time.Duration) {
	if mirror.TellsOfSilence(relayed) {
		u.health.Silence.Hint(now, silence.Patience)
	}
}

package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

// answerStale answers from an entry that is not fresh, but may be served.
// Depending on its state, it waits for a fetch first, lets one run in the
// background, or starts none.
func (m *recordMode) answerStale(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration, f *found) {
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
	}
	if gate := m.admit(u, q, true, u.backoffOf(e), now); gate != health.Go {
		m.answerStaleInPause(ctx, u, q, e, v, gate, now, until, f)
		return
	}
	wait := until
	if e.flags.Load()&woken != 0 && e.mode() <= registry.ModeSoft && !e.windows.Ended(v.Age) {
		wait = min(until, now+m.confirmWait(u, v, now))
	} else if v.State == freshness.Stale {
		wait = min(until, now+m.verifyWait(u))
		if u.policy.Verify == 0 || e.mode() == registry.ModeSoft {
			m.fetchSoon(u, e.key.Name, e)
			f.serveStale(e, v, now, registry.DetailSWR)
			return
		}
	} else if u.standsIn(e, now) {
		wait = min(until, now+m.verifyWait(u))
	}
	waiting, stop := m.unlessSilent(ctx, u, e, now, wait)
	defer stop()
	out, collapsed, ended := m.fetchNow(waiting, u, e.key.Name, wanted{seen: e, used: !f.atRest, client: clientOf(q), until: until}, wait)
	if !ended && out.err == nil {
		u.noteWait(health.Waited{Since: now}, m.now())
	}
	late := !ended || isLate(out.err)
	switch {
	case ended && out.err == nil && m.answerFromFetch(u, out, f):
		f.collapsed, f.fwd = collapsed, registry.ForwardStale
	case !late:
		m.fallBack(u, e, now-v.Age, registry.DetailSIE, out.err, f)
	case v.State == freshness.Stale:
		m.fallBack(u, e, now-v.Age, registry.DetailSWR|registry.DetailVerifyTimeout, out.err, f)
	default:
		m.fallBack(u, e, now-v.Age, registry.DetailSIE|registry.DetailVerifyTimeout, out.err, f)
	}
}

// answerStaleInPause answers from e while its name or its registry fails. Only a lookup that looks for
// the registry's return waits for a fetch, and only briefly.
func (m *recordMode) answerStaleInPause(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, gate health.Gate, now, until time.Duration, f *found) {
	w := wanted{seen: mustFetch, try: gate.Tries()}
	switch {
	case gate == health.Hold:
		if !u.backingOff(e, now) && m.peers.asksOwner(u, e.key.Name) { // the owner's breaker may allow a call
			m.startFetch(u, e.key.Name, w)
		}
	case gate == health.TryBehind || e.mode() == registry.ModeSoft:
		m.startFetch(u, e.key.Name, w)
	default:
		w.used, w.client, w.until = !f.atRest, clientOf(q), until
		out, collapsed, ended := m.fetchNow(ctx, u, e.key.Name, w, min(until, now+m.verifyWait(u)))
		if ended && out.err == nil && m.answerFromFetch(u, out, f) {
			f.collapsed, f.fwd = collapsed, registry.ForwardStale
			return
		}
		m.fallBack(u, e, now-v.Age, registry.DetailSIE, out.err, f)
		return
	}
	f.serveStale(e, v, now, registry.DetailSIE)
}

// fallBack answers from e after a fetch that brought nothing in time. It looks
// at the state of e again, since a hard invalidation may have come meanwhile. The
// age still counts from confirmed, because a watch that has replaced e meanwhile
// confirms only the new entry.
func (m *recordMode) fallBack(u *upstream, e *entry, confirmed time.Duration, d registry.Details, err *registry.UpstreamError, f *found) {
	now := m.now()
	m.updateMark(u, e)
	facts := u.factsOf(e, now)
	facts.Age, facts.Watched = max(facts.Age, now-confirmed), false
	facts.Failing = u.failing(e) || err != nil && !isLate(err)
	// A value that has expired needs a registry that fails or hangs. A caller in a
	// hurry, or a rate that is used up, is not enough.
	permitted := !facts.Ended(facts.Age) || facts.Failing
	if !permitted && err == nil {
		permitted = m.fetchHangs(u, e.key)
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
func (m *recordMode) fetchHangs(u *upstream, key registry.Key) bool {
	m.order.Lock()
	defer m.order.Unlock()
	f := m.flights[key]
	return f != nil && m.now()-f.started >= u.Timeout
}

package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// confirmWithin is how long a lookup waits for the confirmation of a spare copy that it may serve
// meanwhile. The copy may be minutes old, so Policy.Verify would be too short for a far registry.
const confirmWithin = time.Second

// lacksTTL reports whether e is a spare copy that has no TTL, because nobody would hear of a change.
// A leaf sees that only by the windows that its parent gives.
func (u *upstream) lacksTTL(e *entry) bool {
	return u.hasTTLs && e.rec != nil && e.windows.Fresh == 0
}

// wake notes a lookup of an entry that may not be fresh. If that was a spare copy, lookups wait for
// its confirmation from now on.
func (c *core) wake(u *upstream, q *registry.Query, e *entry, now time.Duration) {
	rested := u.sparesAll() && u.spares(e.key.Name) && !c.inUse(u, e, now)
	if rested || u.lacksTTL(e) {
		e.flags.Or(woken)
	}
	e.forgetVisits(u, now)
	if !q.Tentative { // the same client will ask again at once
		e.countVisit()
	}
	e.used.Store(int64(now))
}

// confirmWait returns how long they do.
func (m *recordMode) confirmWait(u *upstream, v freshness.Verdict, now time.Duration) time.Duration {
	switch {
	case m.seemsDown(u, now):
		return m.verifyWait(u)
	case v.State == freshness.Fallback:
		return maxLookup
	case u.policy.Verify == 0:
		return 0
	}
	return max(confirmWithin+m.travel(), m.verifyWait(u))
}

// answerGlance answers from a spare copy if the node itself only looks through what it holds, and
// reports whether it did. One such reading must not have every name watched.
func (c *core) answerGlance(u *upstream, q *registry.Query, e *entry, v freshness.Verdict, f *found) bool {
	usable := v.Servable() && v.Within(q.MaxAge) && !e.windows.Ended(v.Age)
	atRest := u.lacksTTL(e) || c.isSpare(u, e, c.now())
	if !q.OnlyCached || !usable || !atRest {
		return false
	}
	f.serve(e, v)
	f.hit, f.stale = true, v.State != freshness.Fresh
	return true
}

func (m *recordMode) scan(_ context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, _, _ time.Duration) (f found, ok bool) {
	ok = m.answerGlance(u, q, e, v, &f)
	return f, ok
}

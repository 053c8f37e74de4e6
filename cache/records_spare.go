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

// wake notes a lookup of an entry that may not be fresh. If that was a spare copy, lookups wait for
// its confirmation from now on.
func (c *core) wake(u *upstream, e *entry, now time.Duration) {
	if u.sparesAll() && u.spares(e.key.Name) && !c.inUse(u, e, now) {
		e.flags.Or(woken)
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
	if !q.OnlyCached || !usable || !c.isSpare(u, e, c.now()) {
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

package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

// After a reload has changed a registry's shape, clients wait for its answers, because those
// that are held may be another registry's. But if the registry seems to be down, those stand in.

// noteWait notes that a client has waited in vain until now.
func (u *upstream) noteWait(w health.Waited, now time.Duration) {
	if now-w.Since >= confirmWithin {
		u.observe(now, w)
	}
}

// standsIn reports whether an entry of a former shape is served like any stale one, after a brief wait.
func (u *upstream) standsIn(e *entry, now time.Duration) bool {
	if !u.reshaped(e) || e.mode() > registry.ModeSoft {
		return false
	}
	return !e.windows.Ended(now-e.confirmedAt()) && u.seemsDown(now)
}

// listStandsIn is standsIn for the list of names.
func (u *upstream) listStandsIn(now time.Duration) bool {
	s := u.list.newest.Load()
	return s != nil && s.reshaped && u.seemsDown(now)
}

// keepFormerList gives u the list of a predecessor with another shape, for the case of an outage.
func (ls *lists) keepFormerList(u, was *upstream) {
	old := was.list.newest.Load()
	if old == nil || !u.can.List || u.Kind != was.Kind {
		return
	}
	s := &nameSnapshot{restored: true, reshaped: true, partial: old.partial, foldCase: u.can.FoldCase, index: old.index, confirmed: was.list.confirmedAt(old)}
	s.setNames(ls.withoutDeleted(was, old))
	u.list.newest.Store(s)
}

package cache

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// After a reload has changed a registry's shape, clients wait for its answers, because those
// that are held may be another registry's. But often only the adapter or a credential is new,
// and the registry hangs as before. The new breaker would take several timeouts to learn that.

// suspect notes that the registry seems to be down, until it answers.
func (u *upstream) suspect(now time.Duration) { u.suspectedAt.Store(int64(now)) }

// noteWait notes that a client has waited in vain from one cache time to another.
func (u *upstream) noteWait(began, now time.Duration) {
	if now-began >= confirmWithin && u.breaker.Status().LastSuccess < began {
		u.suspect(now)
	}
}

// seemsDown reports whether the registry has failed or kept a call waiting since its last answer.
func (u *upstream) seemsDown(now time.Duration) bool {
	s := u.breaker.Status()
	if s.Streak.Failures > 0 || u.lost.Load() != nil {
		return true
	}
	return time.Duration(u.suspectedAt.Load()) > max(s.LastSuccess, 0) || u.prober.unansweredSince(s.LastSuccess, now)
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

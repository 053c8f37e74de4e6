package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// A node that knows all names of a registry need not ask it for any other. It knows them from a list
// that has a watch of its own, see upstream_list.go, or else from its watch of all names.
//
// In a cluster, only the owner runs that watch. The other members have a copy of its names, see
// upstream_absence_owner.go. Without one they ask the owner, who answers from the watch.

// lacks reports whether the node can prove that a name does not exist. A list that
// may hide names from this node's credentials proves nothing.
func (u *upstream) lacks(name string, now time.Duration) bool {
	proved := u.listLacks(name, now) || u.watchLacks(name, now) || u.ownerLacks(name, now)
	return proved && u.restricted() == nil
}

// provenAbsence returns the index and the verdict of each absence that lacks proves.
func (u *upstream) provenAbsence(now time.Duration) (index uint64, v freshness.Verdict) {
	w := u.whole.Load()
	if cp := u.ownersWatch.proof(now); cp != nil {
		return cp.index, freshness.Verdict{Age: max(now-cp.confirmed, 0), TTL: min(cp.until-now, u.policy.NegativeTTL)}
	}
	if w == nil {
		return u.list.indexNow(), u.listedAbsence(now)
	}
	// Nothing recalls these absences when the watch fails, so clients keep them only briefly.
	return w.reports.index.Load(), freshness.Verdict{Age: max(now-w.lastHeard(), 0), TTL: max(min(w.provesFor(now), u.policy.NegativeTTL), 0)}
}

// provesByWatch reports whether the watch of all names stands in for the watch of a list.
func (u *upstream) provesByWatch() bool { return u.watched() && u.can.WatchAll && !u.can.WatchList }

// watchLacks reports whether this node's watch of all names proves that a name does not exist.
func (u *upstream) watchLacks(name string, now time.Duration) bool {
	w := u.whole.Load()
	return w != nil && w.provesFor(now) >= 0 && w.reports.lack(name, u.list.lastInvalidation.Load())
}

// provesFor returns how much longer the watch proves absences, if it gives no further sign of life.
// A negative time means that it proves none.
func (w *watch) provesFor(now time.Duration) time.Duration {
	if !w.live(now) || w.calledStale.Load() || w.lastError.String() != "" {
		return -1
	}
	return min(w.left(now), w.lastHeard()+w.up.proofLasts(listInterval)-now)
}

// proofLasts returns for how long a sign of life proves absences, if that is at most interval.
func (u *upstream) proofLasts(interval time.Duration) time.Duration {
	lasts := u.freshness.Bounded(interval)
	if u.fellBack.Load() {
		return min(lasts, u.fallbackTTL())
	}
	return lasts
}

// absenceForPeer returns the copy of an absence that this node's watch proves.
func (u *upstream) absenceForPeer(key registry.Key, now time.Duration) (cp registry.Copy, ok bool) {
	_, v := u.provenAbsence(now) // first, since the next sign of life may come with the name
	if !u.watchLacks(key.Name, now) || u.restricted() != nil {
		return cp, false
	}
	return registry.Copy{Entry: registry.Entry{Key: key}, Age: v.Age, Fresh: true, Proved: true}, true
}

// ownersAbsence returns the windows of an absence of this age that the owner has proved. It is as old
// as the owner's last poll, so Policy.NegativeTTL counts from its arrival. nil: this node's settings want a newer one.
func (u *upstream) ownersAbsence(age time.Duration) *freshness.Relay {
	fresh := min(age+u.policy.NegativeTTL, u.proofLasts(listInterval))
	if fresh <= age || !u.watched() {
		return nil
	}
	return &freshness.Relay{Windows: freshness.Windows{Fresh: fresh, Revalidate: fresh, Serve: fresh}, Parent: true}
}

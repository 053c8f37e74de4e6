package cache

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// The watch of a list may hang without knowing it. So it stops counting as soon as
// anything else shows that the registry may have changed unseen.

// listLeft returns how much longer the watch confirms the list, if it gives no
// further sign of life. A negative time means that it confirms nothing.
func (u *upstream) listLeft(now time.Duration) time.Duration {
	l := &u.list
	if !l.live.Load() || l.doubted.Load() {
		return -1
	}
	lasts := l.interval
	if u.fellBack.Load() {
		lasts = min(lasts, u.fallbackTTL())
	}
	return time.Duration(l.heardAt.Load()) + lasts - now
}

// current reports whether neither an invalidation nor a cache in between speaks
// against the newest list.
func (l *nameList) current() bool {
	return !l.calledStale.Load() && l.lastInvalidation.Load() <= l.listedAsOf.Load()
}

// listLacks reports whether a complete list, which its watch confirms, lacks a name.
func (u *upstream) listLacks(name string, now time.Duration) bool {
	if u.listLeft(now) < 0 || !u.list.current() {
		return false
	}
	s := u.list.newest.Load()
	return s != nil && !s.partial && s.copy == nil && !s.has(name)
}

// lacks reports whether the list proves that a name does not exist. A list that
// may hide names from this node's credentials proves nothing.
func (u *upstream) lacks(name string, now time.Duration) bool {
	return u.listLacks(name, now) && u.restriction() == ""
}

// confirmedAt returns the cache time at which the registry last confirmed s. This
// node's watch says nothing about the list of a peer.
func (l *nameList) confirmedAt(s *nameSnapshot) time.Duration {
	if l.live.Load() && s.copy == nil {
		return max(s.confirmed, time.Duration(l.heardAt.Load()))
	}
	return s.confirmed
}

// listAge returns how old a list is, and whether it is fresh.
func (u *upstream) listAge(s *nameSnapshot, ttl, now time.Duration) (time.Duration, bool) {
	l := &u.list
	age, watched, sound := max(now-l.confirmedAt(s), 0), u.listLeft(now) >= 0, !s.restored
	if s.copy != nil {
		watched, sound = now < s.copy.watchedUntil, s.copy.fresh
	}
	if u.heir != nil && s.copy != nil { // a leaf starts no TTL
		ttl, sound = -1, sound && s.copy.news == u.heir.news.Load()
	}
	return age, (watched || age <= ttl && !l.misses(s)) && sound && l.current()
}

// listTTL returns how long the registry's list of names is fresh without a watch.
func (u *upstream) listTTL() time.Duration {
	l := &u.list
	if u.lapsedFeed.Load() != nil || u.fellBack.Load() || l.doubted.Load() || l.ailment.String() != "" && !u.can.Local {
		return min(u.policy.TTL, u.fallbackTTL())
	}
	return u.policy.TTL
}

// doubtList is called while a registry is down. The watch of its list counts
// again with its next sign of life.
func (c *core) doubtList(u *upstream) {
	if !u.can.Local && u.list.live.Load() && !u.list.doubted.Swap(true) {
		c.recallAbsences(u)
	}
}

// recallAbsences tells the caches of clients that the list no longer proves what
// they were told.
func (c *core) recallAbsences(u *upstream) {
	c.notices.add(registry.Notice{Selector: registry.Selector{Key: registry.Key{Registry: u.Name}}})
}

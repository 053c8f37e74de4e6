package cache

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A hard invalidation ends the copy that an outage would be served from, and each write causes
// one. So the cache gets a new copy at once, without waiting for a lookup.

// justRead is how long after a lookup of a value the report of an earlier change may still arrive.
const justRead = time.Second

// refetchLocked has an entry fetched again that a hard invalidation covers. e may be nil.
func (f *fence) refetchLocked(u *upstream, e *entry) {
	if now := f.now(); e != nil && u.wantsCopy(e, now) {
		f.fills.refresher.advanceLocked(e, now+leastPause, now)
	}
}

// refetchWarmLocked does so for the names of the option warm that a wide selector covers. The sweeper
// finds those that come from the list. Finding the other entries would take a walk through all of them.
func (f *fence) refetchWarmLocked(us *upstreams, u *upstream, s registry.Selector) {
	if u.heir != nil || u.warmsList() { // a registry's rate is not to be spent on spare copies at each invalidation
		u.lookSoon()
	}
	for name := range u.warm.names {
		if e := f.mem.peek(registry.Key{Registry: u.Name, Name: name}); e != nil && us.covers(s, e.key, tagsOf(e.rec)) {
			f.refetchLocked(u, e)
		}
	}
}

// awaitsNewName reports whether a name without a record is to be fetched at the word of its change. It
// may have been created, and without a watch the node would learn that only from the next list.
func (u *upstream) awaitsNewName(name string) bool {
	return u.warmsList() && !u.can.Watch && u.pins(name) && u.covers(u.Kind, name)
}

// wantsCopy reports whether an entry's record is worth replacing before a lookup asks for it.
// Values are many and are written often, so only one that is to be always fresh is, or one that
// may have had the change already.
func (u *upstream) wantsCopy(e *entry, now time.Duration) bool {
	unused := now - time.Duration(e.used.Load())
	switch {
	case e.rec == nil || u.can.Exact:
		return false
	case u.Kind == registry.KindValue:
		return u.pins(e.key.Name) || unused < justRead
	}
	return u.keeps(e.key.Name) || u.watched() && unused < u.policy.Idle
}

// purgedSinceFailure reports whether a hard invalidation of a name has come since a failing
// registry was last asked. It may stand for a write, and so for a registry that is back. With
// nothing left to serve, the registry is then asked despite the breaker and the back-off. e may
// be nil.
func (c *core) purgedSinceFailure(u *upstream, name string, e *entry) bool {
	if !u.pauses(e) {
		return false
	}
	c.order.Lock()
	defer c.order.Unlock()
	return c.purgedSinceFailureLocked(u, name, e)
}

func (c *core) purgedSinceFailureLocked(u *upstream, name string, e *entry) bool {
	failedAt := u.health.Status(c.now()).FailedAt
	var mode registry.Mode
	if e == nil {
		mode = c.gens.ModeSince(registry.Key{Registry: u.Name, Name: name}, nil, 0)
	} else {
		mode, failedAt = c.modeOfLocked(e), max(failedAt, e.failedAt)
	}
	return mode == registry.ModeHard && u.invalidations.newest() > failedAt
}

// pauses reports whether failures may keep the registry from being asked for e, which may be nil.
func (u *upstream) pauses(e *entry) bool { return u.health.Open() || e != nil && e.fails > 0 }

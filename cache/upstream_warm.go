package cache

import (
	"cmp"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/refreshpolicy"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// An upstream knows which of its names are kept without a client, and how often they are renewed.

// warms reports whether the operator has asked for names to be kept.
func (u *upstream) warms() bool { return !u.merges() && (u.WarmAll || len(u.Warm) > 0) }

// warmsAtStart reports whether the first load fetches them. A leaf is ready without them, because
// its parent has them.
func (u *upstream) warmsAtStart() bool { return u.warms() && u.parentSource == nil }

// warmsList reports whether the registry's list says which names those are.
func (u *upstream) warmsList() bool { return u.can.List && (u.WarmAll || len(u.warm.patterns) > 0) }

// sparesAll reports whether the other names of the list are kept too, as spare copies.
func (u *upstream) sparesAll() bool { return u.can.List && u.WarmUpTo > 0 && !u.WarmAll }

// keepsAll reports whether every name of the registry is kept.
func (u *upstream) keepsAll() bool { return u.WarmAll || u.sparesAll() }

// keepsList reports whether the node needs the list to know which names to keep.
func (u *upstream) keepsList() bool { return u.warmsList() || u.sparesAll() }

func (u *upstream) roleOf(name string) refreshpolicy.Role {
	named := u.warm.names[name] || len(u.warm.patterns) > 0 && registry.MatchAny(u.warm.patterns, name)
	switch {
	case !named && !u.keepsAll():
		return refreshpolicy.Unkept
	case u.parentSource != nil:
		return refreshpolicy.Spare
	case named || u.WarmAll || u.can.Local:
		return refreshpolicy.Pinned
	}
	return refreshpolicy.Spare
}

func (u *upstream) keeps(name string) bool { return u.roleOf(name) != refreshpolicy.Unkept }

func (u *upstream) spares(name string) bool { return u.roleOf(name) == refreshpolicy.Spare }

func (u *upstream) pins(name string) bool { return u.roleOf(name) == refreshpolicy.Pinned }

// listed reports whether the option warm or the registry's list has a name, so that no client has invented it.
func (u *upstream) listed(name string) bool {
	s := u.list.newest.Load()
	return u.warm.names[name] || s != nil && s.has(name)
}

// roleOfEntry is roleOf for an entry that has a record or should have one.
func (u *upstream) roleOfEntry(e *entry) refreshpolicy.Role {
	if e.rec == nil && (e.answered() || !u.listed(e.key.Name)) {
		return refreshpolicy.Unkept
	}
	return u.roleOf(e.key.Name)
}

// renews reports whether an entry is kept fresh although nobody asks for it.
func (u *upstream) renews(e *entry) bool { return u.roleOfEntry(e) == refreshpolicy.Pinned }

// warmNames returns the names that are to be kept, as far as they are known.
func (u *upstream) warmNames() []string {
	names := slices.DeleteFunc(slices.Clone(u.Warm), func(name string) bool { return !u.warm.names[name] })
	if s := u.list.newest.Load(); s != nil && u.keepsList() {
		for _, name := range s.names {
			if u.keeps(name) && !u.warm.names[name] {
				names = append(names, name)
			}
		}
	}
	return names
}

// lookEvery returns the pause between two looks at the names that are kept.
func (u *upstream) lookEvery() time.Duration {
	return min(max(u.policy.TTL/2, leastLookPause), time.Minute)
}

// rest returns how long the registry's spare copies rest after their TTL.
func (u *upstream) rest() time.Duration { return refreshpolicy.Rest(u.policy.StaleIfError) }

// awaitLook waits for the next look at the names, and at least for some time.
func (u *upstream) awaitLook(least time.Duration) {
	if retry.Sleep(u.ctx, least) != nil {
		return
	}
	select {
	case <-time.After(u.lookEvery() - least):
	case <-u.warm.look:
	case <-u.ctx.Done():
	}
}

// restsUntil returns when a spare copy is to be renewed.
func (u *upstream) restsUntil(e *entry) time.Duration {
	if e.rec == nil {
		return e.confirmed + u.policy.TTL + u.rest()
	}
	w := &e.windows
	age := w.Fresh + refreshpolicy.Rest(w.Serve)
	if w.Ends > 0 {
		age = min(age, w.Ends)
	}
	return e.confirmedAt() + age
}

// doubts reports whether more than its age speaks against a copy. On a leaf, that is also so
// until the present parent has been asked for it, and so pushes its changes.
func (u *upstream) doubts(e *entry) bool {
	unpushed := e.disk || e.cutoff > 0 || e.calledStale
	awaitsParent := u.parentSource != nil && (unpushed || e.fails > 0)
	return awaitsParent || e.mode() > registry.ModeNone
}

// sweepTime returns how long the budget takes for so many calls.
func (u *upstream) sweepTime(calls int) time.Duration {
	seconds := float64(calls) / cmp.Or(u.WarmRate, DefaultWarmRate)
	return time.Duration(min(seconds, longAgo.Seconds()) * float64(time.Second))
}

// changeTime returns the least time from one fetch of a changed copy to the next.
func (u *upstream) changeTime() time.Duration { return u.sweepTime(1) / refreshpolicy.ChangesSpeed }

// A throttledSource spends so much processor time on a lookup that spare copies may have to wait.
type throttledSource interface{ Throttle() time.Duration }

func (u *upstream) awaitThrottle(name string, slots *warmSlots) {
	source, ok := u.Source.(throttledSource)
	if !ok || !u.spares(name) {
		return
	}
	if pause := source.Throttle(); pause > 0 {
		slots.narrow()
		_ = retry.Sleep(u.ctx, pause) // the fetch notices the end too
	}
}

// seesAll reports whether a node hears of each change at once, whether or not the name is in use.
func (u *upstream) seesAll() bool { return u.watched() && u.can.WatchAll || u.polled || u.can.Local }

// refreshedBy reports whether a refresh fetches a name that its selector covers. A mirror
// must be named, because each of its entries is a request to the origin.
func (u *upstream) refreshedBy(s registry.Selector, name string) bool {
	return u.Kind != registry.KindResponse || s.Key.Registry == u.Name && !u.needsClient(name)
}

// unreadable reports whether a name that is kept has no copy although the registry was asked for it. e may be nil.
func (u *upstream) unreadable(c *refreshpolicy.Copy, e *entry) bool {
	if _, held := u.warm.copyOf(c.Name); held {
		return false
	}
	if u.parentSource != nil { // its own fetch also fails while the parent has not come to the name
		return c.Unreadable
	}
	return c.InVain > 0 || c.Pinned && e != nil && e.fails > 0 // the refresher tries a pinned name, not the sweep
}

// describeWarm adds to a status how far the names are loaded, and how old the spare copies are.
func (u *upstream) describeWarm(s *registry.RegistryStatus, now time.Duration) {
	n := u.warm.census.Load()
	if n == nil {
		return
	}
	// A name that a working registry has not given may never load, so warming does not wait for it.
	awaited := n.names
	if u.reaches() {
		awaited -= n.unreadable
	}
	if copies, _ := u.warm.counts(); copies < awaited {
		s.Warming = &registry.WarmingStatus{Done: copies, Names: n.names}
	}
	if n.spare > 0 {
		s.Spare = &registry.SpareStatus{Copies: n.spare, OldestMS: max(now-n.oldest, 0).Milliseconds()}
	}
}

// Some registries give only all their names at once, so each lookup of an adapter downloads
// everything. Its first poll brings the same, so warming waits for that.

// polls reports whether the watch of the source makes calls of its own.
func (u *upstream) polls() bool {
	p, ok := u.Source.(interface{ Polls() bool })
	return ok && p.Polls()
}

func (u *upstream) awaitsFirstPoll() bool {
	if !u.polled || u.list.newest.Load() != nil || !u.reaches() {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	n := u.needs.byName[allNames]
	return n != nil && !n.followed && !n.short
}

package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/registry"
)

// This file gathers the facts of names that are kept. Package upkeep decides what follows from them.

func (c *core) useOf(u *upstream, e *entry, now time.Duration) upkeep.Use {
	flags := e.flags.Load()
	returned := flags&revisited != 0
	cannotWait := u.policy.Verify == 0 && flags&visited != 0 // a second lookup would not wait for the confirmation of a spare copy
	return upkeep.Use{Ago: now - time.Duration(e.used.Load()), Followed: c.subs.Follows(e.key),
		Returned: returned || cannotWait, Regular: returned && u.heir == nil && u.spares(e.key.Name)}
}

// inUse reports whether an entry is kept fresh for its clients.
func (c *core) inUse(u *upstream, e *entry, now time.Duration) bool {
	use := c.useOf(u, e, now)
	if e.rec == nil || u.policy.RefreshAhead == 0 {
		return use.Followed
	}
	if u.lacksTTL(e) { // its renewal must bring a watch, or the next one would be due at once
		return use.Watched(u.policy.Idle) && use.Renewed(u.policy.TTL)
	}
	return use.Renewed(e.windows.Fresh)
}

// isSpare reports whether an entry is a spare copy that no client has asked for within Policy.Idle.
func (c *core) isSpare(u *upstream, e *entry, now time.Duration) bool {
	return u.spares(e.key.Name) && !c.useOf(u, e, now).Recent(u.policy.Idle)
}

// worthWatch reports whether the name of an entry is to have a watch, if it needs one of its own.
func (c *core) worthWatch(u *upstream, e *entry, now time.Duration) bool {
	return u.renews(e) || c.useOf(u, e, now).Watched(u.policy.Idle)
}

// doubts reports whether more than its age speaks against a copy. On a leaf, that is also so
// until the present parent has been asked for it, and so pushes its changes.
func (u *upstream) doubts(e *entry) bool {
	unpushed := e.disk || e.cutoff > 0 || e.calledStale
	awaitsParent := u.heir != nil && (unpushed || e.fails > 0)
	return awaitsParent || e.mode() > registry.ModeNone
}

// restsUntil returns when a spare copy is to be renewed.
func (u *upstream) restsUntil(e *entry) time.Duration {
	if e.rec == nil {
		return e.confirmed + u.policy.TTL + u.rest()
	}
	w := &e.windows
	age := w.Fresh + upkeep.Rest(w.Serve)
	if w.Ends > 0 {
		age = min(age, w.Ends)
	}
	return e.confirmedAt() + age
}

func (s *sweeper) sweepOf(u *upstream) *upkeep.Sweep {
	copies, failed := u.warm.counts()
	sweep := &upkeep.Sweep{Leaf: u.heir != nil, Peers: s.members(u) > 1, Allowance: u.WarmUpTo - copies - failed,
		Look: u.lookEvery(), Rest: max(u.rest(), u.lookEvery())}
	if list := u.list.newest.Load(); list != nil && u.sparesAll() {
		sweep.Spares = len(list.names)
	}
	return sweep
}

// members returns how many nodes share the copies of a registry, and so the budget for them.
func (s *sweeper) members(u *upstream) int {
	if g := s.fills.peers.table().Registry(u.Name); g != nil && !u.private() {
		return max(len(g.All), 1)
	}
	return 1
}

// copyOf describes a name that is kept, and returns its entry in memory, if there is one.
func (s *sweeper) copyOf(u *upstream, name string) (upkeep.Copy, *entry) {
	c := upkeep.Copy{Name: name, Pinned: u.pins(name), Foreign: s.fills.peers.asksOwner(u, name), Tries: u.warm.triesOf(name)}
	if c.Fetched < max(u.health.ClosedAt(), time.Duration(u.movedAt.Load())) {
		c.InVain = 0
	}
	key := registry.Key{Registry: u.Name, Name: name}
	s.order.Lock()
	defer s.order.Unlock()
	e := s.mem.peek(key)
	if e == nil || !e.answered() && !c.Pinned {
		c.State, c.Due = s.stateOfEvictedLocked(u, key)
	} else {
		e.raise(s.modeOfLocked(e))
		u.warm.note(u, e, s.now())
		c.State, c.Due = s.stateOfLocked(u, e), u.restsUntil(e)
	}
	if c.State == upkeep.Missing {
		c.Due = never
		u.warm.forget(name)
	}
	return c, e
}

func (s *sweeper) stateOfLocked(u *upstream, e *entry) upkeep.State {
	name, now := e.key.Name, s.now()
	kept, _ := u.warm.copyOf(name)
	keptFresh := u.pins(name) || s.inUse(u, e, now)
	switch {
	case u.pins(name) && e.rec == nil && e.answered():
		if now-e.confirmed < u.policy.TTL || u.lacks(name, now) || u.watchedWhole(now) {
			return upkeep.Settled
		}
		return upkeep.Changed
	case keptFresh && (e.fails > 0 || e.mode() == registry.ModeNone): // the refresher backs off
		return upkeep.Settled
	case keptFresh, kept.changed:
		return upkeep.Changed
	case !e.answered(), e.mode() == registry.ModeHard, u.reshaped(e):
		return upkeep.Missing
	case u.doubts(e):
		return upkeep.Doubted
	case e.confirmedLive(now):
		return upkeep.Settled
	}
	return upkeep.Held
}

func (s *sweeper) stateOfEvictedLocked(u *upstream, key registry.Key) (state upkeep.State, due time.Duration) {
	kept, ok := u.warm.copyOf(key.Name)
	mode := s.gens.ModeSince(key, kept.tags, kept.asOf)
	lost := kept.size > 0 && (kept.unsaved || s.disk == nil)
	fits := s.mem.hasRoom(kept.size)
	switch {
	case !ok, u.pins(key.Name) && fits:
		return upkeep.Missing, 0
	case lost && !fits && u.warm.diskTight.Load():
		return upkeep.Settled, 0
	case kept.changed:
		return upkeep.Changed, kept.due
	case lost, mode == registry.ModeHard:
		return upkeep.Missing, 0
	case mode > registry.ModeNone, u.heir != nil && kept.soundAt < time.Duration(u.movedAt.Load()):
		return upkeep.Doubted, kept.due
	}
	return upkeep.Held, kept.due
}

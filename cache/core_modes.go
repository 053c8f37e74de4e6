package cache

import (
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/refreshpolicy"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// These questions of all parts have another answer for a mirror or on a leaf. The rest of the core does not
// ask for the mode.

// isMirror reports whether a registry has responses. Clients that follow names hear
// nothing of those, also if they began before a reload added the mirror.
func (c *core) isMirror(registryName string) bool {
	u := c.ups.Load().byName[registryName]
	return u != nil && u.Kind == registry.KindResponse
}

// judge adds to the monitor's report what else the node has observed of a registry, and lets package fault judge it.
func (c *core) judge(u *upstream, s fault.Source) fault.Health {
	s.Server, s.Unsynced, s.Watch = fault.Server{Noun: "registry", Files: u.Type == "file"}, !c.synced(), u.watchError()
	s.NotWarm, s.Polled, s.FallbackTTL = u.warm.faults(), u.fallbackReason(), u.fallbackTTL()
	if u.Kind == registry.KindResponse {
		s.Server.Noun = "origin"
	}
	if list := u.list.newest.Load(); list != nil && len(list.names) > 0 {
		s.NoServer = u.dataErrors.unreached(list.names)
	}
	if err := u.mirror.refusal(u.Name); err != nil {
		s.Refusal = fault.Reason{Cause: fault.CauseOf(err), Text: err.Error()}
	}
	if err := u.crowded(); err != nil {
		s.Crowded = err.Error()
	}
	if n, shown := u.leftOut(); n > 0 {
		s.LeftOut, s.FirstDataError = n, shown[0]
	}
	return s.Health()
}

// noteNamesChanged notes that a name appeared or vanished in a registry that
// cannot list its names.
func (c *core) noteNamesChanged(u *upstream) {
	if u.Kind == registry.KindResponse {
		return
	}
	u.list.mu.Lock()
	u.list.changedIndex = c.clock.Next(0)
	u.list.mu.Unlock()
	c.subs.NotifyList(u.Name)
}

// copyOf returns the copy of an entry, which may be nil.
func (c *core) copyOf(u *upstream, e *entry) (cp registry.Copy, ok bool) {
	if !e.known() || u.reshaped(e) || e.partial { // a copy cannot say that it is partial
		return cp, false
	}
	v := c.evaluate(u, e, c.now())
	lacksRoom := isMarker(e.rec) && mirror.Why(e.rec) == mirror.ReasonSize // the peer may have more
	if !v.Servable() || e.mode() == registry.ModeHard || lacksRoom {
		return cp, false
	}
	cp.Entry = registry.Entry{Key: e.key, Record: e.rec, Mode: e.mode(), Empties: empties(e)}
	cp.Age, cp.HeldFor = v.Age, c.now()-e.since
	cp.Fresh, cp.Provisional = v.State == freshness.Fresh, e.provisional > 0
	return cp, true
}

// formerShapeLocked reports whether a reload has given a mirror another shape since the caller found u.
func (c *core) formerShapeLocked(u *upstream) bool {
	next := c.ups.Load().byName[u.Name]
	return u.can.Exact && next != nil && !next.sameAs(u)
}

// Package refreshpolicy decides which names are kept fresh or watched, from the facts that are gathered here.

func (c *core) useOf(u *upstream, e *entry, now time.Duration) refreshpolicy.Use {
	flags := e.flags.Load()
	returned := flags&revisited != 0
	cannotWait := u.policy.Verify == 0 && flags&visited != 0 // a second lookup would not wait for the confirmation of a spare copy
	return refreshpolicy.Use{Ago: now - time.Duration(e.used.Load()), Followed: c.subs.Follows(e.key),
		Returned: returned || cannotWait, Regular: returned && u.parentSource == nil && u.spares(e.key.Name)}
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

// The waits of a lookup are meant for a registry. On a leaf, the links to a member come on top.

// travel returns the time to allow for the way to a member and back. It is 0 on a member, and
// on a leaf whose answers would be stale anyway.
func (c *core) travel() time.Duration {
	if c.opts.RoundTrip == nil || !c.synced() {
		return 0
	}
	return c.opts.RoundTrip() * 3 / 2
}

// verifyWait returns how long a lookup waits for the renewal of a stale answer.
func (c *core) verifyWait(u *upstream) time.Duration {
	if u.policy.Verify == 0 {
		return 0
	}
	return u.policy.Verify + c.travel()
}

// afterParent returns how much longer a leaf waits than its parent, whose copy may be the newer one. It is 0 on a member.
func (c *core) afterParent(u *upstream) time.Duration {
	if u.parentSource == nil {
		return 0
	}
	return lateAfter + c.travel()
}

// heldRun returns the entries with the records of the warm names from first to last.
func (c *core) heldRun(u *upstream, first, last string) (run []*entry) {
	s := u.list.newest.Load()
	if s == nil {
		return nil
	}
	from, _ := slices.BinarySearch(s.names, first)
	for _, name := range s.names[from:] {
		if name > last {
			break
		}
		if e := c.mem.peek(registry.Key{Registry: u.Name, Name: name}); e.record() != nil && u.keeps(name) {
			run = append(run, e)
		}
	}
	return run
}

// spellings relate the entries of registries whose names ignore case. Each spelling
// that somebody asks for has an entry of its own, and a change concerns all of them.
// The order lock protects the table.
type spellings struct {
	capitals map[registry.Key]map[string]struct{} // names with capitals, by their key in lower case
	added    int                                  // since the last sweep
	kept     int                                  // by the last sweep
}

// leastSweep is how many names are added at least between two sweeps.
const leastSweep = 1024

// noteSpellingLocked notes an entry that is about to get into memory, in place of held.
func (c *core) noteSpellingLocked(held, e *entry) {
	key := e.key
	u := c.ups.Load().byName[key.Registry]
	if u != nil && u.mirror != nil {
		u.mirror.noteCredentialLocked(key, e.rec, e.mode())
		u.mirror.noteTraceLocked(u, e)
	}
	if held != nil {
		return
	}
	if u != nil && u.mirror != nil {
		u.mirror.shown.note(key.Name)
	}
	if u == nil || !u.can.FoldCase {
		return
	}
	s, lower := &c.spellings, registry.Key{Registry: key.Registry, Name: strings.ToLower(key.Name)}
	if lower == key {
		return
	}
	if s.added++; s.added > max(s.kept, leastSweep) {
		c.sweepSpellingsLocked()
	}
	if s.capitals == nil {
		s.capitals = map[registry.Key]map[string]struct{}{}
	}
	if s.capitals[lower] == nil {
		s.capitals[lower] = map[string]struct{}{}
	}
	s.capitals[lower][key.Name] = struct{}{}
}

// sweepSpellingsLocked forgets the names that memory no longer has.
func (c *core) sweepSpellingsLocked() {
	s := &c.spellings
	s.added, s.kept = 0, 0
	for lower, names := range s.capitals {
		for name := range names {
			if c.mem.peek(registry.Key{Registry: lower.Registry, Name: name}) == nil {
				delete(names, name)
			}
		}
		if s.kept += len(names); len(names) == 0 {
			delete(s.capitals, lower)
		}
	}
}

// otherSpellingsLocked returns those of a name that are held or being fetched.
func (c *core) otherSpellingsLocked(u *upstream, name string) []string {
	lower := registry.Key{Registry: u.Name, Name: strings.ToLower(name)}
	var others []string
	if c.mem.peek(lower) != nil {
		others = append(others, lower.Name)
	}
	for other := range c.spellings.capitals[lower] {
		others = append(others, other)
	}
	for key := range c.flights {
		if key.Registry == u.Name && strings.EqualFold(key.Name, name) {
			others = append(others, key.Name)
		}
	}
	slices.Sort(others)
	return slices.DeleteFunc(slices.Compact(others), func(other string) bool { return other == name })
}

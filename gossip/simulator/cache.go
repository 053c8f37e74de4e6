package simulator

import (
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A cache is as much of a node's cache as the protocol needs.
type cache struct {
	position uint64
	entries  map[string]entry
	keys     map[string]uint64 // the position of each name's newest invalidation
	all      uint64            // the position at which everything was last invalidated
	history  []application
	gone     map[protocol.EpochID]uint64 // records up to this one were applied before history began
	applied  *applied
}

// An entry is the result of a fetch.
type entry struct {
	version int
	old     bool // the registry answered as if its last change had not happened
	// The position at which the fetch began. For a peer's copy it is the
	// position here, see takeCopy.
	began uint64

	applied *applied // of the node that fetched it
	fetched uint64   // the node's position when the fetch began
}

// An application says at which position a record was applied.
type application struct {
	position uint64
	id       protocol.RecordID
}

// applied says at which positions a process applied its records. Only the
// checks use it.
type applied struct {
	at      map[protocol.RecordID]uint64
	raised  map[protocol.EpochID][]raised
	instead map[protocol.RecordID]uint64 // not applied, but everything fetched at this position or later is newer
}

// raised says at which position everything was raised in place of an epoch's
// records up to one.
type raised struct{ upto, position uint64 }

func (a *applied) note(id protocol.RecordID, position uint64) {
	if _, ok := a.at[id]; !ok {
		a.at[id] = position
	}
}

// start notes what was on disk before the process began.
func (a *applied) start(d *disk) {
	for id, k := range d.epochs {
		a.raised[id] = append(a.raised[id], raised{k.start - 1, 0})
		for seq := range k.records {
			a.note(protocol.RecordID{EpochID: id, Seq: seq}, 0)
		}
	}
}

// had reports whether a record had been applied at a position, or whether
// something else guarantees that answers are as new.
func (a *applied) had(id protocol.RecordID, position uint64) bool {
	if at, ok := a.instead[id]; ok && at <= position {
		return true
	}
	return a.really(id, position)
}

// really is like had, but only counts records that were applied or replaced by
// raising everything.
func (a *applied) really(id protocol.RecordID, position uint64) bool {
	if at, ok := a.at[id]; ok && at <= position {
		return true
	}
	for _, r := range a.raised[id.EpochID] {
		if id.Seq <= r.upto && r.position <= position {
			return true
		}
	}
	return false
}

func newCache() cache {
	return cache{position: 1, entries: map[string]entry{}, keys: map[string]uint64{}, gone: map[protocol.EpochID]uint64{},
		applied: &applied{at: map[protocol.RecordID]uint64{}, raised: map[protocol.EpochID][]raised{}, instead: map[protocol.RecordID]uint64{}}}
}

// before notes which records are on disk when a core begins.
func (c *cache) before(d *disk) {
	for id, k := range d.epochs {
		c.gone[id] = max(c.gone[id], k.last())
	}
}

// drop forgets an epoch, unless a later record was applied.
func (c *cache) drop(a protocol.Adoption) {
	later := func(h application) bool { return h.id.EpochID == a.EpochID && h.id.Seq > a.Upto }
	if c.gone[a.EpochID] <= a.Upto && !slices.ContainsFunc(c.history, later) {
		delete(c.gone, a.EpochID)
		c.history = slices.DeleteFunc(c.history, func(h application) bool { return h.id.EpochID == a.EpochID })
	}
}

// hint applies an invalidation. The same one may come again.
func (c *cache) hint(r protocol.Record) {
	c.position++
	c.keys[nameOf(r)] = c.position
	c.history = append(c.history, application{c.position, r.ID})
}

func (c *cache) raiseAll(adopt []protocol.Adoption) {
	c.position++
	c.all = c.position
	for _, a := range adopt {
		c.gone[a.EpochID] = max(c.gone[a.EpochID], a.Upto)
		c.applied.raised[a.EpochID] = append(c.applied.raised[a.EpochID], raised{a.Upto, c.position})
	}
}

// fresh reports whether the result of a fetch that began at a position may be
// served as fresh.
func (c *cache) fresh(name string, began uint64) bool {
	return began >= c.keys[name] && began >= c.all
}

// read looks up a name on a node, and checks the answer. The answer comes from
// memory, from a peer or from the registry.
func (s *sim) read(n *node, name string) {
	began := s.now
	e, ok := n.cache.entries[name]
	if ok && (n.cache.fresh(name, e.began) || s.Break == BreakIgnoreGeneration && s.chance(20)) {
		s.check(n, name, e, began)
		return
	}
	if s.Faults&PeerCopies == 0 || !s.chance(60) || !s.ask(n, name, began) {
		s.fetch(n, name, began)
	}
}

// fetch asks the registry.
func (s *sim) fetch(n *node, name string, began protocol.Time) {
	if n.registry.lost {
		return
	}
	process, position := n.process, n.cache.position
	s.after(s.upTo(20*protocol.Millisecond), func() {
		e := entry{version: s.registry[name], applied: n.cache.applied, fetched: position}
		if s.now < s.oldUntil && e.version > 0 && s.chance(50) {
			e.version, e.old = e.version-1, true
			s.result.Faults["answered old"]++
		}
		s.after(s.upTo(20*protocol.Millisecond), func() {
			if !n.up || n.paused || n.process != process {
				return
			}
			if s.Break == BreakApplyAfterInsert {
				position = n.cache.position
			}
			if n.cache.fresh(name, position) {
				e.began = position
				n.cache.entries[name] = e
				s.check(n, name, e, began)
			}
		})
	})
}

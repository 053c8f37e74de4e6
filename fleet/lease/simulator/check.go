package simulator

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// The truth is what no node knows.
type truth struct {
	versions     [names]int // in the registry
	due, dueHard [names]int // no leaf may call a lower version fresh; none may serve it
	longest      time.Duration
	confirmed    map[protocol.RecordID]bool
	requested    map[version]*leaf // invalidations that a leaf has taken, and no majority has
	ringSince    time.Duration
}

type version struct{ name, number int }

func (t *truth) confirm(r *record) {
	t.confirmed[r.ID] = true
	delete(t.requested, version{nameOf(r.inv), int(r.inv.At)})
}

func (t *truth) loseDisk(l *leaf) {
	for v, at := range t.requested {
		if at == l {
			delete(t.requested, v)
		}
	}
}

// fallDue notes that the lease has passed since a majority had an invalidation, or that a
// caller has waited for the fleet.
func (t *truth) fallDue(inv *registry.Invalidation) {
	name := nameOf(inv)
	if t.due[name] = max(t.due[name], int(inv.At)); inv.Mode == registry.ModeHard {
		t.dueHard[name] = max(t.dueHard[name], int(inv.At))
	}
}

// check checks what the leaf would answer for each name. An age may be too low by as much
// as a clock is slow, since no node can know that.
func (l *leaf) check() {
	const slow = 1 - drift - 1e-6
	for name := range names {
		e, served, fresh := l.look(name)
		if !served {
			if e.held && neverHard(name) && !l.mayLose {
				l.violated(CheckAnswer, "%s has lost name %d", l.name, name)
			}
			continue
		}
		l.Answers++
		least := time.Duration(float64(l.now-e.confirmed)*slow) - time.Microsecond
		if age := l.clock() - e.born; age < least || fresh && least > ttl {
			l.violated(CheckAge, "%s: name %d is %s old, not %s; fresh: %v", l.name, name, l.now-e.confirmed, age, fresh)
		}
		if l.synced() && e.version < l.truth.dueHard[name] && name%2 == 0 { // rights may hide the odd names, which a real leaf then drops
			l.violated(CheckHard, "%s serves version %d of name %d", l.name, e.version, name)
		}
		if !fresh {
			continue
		}
		if l.Fresh++; e.version < l.truth.due[name] {
			l.violated(CheckLease, "%s calls version %d of name %d fresh, and %d is due", l.name, e.version, name, l.truth.due[name])
		}
		if e.version < l.applied[name] {
			l.violated(CheckOrder, "%s calls version %d of name %d fresh, and has applied %d", l.name, e.version, name, l.applied[name])
		}
	}
	if t := &l.truth; t.ringSince > 0 && l.now > t.ringSince+t.longest && slices.Contains(l.ring[:], l) && l.synced() {
		l.violated(CheckRing, "%s is synced", l.name)
	}
}

// checkRecovered checks that every leaf is synced and gets fresh copies, and that all
// their invalidations have reached a majority.
func (s *sim) checkRecovered() {
	leaves := s.leaves[:len(s.leaves)-len(s.ring)]
	connections := s.Connections
	for name := 0; name < names; name += 2 { // rights may hide the others
		stale := slices.Clone(leaves)
		for i := 0; i < 20 && (name == 0 || len(stale) > 0); i++ {
			for _, l := range leaves {
				l.fetch(name)
			}
			s.runFor(time.Second)
			stale = slices.DeleteFunc(stale, func(l *leaf) bool {
				e, _, fresh := l.look(name)
				return fresh && e.version == s.truth.versions[name]
			})
		}
		for _, l := range stale {
			s.violated(CheckRecovery, "%s has nothing current of name %d: %+v; synced: %v", l.name, name, l.entries[name], l.synced())
		}
	}
	if s.Connections > connections {
		s.violated(CheckRecovery, "leaves still change their parents")
	}
	if n := len(s.truth.requested); n > 0 {
		s.violated(CheckRecovery, "%d invalidations of leaves have reached no majority", n)
	}
}

func (s *sim) membersState() (state State) {
	for _, m := range s.members {
		state.Leaves += m.parent.Leaves()
		state.MarkBytes += len(core.AppendMarks(nil, m.parent.Log().Marks()))
	}
	return state
}

// checkState checks what the members hold after all leaves have gone.
func (s *sim) checkState() {
	if s.After = s.membersState(); s.After.Leaves > 0 {
		s.violated(CheckState, "the members have %d leaves", s.After.Leaves)
	}
	for _, m := range s.members {
		log := m.parent.Log()
		list := log.Marks().List
		foreign := slices.ContainsFunc(list, func(m core.Mark) bool { return m.Origin < 1 || m.Origin > 3 })
		if foreign || len(list) > limits.Epochs || log.Bytes() > limits.Bytes {
			s.violated(CheckState, "%s has %d bytes of records, and the marks %v", m.name, log.Bytes(), list)
		}
	}
}

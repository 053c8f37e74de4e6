package protocol

import (
	"maps"
	"slices"
)

// An epoch is what this node knows of one epoch's records.
type epoch struct {
	EpochID
	start, hard uint64      // of this node's journal, as in Mark
	newest      uint64      // the greatest sequence of have that may belong to a hard invalidation
	logged      Ranges      // on this node's disk, or everything was raised in their place
	have        Ranges      // logged, or applied and not yet on disk
	folded      uint64      // a logged checkpoint stands for the records up to this one
	aside       Ranges      // no peer can send them, so they are no holes until one shows them
	lost        Ranges      // those of aside in whose place everything was raised
	asideAt     Time        // when aside last grew
	proven      uint64      // the greatest sequence that the journal or a stream has shown to exist
	greatest    uint64      // as proven, but hints count too
	milestones  []milestone // when greatest rose, oldest first
	pulling     pull
	hasHoles    bool
	issuedHere  bool // this process issued the records, and so has applied even those that have lacks

	change       uint64 // rises over all epochs: when this one last changed
	older, newer *epoch // neighbours in the list of epochs, which is in the order of their last change
	cachedMark   *Mark  // what mark returns; nil: not made since the last change
}

// A milestone says when a sequence was reached.
type milestone struct {
	seq  uint64
	time Time
}

// A pull is the last request for an epoch's records.
type pull struct {
	conn Conn // where the request is under way; 0: nowhere
	time Time
}

const (
	milestoneEvery = 100 * Millisecond
	mostMilestones = 32
)

func (c *Core) epoch(id EpochID) *epoch {
	e := c.epochs[id]
	if e == nil {
		e = &epoch{EpochID: id, start: 1}
		c.epochs[id] = e
		if a, ok := c.checkpoints.named[id]; ok {
			e.noteFolded(a)
		}
	}
	return e
}

// had returns the records of an epoch that this node has. It adds no epoch.
func (c *Core) had(id EpochID) (have Ranges) {
	if e := c.epochs[id]; e != nil {
		return e.have
	}
	have.Add(1, c.checkpoints.named[id].Upto)
	return have
}

// adopt notes that something is on disk in place of records.
func (e *epoch) adopt(a Adoption) {
	e.logged.Add(1, a.Upto)
	e.start, e.hard, e.newest = max(e.start, a.Upto+1), max(e.hard, a.Hard), max(e.newest, a.Hard)
}

// whole returns the adoption of all that is logged, up to the first hole.
func (e *epoch) whole() Adoption { return Adoption{e.EpochID, e.logged.Upto(), e.mark().Newest} }

func (e *epoch) noteFolded(a Adoption) {
	e.adopt(a)
	e.have.Add(1, a.Upto)
	e.folded, e.proven, e.greatest = max(e.folded, a.Upto), max(e.proven, a.Upto), max(e.greatest, a.Upto)
	e.cachedMark = nil
}

// isFolded reports whether a checkpoint is shown in place of the epoch's mark.
func (e *epoch) isFolded() bool { return e.folded > 0 && e.logged.Max() == e.folded }

// noteExists notes that sequences up to seq exist.
func (e *epoch) noteExists(seq uint64, now Time) {
	e.proven = max(e.proven, seq)
	e.noteMayExist(seq, now)
}

// noteMayExist makes holes of the missing sequences up to seq.
func (e *epoch) noteMayExist(seq uint64, now Time) {
	if seq <= e.greatest {
		return
	}
	e.greatest = seq
	if n := len(e.milestones); n > 0 && (now-e.milestones[n-1].time < milestoneEvery || n == mostMilestones) {
		e.milestones[n-1].seq = seq // the time is too early for seq, so a hole may count as older than it is
		return
	}
	e.milestones = append(e.milestones, milestone{seq, now})
}

// add notes that this node has a record.
func (e *epoch) add(r Record) {
	e.have.Add(r.ID.Seq, r.ID.Seq)
	if r.ID.Seq > e.newest && r.mayBeHard() {
		e.newest = r.ID.Seq
	}
}

// existsSince returns since when a sequence is known to exist, or an earlier
// time.
func (e *epoch) existsSince(seq uint64) Time {
	for _, m := range e.milestones {
		if m.seq >= seq {
			return m.time
		}
	}
	return 0
}

// hole returns the first range of missing sequences, and whether there is one.
func (e *epoch) hole() (Range, bool) {
	r := e.have.Missing(e.aside, e.greatest)
	return r, r.From <= r.To
}

// checkHoles notes whether the epoch has holes, and drops the milestones that
// no hole needs.
func (c *Core) checkHoles(e *epoch) {
	hole, ok := e.hole()
	if !ok {
		e.milestones = e.milestones[:0]
		if e.hasHoles {
			e.hasHoles = false
			delete(c.withHoles, e.EpochID)
		}
		return
	}
	for len(e.milestones) > 0 && e.milestones[0].seq < hole.From {
		e.milestones = e.milestones[1:]
	}
	if !e.hasHoles {
		e.hasHoles = true
		c.withHoles[e.EpochID], c.holesSorted = e, nil
	}
}

// noteChange notes that peers have to be shown the epoch's mark again.
func (c *Core) noteChange(e *epoch) {
	if e.isFolded() {
		return
	}
	c.unlink(e)
	if e.older = c.lastChanged; e.older != nil {
		e.older.newer = e
	}
	c.changes++
	c.lastChanged, e.change, e.cachedMark = e, c.changes, nil
	if e == c.own {
		c.tallySelf()
	}
}

// unlink takes an epoch out of the list of those that peers are shown.
func (c *Core) unlink(e *epoch) {
	if e.older != nil {
		e.older.newer = e.newer
	}
	if e.newer != nil {
		e.newer.older = e.older
	}
	if e == c.lastChanged {
		c.lastChanged = e.older
	}
	e.older, e.newer = nil, nil
}

// mark returns what this node has logged of the epoch. All callers share the
// result until the epoch changes, since all peers are shown the same.
func (e *epoch) mark() Mark {
	if e.cachedMark == nil {
		e.cachedMark = &Mark{EpochID: e.EpochID, Start: e.start, Hard: e.hard, Logged: e.logged.Clone(), Newest: min(e.newest, e.logged.Max())}
	}
	return *e.cachedMark
}

// marks returns the marks of all epochs that changed after the change with this
// number, sorted by epoch.
func (c *Core) marks(after uint64) []Mark {
	var list []Mark
	for e := c.lastChanged; e != nil && e.change > after; e = e.older {
		list = append(list, e.mark())
	}
	slices.SortFunc(list, func(a, b Mark) int { return a.Compare(b.EpochID) })
	return list
}

// inOrder returns epochs sorted. Maps have no order, and a run must be
// repeatable.
func inOrder(epochs map[EpochID]*epoch) []*epoch {
	list := slices.Collect(maps.Values(epochs))
	slices.SortFunc(list, func(a, b *epoch) int { return a.Compare(b.EpochID) })
	return list
}

package protocol

import (
	"maps"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A Past has all records that a node has applied, in three parts that do not overlap.
type Past struct {
	Sum    uint64     // as in [Checkpoint]
	Folded []Adoption // the epochs that checkpoints name
	Marks  []Mark     // the others; here, Logged also has what is not on disk yet
}

// Past returns the records that the caller has been told to apply, or found in its journal.
func (c *Core) Past() Past {
	past := Past{Sum: c.checkpoints.last().Sum}
	for id, a := range c.checkpoints.named {
		if !c.hasMark(id) {
			past.Folded = append(past.Folded, a)
		}
	}
	slices.SortFunc(past.Folded, byEpoch)
	for _, e := range inOrder(c.epochs) {
		waits := slices.ContainsFunc(c.checkpoints.waiting, func(w waitingCheckpoint) bool { return w.ID.EpochID == e.EpochID })
		if c.hasMark(e.EpochID) && !waits {
			past.Marks = append(past.Marks, Mark{EpochID: e.EpochID, Start: e.start, Hard: e.hard, Logged: e.have.Clone(), Newest: e.newest})
		}
	}
	return past
}

// hasMark reports whether this node has a record of an epoch that no checkpoint stands for.
func (c *Core) hasMark(id EpochID) bool {
	e := c.epochs[id]
	return e != nil && e.have.Max() > e.folded
}

// beginCheckpoints takes over the checkpoints in the journal. The last process may have ended
// before it had dropped what they name.
func (c *Core) beginCheckpoints() {
	c.checkpoints.logged, c.checkpoints.coming = map[EpochID]Checkpoint{}, map[EpochID]Checkpoint{}
	for _, r := range c.config.Checkpoints {
		if f, ok := r.Checkpoint(); ok && c.readsCheckpoints() {
			c.checkpoints.logged[r.ID.EpochID] = f
		}
	}
	c.config.Marks, c.config.Checkpoints = nil, nil
	c.dropFolded()
}

// noteCheckpointLogged drops what a record stands for, if it is a checkpoint.
func (c *Core) noteCheckpointLogged(id EpochID) {
	if f, ok := c.checkpoints.coming[id]; ok {
		delete(c.checkpoints.coming, id)
		c.checkpoints.logged[id] = f
		c.dropFolded()
	}
}

// dropFolded drops the marks that logged checkpoints stand for, and the checkpoints among them.
func (c *Core) dropFolded() {
	fs := &c.checkpoints
	fs.named = namedBy(fs.logged)
	for id, e := range c.epochs {
		if a, ok := fs.named[id]; ok && e != c.own {
			c.dropEpoch(e, a)
		}
	}
	for _, n := range c.nodes {
		maps.DeleteFunc(n.shown, func(id EpochID, m Mark) bool { return c.isNamedByCheckpoint(id, m.Logged) })
		maps.DeleteFunc(n.mayLack, func(id EpochID, _ bool) bool { return len(n.shown[id].Logged) == 0 })
		n.shown, n.mayLag, n.lagAsOf = shrunk(n.shown), nil, 0
		c.dropFromGoal(n.goal)
		c.dropFromGoal(n.admission)
	}
	for _, w := range fs.waiting {
		c.dropFromGoal(w.needs)
	}
	fs.undone = append(fs.undone, slices.SortedFunc(maps.Values(fs.named), byEpoch)...)
	fs.undone = slices.DeleteFunc(fs.undone, func(a Adoption) bool { return a.EpochID == c.own.EpochID })
	maps.DeleteFunc(fs.logged, func(id EpochID, _ Checkpoint) bool { return fs.named[id].Upto > 0 })
	fs.named, c.epochs = namedBy(fs.logged), shrunk(c.epochs)
}

// dropEpoch stops showing an epoch, unless it has later records. It stays in memory
// if the caller may have applied such a record, see [Core.excused].
func (c *Core) dropEpoch(e *epoch, a Adoption) {
	e.noteFolded(a)
	c.checkHoles(e)
	if !e.isFolded() {
		return
	}
	c.unlink(e)
	if e.greatest == a.Upto && e.have.Max() == a.Upto && !e.issuedHere {
		delete(c.epochs, e.EpochID)
		delete(c.withAside, e.EpochID)
	}
}

func (c *Core) dropFromGoal(g *goal) {
	if g != nil {
		maps.DeleteFunc(g.lack, c.isNamedByCheckpoint)
	}
}

// isNamedByCheckpoint reports whether a logged checkpoint stands for all of these records. A
// node goes on counting those of its own epoch.
func (c *Core) isNamedByCheckpoint(id EpochID, records Ranges) bool {
	a, ok := c.checkpoints.named[id]
	return ok && records.Max() <= a.Upto && id != c.own.EpochID
}

// shrunk returns a copy of a map, since a map never gives memory back.
func shrunk[V any](m map[EpochID]V) map[EpochID]V { return maps.Collect(maps.All(m)) }

// tellDropped tells the caller what dropFolded has dropped.
func (c *Core) tellDropped() {
	if len(c.checkpoints.undone) > 0 {
		c.do(Drop{Epochs: c.checkpoints.undone, Past: c.Past()})
		c.checkpoints.undone = nil
	}
}

// forgetDropped forgets the marks that a node's full state no longer has, if the
// state has a checkpoint that this node has yet to log. That checkpoint may stand for them,
// and this node cannot reach the other one without it.
func (c *Core) forgetDropped(n *node, marks []Mark) {
	isNewCheckpoint := func(m Mark) bool {
		_, logged := c.checkpoints.logged[m.EpochID]
		return m.Origin == registry.CheckpointOrigin && !logged && !c.isNamedByCheckpoint(m.EpochID, m.Logged)
	}
	if !c.readsCheckpoints() || !slices.ContainsFunc(marks, isNewCheckpoint) {
		return
	}
	stays := map[EpochID]bool{}
	for _, m := range marks {
		stays[m.EpochID] = true
	}
	for id := range n.shown {
		if !stays[id] {
			c.noteShown(n, Mark{EpochID: id})
			c.dropGoal(n)
			n.asked, n.admission = n.reached, nil
		}
	}
}

// missesDropped reports whether a peer may take this node's disk for restored only
// because marks were dropped. A member that reads no checkpoints would have prevented the checkpoint.
func (c *Core) missesDropped(p *peer) bool {
	m, listed := c.members[p.hello.Node]
	return len(c.checkpoints.logged) > 0 && (p.node == nil || !p.node.readsCheckpoints) && (!listed || m.Out)
}

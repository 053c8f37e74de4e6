package protocol

import (
	"cmp"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A Checkpoint is a record that stands for all records of some epochs that have ended.
// It is the only record of an epoch of its own, and is never truncated.
type Checkpoint struct {
	Number uint64 // above those of all checkpoints that its maker had
	Sum    uint64 // the [Sum] of the records that were folded, and that no checkpoint names any more
	Epochs []Adoption
}

const (
	keptCheckpoints  = 16
	mostFolded       = 32768 // epochs in one checkpoint, which then has less than 2 MiB
	checkpointsEvery = Second
)

type checkpoints struct {
	logged  map[EpochID]Checkpoint
	named   map[EpochID]Adoption   // by the logged ones
	coming  map[EpochID]Checkpoint // applied, and not on disk yet
	waiting []waitingCheckpoint    // those of coming that may not be written yet
	undone  []Adoption             // what the caller has not been told to drop yet
	triedAt Time
}

// A waitingCheckpoint goes to disk after all that it stands for.
type waitingCheckpoint struct {
	Record
	needs *goal
}

func (c *Core) readsCheckpoints() bool { return c.config.CheckpointAt > 0 }

// foldEnded makes a checkpoint if enough epochs have ended.
func (c *Core) foldEnded() {
	if !c.readsCheckpoints() || len(c.epochs) <= c.config.CheckpointAt || c.now-c.checkpoints.triedAt < checkpointsEvery {
		return
	}
	if c.checkpoints.triedAt = c.now; !c.mayCheckpoint() {
		return
	}
	var ended []Adoption
	for e := c.lastChanged; e != nil && len(ended) < mostFolded; e = e.older {
		if _, isCheckpoint := c.checkpoints.logged[e.EpochID]; !isCheckpoint && c.hasEnded(e) {
			ended = append(ended, e.whole())
		}
	}
	if len(ended) >= c.config.CheckpointAt {
		c.sendOwn(c.acceptRecords([]Record{c.nextCheckpoint(ended).record()}))
	}
}

// mayCheckpoint reports whether all members are connected and have the same checkpoints, and
// this one has the lowest id. Two checkpoints at once would do no harm.
func (c *Core) mayCheckpoint() bool {
	self := c.config.Self.Node
	if !c.isSynced() || c.leave.stage != staying || len(c.checkpoints.coming) > 0 || len(c.partings.of) > 0 {
		return false
	}
	for id, m := range c.members {
		if !m.Out && id != self && (id < self || c.streams[id] == nil) {
			return false
		}
	}
	for _, p := range c.streams {
		if !p.receivedFull || !p.node.readsCheckpoints {
			return false
		}
	}
	for id, e := range c.epochs {
		if id.Origin == registry.CheckpointOrigin && !e.isFolded() && (e.hasHoles || !c.allMembersHave(e)) {
			return false
		}
	}
	return true
}

// hasEnded reports whether every member has all records of an epoch, and none
// issues more. A node that is no member may, and then the epoch is shown again.
func (c *Core) hasEnded(e *epoch) bool {
	if p := c.streams[e.Origin]; e == c.own || p != nil && p.hello.Epoch == e.Epoch {
		return false
	}
	last := e.logged.Upto()
	return last > 0 && last == e.have.Max() && !e.hasHoles && c.allMembersHave(e)
}

func (c *Core) allMembersHave(e *epoch) bool { return c.loggedByAll(e) == e.logged.Upto() }

// nextCheckpoint returns the checkpoint of some epochs, and of the checkpoints that are too old to keep.
func (c *Core) nextCheckpoint(ended []Adoption) Checkpoint {
	last := c.checkpoints.last()
	next, kept := Checkpoint{Number: last.Number + 1, Sum: last.Sum, Epochs: ended}, map[EpochID]Checkpoint{}
	for id, f := range c.checkpoints.logged {
		if next.Number-f.Number < uint64(c.config.KeepCheckpoints) {
			kept[id] = f
		} else {
			next.Epochs = append(next.Epochs, c.epoch(id).whole())
		}
	}
	slices.SortFunc(next.Epochs, byEpoch)
	stillNamed := namedBy(kept)
	for id, a := range c.checkpoints.named {
		if from := stillNamed[id].Upto + 1; from <= a.Upto && !c.hasMark(id) {
			next.Sum += Sum(id, Ranges{{from, a.Upto}})
		}
	}
	return next
}

// last returns the newest checkpoint that is logged, and the same one on all nodes.
func (cs *checkpoints) last() (last Checkpoint) {
	for _, f := range cs.logged {
		if cmp.Or(cmp.Compare(f.Number, last.Number), cmp.Compare(f.Sum, last.Sum)) > 0 {
			last = f
		}
	}
	return last
}

func namedBy(checkpoints map[EpochID]Checkpoint) map[EpochID]Adoption {
	named := map[EpochID]Adoption{}
	for f := range maps.Values(checkpoints) {
		for _, a := range f.Epochs {
			was := named[a.EpochID]
			named[a.EpochID] = Adoption{a.EpochID, max(a.Upto, was.Upto), max(a.Hard, was.Hard)}
		}
	}
	return named
}

func byEpoch(a, b Adoption) int { return a.Compare(b.EpochID) }

// acceptCheckpoints applies the checkpoints among new records, and returns the other records.
func (c *Core) acceptCheckpoints(news []Record) (others []Record) {
	if !c.readsCheckpoints() || !slices.ContainsFunc(news, func(r Record) bool { return r.ID.Origin == registry.CheckpointOrigin }) {
		return news
	}
	for _, r := range news {
		if f, ok := r.Checkpoint(); ok {
			c.acceptCheckpoint(r, f)
		} else {
			others = append(others, r)
		}
	}
	return others
}

// acceptCheckpoint raises everything in place of the folded records that this node lacks.
func (c *Core) acceptCheckpoint(r Record, f Checkpoint) {
	raise, needs := Raise{Mode: ModeVerify}, &goal{lack: map[EpochID]Ranges{}}
	for _, a := range f.Epochs {
		e := c.epoch(a.EpochID)
		if e == c.own && a.Upto > c.issued {
			c.renew(false, ReasonRestored)
			return
		}
		if e.logged.Upto() < a.Upto {
			needs.lack[a.EpochID] = Ranges{{1, a.Upto}}
		}
		if has := e.have.Upto(); has < a.Upto {
			if raise.Adopt = append(raise.Adopt, a); has < a.Hard {
				raise.Mode = ModeHard
			}
		}
	}
	if len(raise.Adopt) > 0 {
		c.raise(raise)
	}
	c.checkpoints.coming[r.ID.EpochID] = f
	c.checkpoints.waiting = append(c.checkpoints.waiting, waitingCheckpoint{r, needs})
}

// writeCheckpoints has the checkpoints logged whose records are on disk.
func (c *Core) writeCheckpoints() {
	c.checkpoints.waiting = slices.DeleteFunc(c.checkpoints.waiting, func(w waitingCheckpoint) bool {
		ready := c.isReached(w.needs, true)
		if ready {
			c.do(Log{Records: []Record{w.Record}})
		}
		return ready
	})
}

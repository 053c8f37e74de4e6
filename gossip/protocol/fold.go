package protocol

import (
	"cmp"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A Fold is a record that stands for all records of some epochs that have ended.
// It is the only record of an epoch of its own, and is never truncated.
type Fold struct {
	Number uint64 // above those of all folds that its maker had
	Sum    uint64 // the [Sum] of the records that were folded, and that no fold names any more
	Epochs []Adoption
}

const (
	keptFolds  = 16
	mostFolded = 32768 // epochs in one fold, which then has less than 2 MiB
	foldsEvery = Second
)

type folds struct {
	logged  map[EpochID]Fold
	named   map[EpochID]Adoption // by the logged ones
	coming  map[EpochID]Fold     // applied, and not on disk yet
	waiting []waitingFold        // those of coming that may not be written yet
	undone  []Adoption           // what the caller has not been told to drop yet
	triedAt Time
}

// A waitingFold goes to disk after all that it stands for.
type waitingFold struct {
	Record
	needs *goal
}

func (c *Core) readsFolds() bool { return c.config.FoldAt > 0 }

// foldEnded makes a fold if enough epochs have ended.
func (c *Core) foldEnded() {
	if !c.readsFolds() || len(c.epochs) <= c.config.FoldAt || c.now-c.folds.triedAt < foldsEvery {
		return
	}
	if c.folds.triedAt = c.now; !c.mayFold() {
		return
	}
	var ended []Adoption
	for e := c.lastChanged; e != nil && len(ended) < mostFolded; e = e.older {
		if _, isFold := c.folds.logged[e.EpochID]; !isFold && c.hasEnded(e) {
			ended = append(ended, e.whole())
		}
	}
	if len(ended) >= c.config.FoldAt {
		c.sendOwn(c.acceptRecords([]Record{c.nextFold(ended).record()}))
	}
}

// mayFold reports whether all members are connected and have the same folds, and
// this one has the lowest id. Two folds at once would do no harm.
func (c *Core) mayFold() bool {
	self := c.config.Self.Node
	if !c.isSynced() || c.leave.stage != staying || len(c.folds.coming) > 0 || len(c.partings.of) > 0 {
		return false
	}
	for id, m := range c.members {
		if !m.Out && id != self && (id < self || c.streams[id] == nil) {
			return false
		}
	}
	for _, p := range c.streams {
		if !p.receivedFull || !p.node.readsFolds {
			return false
		}
	}
	for id, e := range c.epochs {
		if id.Origin == registry.FoldOrigin && !e.isFolded() && (e.hasHoles || !c.allMembersHave(e)) {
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

// nextFold returns the fold of some epochs, and of the folds that are too old to keep.
func (c *Core) nextFold(ended []Adoption) Fold {
	last := c.folds.last()
	next, kept := Fold{Number: last.Number + 1, Sum: last.Sum, Epochs: ended}, map[EpochID]Fold{}
	for id, f := range c.folds.logged {
		if next.Number-f.Number < uint64(c.config.KeepFolds) {
			kept[id] = f
		} else {
			next.Epochs = append(next.Epochs, c.epoch(id).whole())
		}
	}
	slices.SortFunc(next.Epochs, byEpoch)
	stillNamed := namedBy(kept)
	for id, a := range c.folds.named {
		if from := stillNamed[id].Upto + 1; from <= a.Upto && !c.hasMark(id) {
			next.Sum += Sum(id, Ranges{{from, a.Upto}})
		}
	}
	return next
}

// last returns the newest fold that is logged, and the same one on all nodes.
func (fs *folds) last() (last Fold) {
	for _, f := range fs.logged {
		if cmp.Or(cmp.Compare(f.Number, last.Number), cmp.Compare(f.Sum, last.Sum)) > 0 {
			last = f
		}
	}
	return last
}

func namedBy(folds map[EpochID]Fold) map[EpochID]Adoption {
	named := map[EpochID]Adoption{}
	for f := range maps.Values(folds) {
		for _, a := range f.Epochs {
			was := named[a.EpochID]
			named[a.EpochID] = Adoption{a.EpochID, max(a.Upto, was.Upto), max(a.Hard, was.Hard)}
		}
	}
	return named
}

func byEpoch(a, b Adoption) int { return a.Compare(b.EpochID) }

// acceptFolds applies the folds among new records, and returns the other records.
func (c *Core) acceptFolds(news []Record) (others []Record) {
	if !c.readsFolds() || !slices.ContainsFunc(news, func(r Record) bool { return r.ID.Origin == registry.FoldOrigin }) {
		return news
	}
	for _, r := range news {
		if f, ok := r.Fold(); ok {
			c.acceptFold(r, f)
		} else {
			others = append(others, r)
		}
	}
	return others
}

// acceptFold raises everything in place of the folded records that this node lacks.
func (c *Core) acceptFold(r Record, f Fold) {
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
	c.folds.coming[r.ID.EpochID] = f
	c.folds.waiting = append(c.folds.waiting, waitingFold{r, needs})
}

// writeFolds has the folds logged whose records are on disk.
func (c *Core) writeFolds() {
	c.folds.waiting = slices.DeleteFunc(c.folds.waiting, func(w waitingFold) bool {
		ready := c.isReached(w.needs, true)
		if ready {
			c.do(Log{Records: []Record{w.Record}})
		}
		return ready
	})
}

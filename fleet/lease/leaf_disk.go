package lease

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// On a leaf's disk, the journal's own records are the outbox. The parent's records are
// logged only for what they do to entries, and are soon truncated. The marks are a text
// beside them. They may be behind the entries, since a record can be applied twice.

const (
	saveEvery     = time.Second
	truncateEvery = time.Minute // for the parent's records
	writeTimeout  = time.Minute
	mostLater     = 64
)

type disk struct {
	urgent signal
	writes *writes                       // those since the marks were last read for saving
	later  []func(context.Context) error // writes that have not begun
	// ended has the leaf's own records that need no place in the outbox, for each of its
	// epochs that may have any.
	ended   map[registry.EpochID]protocol.Ranges
	emptied bool // ended has grown
	adopted bool // the ledger may have pages for which the journal has no records
}

type writes struct {
	sync.WaitGroup
	failed atomic.Bool
}

func newDisk() disk {
	return disk{urgent: newSignal(), writes: &writes{}, ended: map[registry.EpochID]protocol.Ranges{}}
}

func (d *disk) noteOwn(id registry.EpochID) {
	if _, ok := d.ended[id]; !ok {
		d.ended[id] = nil
	}
}

func (d *disk) noteEnded(id protocol.RecordID) {
	ended := d.ended[id.EpochID]
	ended.Add(id.Seq, id.Seq)
	d.ended[id.EpochID], d.emptied = ended, true
}

func (l *Leaf) readMarks() core.Marks {
	if l.opts.Journal == nil {
		return core.Marks{}
	}
	text, _ := l.opts.Journal.Identity(marksName)
	marks, _ := core.ParseMarks([]byte(text)) // without marks, the leaf invalidates everything
	return marks
}

func (l *Leaf) epochs() (list []registry.EpochState) {
	_ = l.opts.Journal.Epochs(func(e registry.EpochState) bool { list = append(list, e); return true })
	return list
}

// readLedger completes the ledger on disk with the parent's records that are not truncated yet.
func (l *Leaf) readLedger() {
	if !l.opts.IsParent {
		return
	}
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	j, log := l.opts.Journal, l.core.Log()
	if !readLedger(j, log, log.Scope()) { // the records may be of another scope too
		return
	}
	for _, m := range log.Marks().List {
		_ = j.Range(uint64(m.Origin), m.Epoch, 1, func(_ uint64, raw []byte) bool {
			if r, err := protocol.ParseRecord(raw); err == nil {
				log.Learn(core.PageOf(r))
			}
			return true
		})
	}
}

// readOutbox applies the invalidations that have not reached the members again, which gives
// them positions in this process.
func (l *Leaf) readOutbox() {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	j, received := l.opts.Journal, l.core.Log().Marks().List
	for _, e := range l.epochs() {
		id := e.EpochID()
		if e.Origin != j.Node() || slices.ContainsFunc(received, func(m core.Mark) bool { return m.EpochID == id }) {
			continue
		}
		var open protocol.Ranges
		err := j.Range(e.Origin, e.Epoch, e.Start, func(seq uint64, raw []byte) bool {
			if inv, err := registry.ParseInvalidation(raw); err == nil && registry.IsInvalidation(raw) && inv.Versions == nil {
				open.Add(seq, seq)
				a := l.p.cache.Apply(inv)
				l.core.Submit(protocol.Record{ID: idOf(inv), Raw: slices.Clone(raw)}, a.PositionTaken(), "")
			}
			return true
		})
		ended := l.disk.ended[id]
		if err != nil {
			l.log.Error("leaf: the outbox cannot be read, so some invalidations may not reach the members", "err", err)
		} else if e.Last > 0 {
			ended.Unite(protocol.Ranges{{From: 1, To: e.Last}}.Minus(open))
		}
		l.disk.ended[id] = ended
	}
}

// writeLocked writes what the cache has just applied, in another goroutine. All entries are stale
// after a restart, so only hard is urgent. The rest waits for the marks, and shares one fsync.
func (l *Leaf) writeLocked(mode registry.Mode, write func(context.Context) error) {
	if l.opts.Journal == nil {
		return
	}
	if l.disk.later = append(l.disk.later, write); mode == registry.ModeHard || len(l.disk.later) >= mostLater {
		l.disk.beginWrites()
	}
}

func (d *disk) beginWrites() {
	w := d.writes
	for _, write := range d.later {
		w.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
			defer cancel()
			if write(ctx) != nil {
				w.failed.Store(true)
			}
		})
	}
	d.later = nil
}

func (l *Leaf) writeRaiseLocked(mode registry.Mode, a registry.Applied) {
	l.writeLocked(mode, func(context.Context) error { return l.opts.Journal.Raise(mode, a, nil) })
}

// write keeps the marks and the outbox on disk up to date, until the leaf is closed.
func (l *Leaf) write() {
	tick := time.NewTicker(saveEvery)
	defer tick.Stop()
	var s saver
	for last, truncated := false, time.Now(); !last; {
		select {
		case <-l.p.ctx.Done():
			last = true
		case <-l.disk.urgent:
		case <-tick.C:
		}
		l.saveMarks(&s)
		all := time.Since(truncated) >= truncateEvery
		if l.truncate(all); all {
			truncated = time.Now()
		}
	}
}

type saver struct {
	changes uint64 // of the log, when the marks on disk were read
	// spoilt says that a record is not on disk. Marks would claim it, so there are none from
	// then on, and the next process invalidates everything.
	spoilt bool
}

func (l *Leaf) saveMarks(s *saver) {
	l.p.mu.Lock()
	l.disk.beginWrites()
	w, changes, call := l.disk.writes, l.core.Log().Changes(), l.core.Called()
	l.disk.writes = &writes{}
	var text []byte
	if changes != s.changes {
		text = core.AppendMarks(nil, l.core.Log().Marks())
	}
	l.p.mu.Unlock()
	if w.Wait(); w.failed.Load() && !s.spoilt {
		s.spoilt, s.changes = true, 0
		l.log.Warn("leaf: invalidations are applied, but not on disk: after a restart, this node invalidates everything")
	}
	l.p.mu.Lock()
	l.core.Logged(l.p.now(), call) // also if the disk has failed: the leaf has applied the records, and can do no more
	l.p.mu.Unlock()
	if s.spoilt {
		text = nil
	}
	if changes != s.changes && l.opts.Journal.SetIdentity(marksName, string(text)) == nil {
		s.changes = changes
	}
	l.p.mu.Lock()
	l.core.Saved(changes) // a disk that takes no marks takes no entries either
	l.p.mu.Unlock()
}

// truncate removes what has ended from the outbox, and with all also the parent's records.
func (l *Leaf) truncate(all bool) {
	l.p.mu.Lock()
	all = all || l.disk.adopted
	due := l.disk.emptied || all
	l.disk.emptied, l.disk.adopted = false, false
	l.p.mu.Unlock()
	if !due {
		return
	}
	j := l.opts.Journal
	epochs := l.epochs()
	if all { // from here on, it knows the records of these epochs
		l.p.saveLedger(j)
	}
	for _, e := range epochs {
		present := e.Epoch == j.Epoch()
		l.p.mu.Lock()
		ended, own := l.disk.ended[e.EpochID()]
		upto := ended.Upto()
		l.p.mu.Unlock()
		if !own && !present {
			if upto = e.Last; !all {
				continue
			}
		}
		if upto >= e.Start && j.Truncate(e.Origin, e.Epoch, upto+1) != nil {
			continue // the next round tries again
		}
		if upto >= e.Last && !present {
			_ = j.ForgetEpoch(e.Origin, e.Epoch)
		}
	}
}

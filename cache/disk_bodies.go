package cache

import (
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

const (
	// The files of bodies are swept after a change in memory, but not more often than bodiesSoon allows,
	// and for only one part in bodiesRest of the time. The store also deletes entries, so they are
	// swept after bodiesLatest in any case.
	bodiesSoon, bodiesLatest = time.Second, time.Minute
	bodiesRest               = 100

	// bodiesMemory and a quarter of Options.Memory are the budget of the bodies that arrive, are being sent, or wait for the disk.
	bodiesMemory = 32 << 20
	// A batch that takes longer than writeHangs shows that files would hang, too.
	writeHangs = 2 * time.Second
)

// A sharer is a [Store] whose limit also covers the files of bodies.
type sharer interface {
	ShareWith(used func() int64)
	Room() int64
}

// A fileSystemStore is a [Store] that knows the file system on which the files of bodies lie.
type fileSystemStore interface {
	BlockSize() int64
	SpareInodes() int64
}

// newBodies returns the store of bodies. It keeps files only beside entries on disk.
func newBodies(o *Options, d *disk, lost func(key registry.Key, id string)) *bodies.Store {
	with := bodies.Options{Lost: lost, Logger: o.Logger, Memory: bodiesMemory + int64(o.Memory)/4, Cached: int64(o.Memory)}
	if d == nil {
		return bodies.New(with)
	}
	with.Dir, with.Queued = o.BodyDir, d.queuedBytes
	with.Needed = func(key registry.Key, id string) bool {
		needed, _ := d.needsBody(key, id)
		return needed
	}
	if s, ok := o.Store.(fileSystemStore); ok {
		with.Block, with.Inodes = s.BlockSize(), s.SpareInodes
	}
	shared, shares := o.Store.(sharer)
	if shares {
		with.Room = shared.Room
	}
	if s, ok := o.Store.(interface{ Keep() int64 }); ok {
		with.Keep = s.Keep
	}
	store := bodies.New(with)
	if shares {
		shared.ShareWith(func() int64 { return store.Stats().Bytes })
	}
	return store
}

// queuedBytes is [bodies.Options.Queued]. The queue of a disk that hangs must not drive downloads into files.
func (d *disk) queuedBytes() int64 {
	d.order.Lock()
	defer d.order.Unlock()
	if d.writeOver != nil && d.now()-d.writeBegan > writeHangs {
		return 0
	}
	return int64(d.bytes)
}

// unwrittenBytes returns the size of the entries that wait for the disk, or are being written.
func (d *disk) unwrittenBytes() int64 {
	d.order.Lock()
	defer d.order.Unlock()
	return int64(d.bytes + d.batchBytes)
}

// noteInvalidation follows one that selects entries of u. d may be nil.
func (d *disk) noteInvalidation(u *upstream, m registry.Mode) {
	if u.mirror != nil && m == registry.ModeHard {
		d.doubtBodies()
	}
}

// doubtBodies follows a change that takes entries away without naming their files. d may be nil.
func (d *disk) doubtBodies() {
	if d != nil && d.bodies != nil {
		d.bodies.Doubt()
	}
}

// orphanUnless tells the file of a record's body that it has no entry, unless e refers to it. Both may be nil.
func (d *disk) orphanUnless(rec *registry.Record, e *entry) {
	if rec == nil || rec.Kind != registry.KindResponse {
		return
	}
	if id := mirror.BodyOf(rec).ID; id != "" && !refers(e, id) {
		d.bodies.Orphan(id)
	}
}

// sweepBodies keeps the files of bodies within their room, scrubs them, and deletes those that no entry needs.
func (d *disk) sweepBodies() {
	type state struct {
		changes uint64
		files   int
	}
	d.bodies.Load(d.ctx)
	var swept state
	var more bool // a sweep has further steps
	var earliest, latest time.Duration
	for retry.Sleep(d.ctx, bodiesSoon) == nil {
		d.bodies.Trim()
		d.bodies.Scrub()
		began, is := d.now(), state{uint64(d.mem.changes.Load()), d.bodies.Stats().Files}
		upToDate := !more && is == swept && began < latest
		if began < earliest || upToDate {
			continue
		}
		if !more {
			swept = is
		}
		more = d.bodies.Sweep(func(key registry.Key, id string) bool {
			needed, soonOver := d.needsBody(key, id)
			if soonOver {
				swept = state{}
			}
			return needed
		})
		earliest, latest = began+bodiesRest*(d.now()-began), began+bodiesLatest
	}
}

// needsBody reports whether an entry that may be served refers to a body, now or after a crash.
// soonOver says that the disk is about to get another entry. It also labels the file, which a restart or a reload makes necessary.
func (d *disk) needsBody(key registry.Key, id string) (needed, soonOver bool) {
	u := d.ups.Load().byName[key.Registry]
	if d.ctx.Err() != nil || u == nil {
		return d.ctx.Err() != nil, false
	}
	usable := func(e *entry) bool {
		if !refers(e, id) || d.modeOfLocked(e) == registry.ModeHard {
			return false
		}
		d.label(e.rec, e, time.Time{})
		return !u.confidential(key.Name, e.rec) || !e.pastBound(d.now())
	}
	d.order.Lock()
	queued := d.findLocked(key)
	needed = usable(d.mem.peek(key)) || queued != nil && usable(queued.entry)
	d.order.Unlock()
	if needed {
		return true, false
	}
	s, err := d.store.Get(key)
	if err != nil || s == nil || mirror.BodyOf(s.Record).ID != id {
		return err != nil, false
	}
	d.order.Lock()
	defer d.order.Unlock()
	mode, useless := d.judgeStoredLocked(u, s, d.gens.Position())
	if e := d.mem.peek(key); !useless {
		if e.record() == nil || e.index != s.Record.Index {
			e = d.entryOfStored(u, s, mode)
		}
		d.label(s.Record, e, time.Time{})
	}
	return !useless, queued != nil
}

package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	// backfillEvery is the time between two passes over memory. An idle store syncs
	// just as often for its clock, so one sync serves both.
	backfillEvery = 20 * time.Second
	// backfillAge is how much greater the age of an entry may be on disk than
	// in memory.
	backfillAge = 30 * time.Second
	// A pass pauses for backfillPause each time it has queued backfillKeys
	// keys.
	backfillKeys  = 100
	backfillPause = 50 * time.Millisecond
)

// backfill regularly queues the entries in memory that the disk lacks. These
// are writes that were dropped or failed, all entries after the store began a
// fresh directory or got over a shortage of space, and entries that a watch
// confirmed, since a watch queues no write for that.
func (d *disk) backfill() {
	for d.awaitBackfill() {
		noted := 0
		for e := range paced(d.mem.allRecords()) {
			if !d.queueWriteAgain(e) {
				continue
			}
			if noted++; noted%backfillKeys == 0 && retry.Sleep(d.ctx, backfillPause) != nil {
				return
			}
		}
	}
}

// awaitBackfill waits until a pass is due, and returns false if the cache closes first.
func (d *disk) awaitBackfill() bool {
	every := backfillEvery
	for _, u := range d.ups.Load().all {
		every = u.diskLag(every)
	}
	due := time.NewTimer(every)
	defer due.Stop()
	select {
	case <-due.C:
	case <-d.drained:
	case <-d.ctx.Done():
	}
	return d.ctx.Err() == nil
}

// noteRoomLocked begins a pass once the queue that has overflowed is written.
func (d *disk) noteRoomLocked() {
	if !d.overflowed || len(d.queue) > 0 {
		return
	}
	d.overflowed = false
	d.wakeBackfill()
}

func (d *disk) wakeBackfill() {
	select {
	case d.drained <- struct{}{}:
	default: // a pass is due already
	}
}

// regained returns the channel on which the store tells that it has room again for
// entries that it evicted. It is nil if the store tells nothing.
func (d *disk) regained() <-chan struct{} {
	if s, ok := d.store.(interface{ Regained() <-chan struct{} }); ok {
		return s.Regained()
	}
	return nil
}

// forgetSaved takes back all notes that the disk has a record, since the store does not
// say which ones it evicted, and begins a pass. Only the writer may call it: a batch under
// way would note entries as saved that it has only confirmed.
func (d *disk) forgetSaved() {
	d.order.Lock()
	d.dropAllKeptLocked() // their entries would count as saved
	d.order.Unlock()
	for k := range d.mem.records.Keys() {
		d.order.Lock() // an entry that replaces another one takes over its note
		if e := d.mem.peek(k); e != nil {
			e.savedIn.Store(0)
		}
		d.order.Unlock()
	}
	for _, u := range d.ups.Load().all {
		u.warm.noteUnsaved()
	}
	d.wakeBackfill()
}

// queueWriteAgain queues an entry in memory if lacks says so. It reports
// whether it queued the entry.
func (d *disk) queueWriteAgain(e *entry) bool {
	u := d.ups.Load().byName[e.key.Registry]
	if u == nil || !d.lacks(e, d.lagOf(u, e)) {
		return false
	}
	d.order.Lock()
	defer d.order.Unlock()
	if d.mem.peek(e.key) != e || d.findLocked(e.key) != nil {
		return false
	}
	if d.fullLocked(e) {
		d.overflowed = true
		return false
	}
	return d.enqueueLocked(e.key, e, e.confirmedAt())
}

// lagOf returns how much older an entry may be on disk than in memory.
func (d *disk) lagOf(u *upstream, e *entry) time.Duration {
	lag := u.diskLag(backfillAge)
	if e.watch != nil && u.keeps(e.key.Name) && !d.inUseAt(e.key, e, d.now()) {
		return max(lag, upkeep.Rest(e.windows.Serve))
	}
	return lag
}

// leftToBackfillLocked reports whether e only confirms held, a kept name, and can wait for the next
// pass. Each write of its own would cost a page and an fsync.
func (d *disk) leftToBackfillLocked(held, e *entry) bool {
	u := d.ups.Load().byName[e.key.Registry]
	mayBeEvicted := d.mem.forgotten.Load() > 0
	if u == nil || !u.keeps(e.key.Name) || mayBeEvicted {
		return false
	}
	lasts := e.windows.Ends == 0 && upkeep.Rest(e.windows.Serve) > 2*backfillAge
	plain := held.staleReasons == &noReasons && e.empties == 0 && max(d.modeOfLocked(held), e.mode()) == registry.ModeNone
	return lasts && plain && e.savedIn.Load() == d.store.Directory()
}

// lacks reports whether an entry should be written to the directory in use:
// because the directory does not have it, or because the entry's age there is
// greater by more than older.
func (d *disk) lacks(e *entry, older time.Duration) bool {
	directory := d.store.Directory()
	switch {
	case directory == 0 || e.rec == nil || e.rec.Wishes.NoStore || isMarker(e.rec):
		return false
	case e.savedIn.Load() == directory:
		return e.confirmedAt()-time.Duration(e.savedAt.Load()) > older
	}
	return e.flags.Load()&erased == 0 && !e.pastBound(d.now())
}

// diskLag returns how much older something may be on disk than in memory. With a low
// bound on ages that is less than most, or a restart in an outage would find it expired.
func (u *upstream) diskLag(most time.Duration) time.Duration {
	return min(most, max(u.freshness.Bounded(forever)/8, time.Second))
}

package cache

import (
	"context"

	"github.com/edgecache/edgecache/registry"
)

// Spare copies displace nothing that is in use. Above warmFill they only pass through memory
// on their way to the disk, where an outage finds them.
const warmFill = 0.9

// A boundedStore is a [Store] that evicts entries near its limit.
type boundedStore interface {
	Headroom() (limit uint64, tight bool)
}

// hasRoom reports whether a record of this size may be added although nobody asks for it.
func (m *memory) hasRoom(size uint32) bool {
	x := &m.extras
	return float64(x.records.Load()+int64(size)) < warmFill*float64(x.recordShare.Load()-x.ceded.Load())
}

// headroom is that of a [boundedStore]. d may be nil.
func (d *disk) headroom() (limit uint64, tight bool) {
	if d == nil || d.store.Directory() == 0 {
		return 0, true
	}
	if s, ok := d.store.(boundedStore); ok {
		return s.Headroom()
	}
	return 0, false
}

// shed takes a spare copy out of a memory that is short, if the disk has it.
func (es *entries) shed(u *upstream, e *entry) {
	if !es.mem.hasRoom(0) {
		es.order.Lock()
		defer es.order.Unlock()
		es.shedLocked(u, e, false)
	}
}

// makeRoomLocked does so for what has just replaced held. A first copy goes even without a disk.
func (es *entries) makeRoomLocked(u *upstream, held *entry, out outcome) {
	if out.stored {
		es.shedLocked(u, out.entry, held.record() == nil)
	}
}

func (es *entries) shedLocked(u *upstream, e *entry, isNew bool) {
	if es.mem.hasRoom(0) || e.rec == nil || !es.isSpare(u, e, es.now()) {
		return
	}
	awaited := es.flights[e.key] != nil || es.mem.retainsLocked(e.key)
	if es.mem.peek(e.key) != e || e.unsettled() || awaited {
		return
	}
	var saved, queued bool
	if d := es.disk; d != nil && d.store.Directory() != 0 {
		saved, queued = e.savedIn.Load() == d.store.Directory(), d.findLocked(e.key) != nil
	}
	switch kept, _ := u.warm.copyOf(e.key.Name); {
	case saved, queued && !u.warm.diskTight.Load():
	case !isNew:
		return
	case queued && kept.replaces: // it takes no more room than the copy before it
	default:
		if queued {
			es.disk.enqueueLocked(e.key, nil, 0)
		}
		u.warm.noteUnsaved(e.key.Name)
	}
	es.mem.drop(e.key)
	es.mem.noteForgotten(e.index)
}

// recall brings a copy from the disk into memory, so that an answer is compared with it, and
// returns the entry that memory has then.
func (es *entries) recall(ctx context.Context, u *upstream, name string) *entry {
	if u.warm.hasRecord(name) {
		if e, _ := es.disk.lookup(ctx, u, name, true, es.now()+u.Timeout); e != nil {
			return e
		}
	}
	return es.mem.peek(registry.Key{Registry: u.Name, Name: name})
}

// dropEvictedLocked deletes the copy of a name that is gone, if only the disk has it.
func (es *entries) dropEvictedLocked(u *upstream, key registry.Key) {
	if es.disk != nil && u.warm.hasRecord(key.Name) {
		es.disk.supersedeLocked(key)
		es.disk.enqueueLocked(key, nil, 0)
	}
	u.warm.forget(key.Name)
}

// noteKeptLocked notes that e is about to replace held, which may be nil.
func (es *entries) noteKeptLocked(u *upstream, held, e *entry) {
	if e.absent() && held.record() == nil {
		es.dropEvictedLocked(u, e.key)
	}
	u.warm.note(u, e, es.now())
}

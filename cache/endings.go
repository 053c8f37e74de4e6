package cache

import (
	"context"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// The cache keeps no history itself. It tells [Options.Replaced] of each record of a service that ends,
// wherever that is stored. [Cache.Records] lists the current ones.

// endings wait to be told, because nobody may read the disk under the order lock. Later ones queue
// behind them, so that the history hears of them in their order. The order lock protects the fields.
type endings struct {
	*core
	disk  *disk // nil: there is none, or it has not been started
	queue []*ending
}

// An ending is the end of a service's record. Without a record, former says that the cache had none that it could serve.
type ending struct {
	former, next registry.Entry
	onDisk       bool              // the former record has yet to be read
	purgedAt     registry.Position // of the last hard invalidation of the name before the end
	isAnnounced  bool              // it is a deletion that members tell each other, which counts without a former record too
	isWrite      bool              // it is not known yet what follows
	told         chan struct{}
}

// historyTimeout is how long a write to the disk waits until the records that it replaces have been read.
// An invalidation has a client, so it waits only for markTimeout.
const historyTimeout, markTimeout = 5 * time.Second, time.Second

// noteReplacedLocked tells the history that a service gets another record or, if next is nil, none.
func (en *endings) noteReplacedLocked(key registry.Key, next *registry.Record) {
	en.noteEndLocked(key, ending{next: registry.Entry{Record: next}})
}

// noteDeletedLocked does so for a deletion that was seen at a time in Unix ms, or now if that is 0. It must
// be called before the deletion marks the record, which then looks like one that an operator has purged.
func (en *endings) noteDeletedLocked(key registry.Key, at int64) {
	en.noteEndLocked(key, ending{next: registry.Entry{Verified: at}, isAnnounced: true})
}

// noteHardLocked must be called before a hard invalidation marks any record. The history keeps the records
// that a write or a feed ends. An operator's invalidation erases them, also those that have yet to be told.
func (en *endings) noteHardLocked(us *upstreams, s registry.Selector, isAutomatic bool) {
	if !isAutomatic {
		for _, x := range en.queue {
			if tags := []string{s.Tag}; us.covers(s, x.former.Key, tags) { // a record on disk may have any tag
				x.former.Record, x.onDisk = nil, false
			}
		}
		return
	}
	for _, u := range us.all {
		switch {
		case !en.hasHistory(u) || !us.selects(s, u):
		case !s.ByKey():
			for _, e := range en.mem.records.All() {
				if e.key.Registry == u.Name && us.covers(s, e.key, tagsOf(e.rec)) {
					en.noteEndLocked(e.key, ending{isWrite: true})
				}
			}
		default:
			names := []string{s.Key.Name}
			if u.can.FoldCase {
				names = append(names, en.otherSpellingsLocked(u, s.Key.Name)...)
			}
			for _, name := range names {
				en.noteEndLocked(registry.Key{Registry: u.Name, Name: name}, ending{isWrite: true})
			}
		}
	}
}

func (en *endings) hasHistory(u *upstream) bool {
	return en.opts.Replaced != nil && u != nil && u.Kind == registry.KindService && !u.merges()
}

func (en *endings) noteEndLocked(key registry.Key, x ending) {
	u, d := en.ups.Load().byName[key.Registry], en.disk
	if !en.hasHistory(u) {
		return
	}
	held, isKnown := en.heldLocked(key)
	if held.record() != nil {
		mode := en.modeOfLocked(held)
		if mode < registry.ModeHard && x.next.Record != nil && x.next.Record.Hash() == held.rec.Hash() {
			return
		}
		x.former = en.servable(u, held, mode)
	}
	key = registry.Key{Registry: u.Name, Name: strings.Clone(key.Name)}
	x.former.Key, x.next.Key = key, key
	if x.next.Verified == 0 {
		x.next.Verified = time.Now().UnixMilli()
	}
	x.onDisk, x.purgedAt = !isKnown, en.gens.KeyGeneration(key)[registry.ModeHard]
	switch waiting := len(en.queue); {
	case waiting == 0 && !x.onDisk:
		en.tellEndLocked(&x)
	case waiting >= 2*maxWrites || waiting == 0 && !d.spawnLocked(d.tellEndings):
		x.former.Record = nil // it may have ended before one that waits
		en.tellEndLocked(&x)
	default:
		x.told = make(chan struct{})
		en.queue = append(en.queue, new(x))
	}
}

// heldLocked returns the newest entry of a key that needs no read of the disk, or nil. isKnown is false if the disk may have one.
func (en *endings) heldLocked(key registry.Key) (e *entry, isKnown bool) {
	d := en.disk
	if e := en.mem.peek(key); e.known() || d == nil {
		return e, true
	}
	if w := d.findLocked(key); w != nil {
		return w.entry, true
	}
	return nil, d.store.Directory() == 0 || d.lacksLocked(key)
}

func (en *endings) tellEndLocked(x *ending) {
	former, next := x.former.Record, x.next.Record
	switch {
	case x.isWrite && former != nil:
		en.opts.Replaced(x.former, x.former)
	case former != nil && next != nil && former.Hash() == next.Hash():
	case former != nil || next != nil || x.isAnnounced:
		en.opts.Replaced(x.former, x.next)
	}
}

// await waits until the history has heard of all records that have ended so far, and reports whether it has.
func (en *endings) await(ctx context.Context, timeout time.Duration) bool {
	if en.opts.Replaced == nil {
		return true
	}
	en.order.Lock()
	var last *ending
	if n := len(en.queue); n > 0 {
		last = en.queue[n-1]
	}
	en.order.Unlock()
	return last == nil || en.awaitDone(ctx, last.told, en.now()+timeout)
}

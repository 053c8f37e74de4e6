package cache

import (
	"context"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// The cache keeps no history itself. It tells [Options.Replaced] of each record of a service that ends, wherever that
// is stored. services.go lists the current records, and frozen.go has the other half of a freeze.

// endings wait to be told, because nobody may read the disk under the order lock. Later ones queue
// behind them, so that the history hears of them in their order. The order lock protects the fields.
type endings struct {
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

// historyPatience is how long a write to the disk waits until the records that it replaces have been read.
// An invalidation has a client, so it waits only for markPatience.
const historyPatience, markPatience = 5 * time.Second, time.Second

// noteReplacedLocked tells the history that a service gets another record or, if next is nil, none.
func (c *core) noteReplacedLocked(key registry.Key, next *registry.Record) {
	c.noteEndLocked(key, ending{next: registry.Entry{Record: next}})
}

// noteDeletedLocked does so for a deletion that was seen at a time in Unix ms, or now if that is 0. It must
// be called before the deletion marks the record, which then looks like one that an operator has purged.
func (c *core) noteDeletedLocked(key registry.Key, at int64) {
	c.noteEndLocked(key, ending{next: registry.Entry{Verified: at}, isAnnounced: true})
}

// noteHardLocked must be called before a hard invalidation marks any record. The history keeps the records
// that a write or a feed ends. An operator's invalidation erases them, also those that have yet to be told.
func (c *core) noteHardLocked(us *upstreams, s registry.Selector, isAutomatic bool) {
	if !isAutomatic {
		for _, x := range c.endings.queue {
			if tags := []string{s.Tag}; us.covers(s, x.former.Key, tags) { // a record on disk may have any tag
				x.former.Record, x.onDisk = nil, false
			}
		}
		return
	}
	for _, u := range us.all {
		switch {
		case !c.hasHistory(u) || !us.selects(s, u):
		case !s.ByKey():
			for _, e := range c.mem.records.All() {
				if e.key.Registry == u.Name && us.covers(s, e.key, tagsOf(e.rec)) {
					c.noteEndLocked(e.key, ending{isWrite: true})
				}
			}
		default:
			names := []string{s.Key.Name}
			if u.can.FoldCase {
				names = append(names, c.otherSpellingsLocked(u, s.Key.Name)...)
			}
			for _, name := range names {
				c.noteEndLocked(registry.Key{Registry: u.Name, Name: name}, ending{isWrite: true})
			}
		}
	}
}

func (c *core) hasHistory(u *upstream) bool {
	return c.opts.Replaced != nil && u != nil && u.Kind == registry.KindService && !u.merges()
}

func (c *core) noteEndLocked(key registry.Key, x ending) {
	u, d := c.ups.Load().byName[key.Registry], c.endings.disk
	if !c.hasHistory(u) {
		return
	}
	held, isKnown := c.heldLocked(key)
	if held.record() != nil {
		mode := c.modeOfLocked(held)
		if mode < registry.ModeHard && x.next.Record != nil && x.next.Record.Hash() == held.rec.Hash() {
			return
		}
		x.former = c.servable(u, held, mode)
	}
	key = registry.Key{Registry: u.Name, Name: strings.Clone(key.Name)}
	x.former.Key, x.next.Key = key, key
	if x.next.Verified == 0 {
		x.next.Verified = time.Now().UnixMilli()
	}
	x.onDisk, x.purgedAt = !isKnown, c.gens.KeyGeneration(key)[registry.ModeHard]
	switch waiting := len(c.endings.queue); {
	case waiting == 0 && !x.onDisk:
		c.tellEndLocked(&x)
	case waiting >= 2*maxWrites || waiting == 0 && !d.spawnLocked(d.tellEndings):
		x.former.Record = nil // it may have ended before one that waits
		c.tellEndLocked(&x)
	default:
		x.told = make(chan struct{})
		c.endings.queue = append(c.endings.queue, new(x))
	}
}

// heldLocked returns the newest entry of a key that needs no read of the disk, or nil. isKnown is false if the disk may have one.
func (c *core) heldLocked(key registry.Key) (e *entry, isKnown bool) {
	d := c.endings.disk
	if e := c.mem.peek(key); e.known() || d == nil {
		return e, true
	}
	if w := d.findLocked(key); w != nil {
		return w.entry, true
	}
	return nil, d.store.Directory() == 0 || d.lacksLocked(key)
}

// servable returns the record of an entry and when the registry last confirmed it, unless it would not
// be served in an outage. mode is that of the invalidations that cover it.
func (c *core) servable(u *upstream, e *entry, mode registry.Mode) registry.Entry {
	facts := u.factsOf(e, c.now())
	facts.Invalidated = mode
	if v := u.freshness.Evaluate(&facts); e.rec != nil && mode < registry.ModeHard && v.Servable() {
		return registry.Entry{Key: e.key, Record: e.rec, Verified: time.Now().Add(-v.Age).UnixMilli()}
	}
	return registry.Entry{Key: e.key}
}

func (c *core) tellEndLocked(x *ending) {
	former, next := x.former.Record, x.next.Record
	switch {
	case x.isWrite && former != nil:
		c.opts.Replaced(x.former, x.former)
	case former != nil && next != nil && former.Hash() == next.Hash():
	case former != nil || next != nil || x.isAnnounced:
		c.opts.Replaced(x.former, x.next)
	}
}

// tellEndings reads and tells the endings that wait, until there are none.
func (d *disk) tellEndings() {
	d.order.Lock()
	defer d.order.Unlock()
	for len(d.endings.queue) > 0 {
		x := d.endings.queue[0]
		var s *registry.Stored
		if x.onDisk {
			d.order.Unlock()
			s, _ = d.store.Get(x.former.Key) // a freeze reports the names that it lacks
			d.order.Lock()
		}
		if u := d.ups.Load().byName[x.former.Registry]; x.onDisk && u != nil && s != nil && s.Record != nil && s.Record.Kind == u.Kind {
			marks := d.gens.WideGeneration(s.Key, s.Record.Tags)
			marks.Raise(registry.ModeHard, x.purgedAt)
			mode := max(s.Mode, marks.ModeSince(s.AsOf()), d.gens.UnmarkedModeSince(s.AsOf()))
			x.former = d.servable(u, d.entryOfStored(u, s, mode), mode)
		}
		d.tellEndLocked(x)
		close(x.told)
		d.endings.queue[0], d.endings.queue = nil, d.endings.queue[1:]
	}
	d.endings.queue = nil
}

// awaitEndings waits until the history has heard of all records that have ended so far, and reports whether it has.
func (c *core) awaitEndings(ctx context.Context, patience time.Duration) bool {
	if c.opts.Replaced == nil {
		return true
	}
	c.order.Lock()
	var last *ending
	if n := len(c.endings.queue); n > 0 {
		last = c.endings.queue[n-1]
	}
	c.order.Unlock()
	return last == nil || c.awaitDone(ctx, last.told, c.now()+patience)
}

package cache

import (
	"maps"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// A lookup does not read the disk for a name that a watched list lacks, so that it takes no lock on its
// way to the next registry. No fetch ends the record on disk then, and the next outage would bring it back.
// So the disk is compared with the first such list, and hears of each name that leaves a later one.

// eraseUnlistedEvery is how often the disk looks for such records whose time is up.
const eraseUnlistedEvery = 5 * time.Second

// followLists erases the records that lists deny, until the cache closes.
func (d *disk) followLists() {
	for retry.Sleep(d.ctx, eraseUnlistedEvery) == nil {
		for _, u := range d.ups.Load().all {
			if u.provingList(d.now()) != nil && d.store.Directory() != 0 && !u.list.compared.Swap(true) {
				d.findUnlisted(u)
			}
		}
		if d.synced() {
			d.eraseUnlisted()
		}
	}
}

// findUnlisted notes the records on disk that the registry's list lacks.
func (d *disk) findUnlisted(u *upstream) {
	err := d.scanPages(u.Name, nil, func(page []*registry.Stored) error {
		d.order.Lock()
		defer d.order.Unlock()
		for _, s := range page {
			if s.Record != nil && !u.listed(s.Name) {
				d.noteUnlistedLocked(u, s.Name)
			}
		}
		return nil
	})
	if err != nil && d.ctx.Err() == nil {
		u.list.compared.Store(false)
		d.warn("entries on disk not compared with the list of names", err)
	}
}

// noteUnlistedLocked notes that a name has left the list. d may be nil.
func (d *disk) noteUnlistedLocked(u *upstream, name string) {
	if d != nil && u.list.compared.Load() {
		d.unlisted[registry.Key{Registry: u.Name, Name: name}] = d.now()
	}
}

// eraseUnlisted erases the records that a list has lacked throughout Policy.Empty, within which a
// registry that has lost its data may fill up again.
func (d *disk) eraseUnlisted() {
	d.order.Lock()
	noted := maps.Clone(d.unlisted)
	d.order.Unlock()
	for key, since := range noted {
		u, now := d.ups.Load().byName[key.Registry], d.now()
		void := u == nil || u.listed(key.Name) || now-since > dueAfter // by then, retain judges the record
		denied := !void && u.lacks(key.Name, now) && now-u.listedAbsence(now).Age >= since+u.policy.Empty.Grace
		if !void && !denied {
			continue
		}
		d.order.Lock()
		if d.unlisted[key] == since && (void || d.eraseUnheldLocked(u, key)) {
			delete(d.unlisted, key)
		}
		d.order.Unlock()
	}
}

// eraseUnheldLocked queues the deletion of a key, and reports whether it did. A fetch decides on a record in memory.
func (d *disk) eraseUnheldLocked(u *upstream, key registry.Key) bool {
	if d.mem.peek(key).record() != nil {
		return false
	}
	if d.noteReplacedLocked(key, nil); !d.enqueueLocked(key, nil, 0) {
		return false
	}
	d.supersedeLocked(key)
	u.warm.forget(key.Name)
	return true
}

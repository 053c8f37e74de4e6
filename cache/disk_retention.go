package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/worth"
	"github.com/edgecache/edgecache/registry"
)

// The disk keeps a shared copy until its space is needed, because an operator may yet raise the
// bound on its age. Whether it may be served is decided at each lookup.

// dueAfter is how long after its last use or confirmation an entry is due at the latest, see
// [registry.Stored]. The store's index has an item for each write until then, so it must not
// grow with stale_if_error.
const dueAfter = worth.InUseFor

// A judgedStore is a [Store] that asks before it deletes an entry.
type judgedStore interface {
	JudgeBy(func(e *registry.Stored) (due int64, erase bool))
}

// review has the store judge all entries by the present settings.
func (d *disk) review() {
	if s, ok := d.store.(judgedStore); ok {
		s.JudgeBy(d.retain)
	}
}

// confidential reports whether the record of a name may hold secrets, and so is erased as soon
// as it is too old to be served.
func (u *upstream) confidential(name string, rec *registry.Record) bool {
	switch u.Kind {
	case registry.KindService, registry.KindAgent, registry.KindMCP, registry.KindTools:
		return false
	case registry.KindResponse:
		return u.personal(name) || mirror.IsConfidential(rec)
	}
	return true
}

// pastBound reports whether the age of an entry is above the bound that is set now.
func (e *entry) pastBound(now time.Duration) bool { return now-e.confirmedAt() > e.windows.Serve }

// leftOver reports whether an entry is only there because the disk has not needed its space.
func (e *entry) leftOver(now time.Duration) bool { return e.disk && e.pastBound(now) }

// due returns the Expires of an entry that was confirmed at a time in Unix ms.
func (m moment) due(e *entry, verified int64) int64 {
	return min(verified+e.windows.Serve.Milliseconds(), max(verified, m.used(e))+dueAfter.Milliseconds())
}

// retain answers a [judgedStore].
func (d *disk) retain(s *registry.Stored) (due int64, erase bool) {
	d.order.Lock()
	defer d.order.Unlock()
	at, u := d.moment(), d.ups.Load().byName[s.Key.Registry]
	if u == nil || s.Record == nil {
		return s.Expires, s.Expires <= at.wall
	}
	held := d.mem.peek(s.Key)
	mode, purged := d.judgeStoredLocked(u, s, d.gens.Position())
	e := d.entryOfStored(u, s, mode)
	if held.record() != nil && held.index == e.index { // memory knows of later uses
		e = held
	}
	verified := at.ms(e.confirmedAt())
	due = d.homes.due(e, at, at.due(e, verified))
	if left := verified + e.windows.Serve.Milliseconds() - at.wall; u.confidential(s.Name, s.Record) && left < dueAfter.Milliseconds() {
		due, erase = at.wall+left, left <= 0
	}
	deleted := due <= at.wall && u.lacks(s.Name, at.cache) // no lookup would ever replace it
	unwanted := erase || purged || deleted
	switch {
	case !unwanted && !d.lostFile(s):
		return due, false
	case d.findLocked(s.Key) != nil: // that may be only a confirmation, which needs the entry
		return at.wall + writePause.Milliseconds(), false
	case held != nil:
		held.savedIn.Store(0)
		if d.modeOfLocked(held) == registry.ModeHard {
			held.flags.Or(erased)
		}
	}
	d.dropKeptLocked(s.Key)
	return due, true
}

// A response may be fresh for a year, so no confirmation tells the disk that it is in use.
const (
	saveUsesEvery = 10 * time.Minute
	useLag        = time.Hour // how much older the last use may be on disk
)

// saveUseLocked tells the disk that e is in use. s is what the disk has just given of its key, or nil.
func (d *disk) saveUseLocked(e *entry, s *registry.Stored) {
	switch {
	case d.findLocked(e.key) != nil:
	case s == nil:
		e.savedIn.Store(0) // it was evicted, and backfill writes it again
	case d.useLags(s):
		e.used.Store(int64(d.now()))
		d.enqueueLocked(e.key, e, e.confirmedAt())
		if w := d.pending[e.key]; w != nil {
			w.onDisk = true
		}
		d.homes.queue(placement.Task{}, e) // its homes may not be read themselves
	}
}

func (d *disk) useLags(s *registry.Stored) bool {
	return d.store.Now()-max(s.Used, s.Verified) > useLag.Milliseconds()
}

// saveUses does that for the responses in memory that were used since a cache time.
func (d *disk) saveUses(since time.Duration) {
	for e := range paced(d.mem.allRecords()) {
		used := time.Duration(e.used.Load())
		unsaved := used >= since && used-time.Duration(e.savedAt.Load()) > useLag
		if !unsaved || e.rec.Kind != registry.KindResponse {
			continue
		}
		s, err := d.store.Get(e.key)
		if err != nil || d.ctx.Err() != nil {
			return
		}
		s = d.useFile(s)
		d.order.Lock()
		if d.mem.peek(e.key) == e {
			d.saveUseLocked(e, s)
		}
		d.order.Unlock()
	}
}

// keepUses calls saveUses regularly, until the cache closes.
func (d *disk) keepUses() {
	for since := d.now(); retry.Sleep(d.ctx, saveUsesEvery) == nil; {
		now := d.now()
		d.saveUses(since)
		since = now
	}
}

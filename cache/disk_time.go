package cache

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A moment is one moment on two clocks: cache time, and the store's wall clock.
// With it, ages in memory become times on disk, and back. The store's clock
// never goes back, so an entry is never younger after a restart than before, in
// whole milliseconds.
type moment struct {
	cache time.Duration
	wall  int64 // Unix ms, from Store.Now
}

// moment reads the clocks again if the goroutine was held up between them, since
// that time would be missing from an age.
func (d *disk) moment() (m moment) {
	for range 3 {
		if m = (moment{d.now(), d.store.Now()}); d.now()-m.cache < time.Millisecond {
			break
		}
	}
	return m
}

// origin returns the wall clock's time at cache time 0.
func (m moment) origin() time.Duration { return time.Duration(m.wall)*time.Millisecond - m.cache }

// ms returns the wall clock's time at a cache time. It rounds down, so that no
// age shrinks.
func (m moment) ms(at time.Duration) int64 {
	return m.wall - (m.cache - at + time.Millisecond - 1).Milliseconds()
}

// longAgo bounds ages, so that nothing overflows.
const longAgo = 100 * 365 * 24 * time.Hour

// at returns the cache time at a time of the wall clock. If that is in the
// future, it returns the present.
func (m moment) at(ms int64) time.Duration {
	age := longAgo
	if ms > m.wall-longAgo.Milliseconds() {
		age = time.Duration(max(m.wall-ms, 0)) * time.Millisecond
	}
	return m.cache - age
}

// timeOf returns the time of this process at a cache time.
func (c *core) timeOf(at time.Duration) time.Time { return time.Now().Add(max(at, -longAgo) - c.now()) }

// used returns when the entry was last used in Unix ms, or 0 if that is not
// known.
func (m moment) used(e *entry) int64 {
	at := time.Duration(e.used.Load())
	if at <= m.cache-longAgo {
		return 0
	}
	return m.ms(at)
}

// stored returns an entry in the form in which the store keeps it. confirmedAt
// is the cache time at which the entry was last confirmed.
func (m moment) stored(e *entry, confirmedAt time.Duration) registry.Stored {
	verified := m.ms(confirmedAt)
	return registry.Stored{
		Entry: registry.Entry{Key: e.key, Record: e.rec, Began: uint64(e.asOf), Verified: verified, Empties: empties(e), Mode: e.mode()},
		Used:  m.used(e), Flags: storedFlags(e), Expires: m.due(e, verified),
	}
}

func (m moment) confirmation(e *entry, confirmedAt time.Duration) registry.Confirmed {
	verified := m.ms(confirmedAt)
	return registry.Confirmed{Key: e.key, Index: e.rec.Index, Began: uint64(e.asOf), Verified: verified, Empties: empties(e),
		Mode: e.mode(), Flags: storedFlags(e), Used: m.used(e), Expires: m.due(e, verified)}
}

func empties(e *entry) uint8 { return uint8(min(e.empties, 255)) }

// storedFlags returns the facts of an entry that must outlast a restart. Only a response
// is fresh after one, so only there does it matter what else speaks against that.
func storedFlags(e *entry) (flags registry.EntryFlags) {
	if e.partial {
		flags |= registry.EntryPartial
	}
	if e.flags.Load()&spare != 0 {
		flags |= registry.EntrySpare
	}
	if e.rec.Kind != registry.KindResponse {
		return flags
	}
	if e.calledStale {
		flags |= registry.EntryStale
	}
	if e.windows.Fresh < e.rec.Wishes.TTL {
		flags |= registry.EntryShortened
	}
	return flags
}

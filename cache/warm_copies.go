package cache

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/registry"
)

// never is the cache time of what has not happened.
const never = -longAgo

// unusedSince tells a copy on disk that no client has ever used, which the disk dates to 1970.
const unusedSince = longAgo / 10

// A ledger describes the copies of the names that a node keeps, so that none is fetched again
// only because memory lacks it. Its lock is taken after all others.
type ledger struct {
	swung signal // a copy has lost or gained most of its healthy instances

	mu     sync.Mutex // protects the fields below
	copies map[string]keptCopy
	tries  map[string]upkeep.Tries
	failed int // how many names have no copy despite a fetch
}

// A keptCopy describes the last entry that memory held of a name.
type keptCopy struct {
	size      uint32 // 0: it had no record
	healthy   int    // instances; 0 while the registry's answers are empty
	tags      []string
	asOf      registry.Position
	confirmed time.Duration
	due       time.Duration // when its rest ends
	soundAt   time.Duration // when nothing but its age was last seen to speak against it
	listedAt  time.Duration // when the list last had the name; never: the name exists without that
	lostAt    time.Duration // when it lost most of its healthy instances, if it has had as many since; else 0
	changed   bool          // there has been word of a change to this very name since
	replaces  bool          // the disk had a copy before this one
	unsaved   bool          // the disk does not have it
}

// note describes an entry of a name that is kept.
func (l *ledger) note(u *upstream, e *entry, now time.Duration) {
	if !e.answered() { // the disk may still have a copy
		return
	}
	listed := u.listed(e.key.Name)
	if e.rec == nil && !listed {
		l.forget(e.key.Name)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	old, known := l.copies[e.key.Name]
	c := keptCopy{tags: old.tags, asOf: e.asOf, confirmed: e.confirmedAt(), due: u.restsUntil(e), soundAt: now,
		replaces: old.size > 0 && !old.unsaved, changed: old.changed && e.mode() > registry.ModeNone}
	if e.rec != nil {
		c.size = e.size
	}
	if e.empties == 0 {
		c.healthy = e.rec.Healthy()
	}
	if old.size > 0 && swings(old.healthy, c.healthy) {
		l.swung.send()
	}
	if c.healthy == old.healthy {
		c.lostAt = old.lostAt
	} else if 2*c.healthy < old.healthy {
		c.lostAt = now
	}
	spareOnDisk := !known && e.disk && time.Duration(e.used.Load()) < -unusedSince
	list := u.list.newest.Load() // a peer's copy from before it does not show that the name exists without it
	confirmed := e.staleReasons == &noReasons && e.confirmed > old.confirmed && (list == nil || e.confirmed >= list.confirmed)
	switch {
	case listed, spareOnDisk:
		c.listedAt = now
	case known && !confirmed:
		c.listedAt = old.listedAt
	default:
		c.listedAt = never
	}
	if u.doubts(e) {
		c.soundAt = never
	}
	if tags := tagsOf(e.rec); !slices.Equal(c.tags, tags) {
		c.tags = make([]string, len(tags))
		for i := range tags {
			c.tags[i] = strings.Clone(tags[i]) // it may be a part of the whole record
		}
	}
	l.copies[e.key.Name] = c
}

func (l *ledger) copyOf(name string) (keptCopy, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, ok := l.copies[name]
	return c, ok
}

// hasRecord reports whether the last entry of a name had a record.
func (l *ledger) hasRecord(name string) bool {
	c, _ := l.copyOf(name)
	return c.size > 0
}

// noteChanged notes word of a change to a name, which also ends its back-off.
func (l *ledger) noteChanged(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c, ok := l.copies[name]; ok {
		c.changed = true
		l.copies[name] = c
	}
	delete(l.tries, name)
}

// noteUnsaved notes that the disk lacks some names or, without any, that it may lack each.
func (l *ledger) noteUnsaved(names ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if names == nil {
		names = slices.Collect(maps.Keys(l.copies))
	}
	for _, name := range names {
		if c, ok := l.copies[name]; ok {
			c.unsaved = true
			l.copies[name] = c
		}
	}
}

func (l *ledger) forget(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.copies, name)
}

func (l *ledger) triesOf(name string) upkeep.Tries {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.triesOfLocked(name)
}

// noteWanted has the sweep load a name before the others.
func (l *ledger) noteWanted(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.triesOfLocked(name); !t.Wanted {
		t.Wanted = true
		l.tries[strings.Clone(name)] = t
	}
}

func (l *ledger) triesOfLocked(name string) upkeep.Tries {
	if t, ok := l.tries[name]; ok {
		return t
	}
	return upkeep.Tries{Fetched: never, Borrowed: never}
}

func (l *ledger) setTries(c *upkeep.Copy) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.State == upkeep.Missing && c.InVain == 1 {
		l.failed++
	}
	l.tries[c.Name] = c.Tries
}

// counts returns how many names have a copy, and how many lack one despite a fetch.
func (l *ledger) counts() (copies, failed int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.copies), l.failed
}

// prune forgets the names that are not listed, and sets the count of those that have failed. A name
// that has left the list stays until its record is gone. prune returns those that left before a time.
func (l *ledger) prune(listed func(name string) bool, failed int, now, before time.Duration) (left []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, c := range l.copies {
		switch {
		case listed(name):
			c.listedAt = now
			l.copies[name] = c
		case c.size == 0 || c.listedAt == never:
			delete(l.copies, name)
		case c.listedAt < before:
			left = append(left, name)
		}
	}
	maps.DeleteFunc(l.tries, func(name string, _ upkeep.Tries) bool { return !listed(name) })
	l.failed = failed
	return left
}

// inherit copies what a replaced registry had.
func (l *ledger) inherit(old *ledger) {
	old.mu.Lock()
	defer old.mu.Unlock()
	maps.Copy(l.copies, old.copies)
}

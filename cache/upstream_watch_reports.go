package cache

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

// reports are what a watch has last said of each name. A sign of life confirms these
// states and no others: a fetch may find one that comes and goes between two polls, and
// the watch would never report its end.
type reports struct {
	index atomic.Uint64 // of the absences that they prove; it rises when a name vanishes

	mu        sync.RWMutex      // protects the fields below
	listed    map[string]report // up to the last complete list
	since     map[string]report // after that list
	capitals  map[string]int    // for each name in lower case, how many other spellings were reported
	sorted    *nameSet          // without its set; nil: a name has come or gone since it was made
	confirmed bool              // they are complete, and the registry has not been found down since the last sign of life
	asOf      registry.Position // the position before that sign of life was asked for
}

// A report identifies one state of a name. The zero value is that of an unreadable one.
type report struct{ hash, order uint64 }

func (rs *reports) note(name string, r report) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.since == nil {
		rs.since = map[string]report{}
	}
	if !rs.hasLocked(name) {
		rs.countLocked(name, 1)
	}
	rs.since[name] = r
}

func (rs *reports) noteGone(name string, clock *registry.Clock) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.hasLocked(name) {
		rs.countLocked(name, -1)
		rs.index.Store(clock.Next(0))
	}
	delete(rs.listed, name)
	delete(rs.since, name)
}

func (rs *reports) hasLocked(name string) bool {
	_, listed := rs.listed[name]
	_, since := rs.since[name]
	return listed || since
}

// countLocked notes a name that comes or goes.
func (rs *reports) countLocked(name string, by int) {
	rs.sorted = nil
	lower := strings.ToLower(name)
	if lower == name {
		return
	}
	if rs.capitals == nil {
		rs.capitals = map[string]int{}
	}
	if rs.capitals[lower] += by; rs.capitals[lower] == 0 {
		delete(rs.capitals, lower)
	}
}

// repeats reports whether a name was reported after the last complete list.
func (rs *reports) repeats(name string) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	_, ok := rs.since[name]
	return ok
}

// endList makes the reports since the last complete list the new list, and returns it.
// Only the watch's goroutine may read the result.
func (rs *reports) endList(clock *registry.Clock) map[string]report {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	vanished := !rs.confirmed // any name may have, while the watch did not work
	for name := range rs.listed {
		if _, stays := rs.since[name]; !stays {
			rs.countLocked(name, -1)
			vanished = true
		}
	}
	if vanished {
		rs.index.Store(clock.Next(0))
	}
	rs.listed, rs.since = rs.since, nil
	return rs.listed
}

func (rs *reports) clear() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.listed, rs.since, rs.capitals, rs.sorted, rs.confirmed = nil, nil, nil, nil, false
}

// confirm notes a sign of life that was asked for at a position.
func (rs *reports) confirm(asOf registry.Position) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.confirmed, rs.asOf = true, asOf
}

// doubt notes that the registry is down.
func (rs *reports) doubt() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.confirmed = false
}

// lack reports whether the registry had no such name after the invalidation at a position. A plugin's
// lookup may ignore case although its watch has one spelling, so no spelling of the name must be known.
func (rs *reports) lack(name string, invalidated registry.Position) bool {
	lower := strings.ToLower(name)
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	known := rs.hasLocked(lower) || rs.capitals[lower] > 0
	return rs.confirmed && invalidated <= rs.asOf && !known
}

// names returns all names that the registry had after the invalidation at a position, or nil if they are not known.
func (rs *reports) names(invalidated registry.Position) *nameSet {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if !rs.confirmed || invalidated > rs.asOf {
		return nil
	}
	if rs.sorted == nil {
		names := slices.AppendSeq(slices.Collect(maps.Keys(rs.listed)), maps.Keys(rs.since))
		slices.Sort(names)
		rs.sorted = new(newNameSet(slices.Compact(names)))
	}
	return rs.sorted
}

// match reports whether a sealed record, or nil for an absence, is the last reported state.
func (rs *reports) match(name string, rec *registry.Record) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	last, ok := rs.since[name]
	if !ok {
		last, ok = rs.listed[name]
	}
	if rec == nil {
		return !ok
	}
	// A registry may spell one revision differently for watches and for lookups.
	return last.hash == rec.Hash() || last.order != 0 && last.order == rec.Revision.Order
}

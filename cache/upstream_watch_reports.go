package cache

import (
	"sync"

	"github.com/edgecache/edgecache/registry"
)

// reports are what a watch has last said of each name. A sign of life confirms these
// states and no others: a fetch may find one that comes and goes between two polls, and
// the watch would never report its end.
type reports struct {
	mu     sync.Mutex
	listed map[string]report // up to the last complete list
	since  map[string]report // after that list
}

// A report identifies one state of a name. The zero value is that of an unreadable one.
type report struct{ hash, order uint64 }

func (rs *reports) note(name string, r report) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.since == nil {
		rs.since = map[string]report{}
	}
	rs.since[name] = r
}

func (rs *reports) noteGone(name string) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.listed, name)
	delete(rs.since, name)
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
func (rs *reports) endList() map[string]report {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.listed, rs.since = rs.since, nil
	return rs.listed
}

func (rs *reports) clear() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.listed, rs.since = nil, nil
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

package cache

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// The watch of a list, a call for the list and the records of single names all
// tell which names exist. This file says which of them has the last word.

// A listLoad is a call for the list that has succeeded.
type listLoad struct {
	before         *nameSnapshot // the newest list when the call began
	partial, stale bool
	copy           *listCopy // nil: the registry has answered, and not a peer
}

// overtakenBy reports whether the watch has brought s since the call began. The
// result of the call may be older then, and the watch would not repeat its own.
// Between two copies, undoneBy decides.
func (load *listLoad) overtakenBy(s *nameSnapshot) bool {
	return s != load.before && !s.restored && (load.copy == nil || s.copy == nil)
}

// undoneBy reports whether a peer's list has other names than s and may be older:
// the registry confirmed it earlier, or the peer lacks an invalidation that came
// before s.
func (u *upstream) undoneBy(s *nameSnapshot, names []string, confirmed time.Duration, asOf registry.Position) bool {
	l := &u.list
	if s == nil || s.restored || slices.Equal(s.names, names) {
		return false
	}
	return confirmed < l.confirmedAt(s) || asOf < min(l.listedAsOf.Load(), l.lastInvalidation.Load())
}

// loadedBy reports whether the newest list came from a call, and is no newer than
// the given cache time. A sign of life from that time confirms only the watch's
// own last list, which must then take its place again.
func (l *nameList) loadedBy(at time.Duration) bool {
	s := l.newest.Load()
	return s != nil && s.loaded && s.confirmed < at
}

// A sighting says that the registry had a name at a cache time.
type sighting struct {
	name string
	at   time.Duration
}

// noteSighting notes if e is the record of a name that the list lacks.
func (u *upstream) noteSighting(e *entry) {
	if !u.can.List || e.rec == nil {
		return
	}
	at := e.confirmedAt()
	if s := u.list.newest.Load(); s == nil || s.confirmed < at && !s.has(e.key.Name) {
		u.list.missed.Store(&sighting{e.key.Name, at})
	}
}

// misses reports whether s lacks a name that the registry has had since. If no
// watch brings that name, the list must be loaded again before its TTL ends.
func (l *nameList) misses(s *nameSnapshot) bool {
	m := l.missed.Load()
	return m != nil && s.confirmed < m.at && !s.has(m.name)
}

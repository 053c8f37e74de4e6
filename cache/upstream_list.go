package cache

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// This file holds a registry's list of names, and decides when the list is fresh and
// when it proves that a name does not exist. upstream_list_load.go gets the list.

// A nameList is the list of names of one registry.
type nameList struct {
	// load gets the list from the source or the parent, and then closes done.
	load func(u *upstream, done chan struct{}, call listCall)

	newest           atomic.Pointer[nameSnapshot]     // nil: there was no list yet
	heardAt          atomic.Int64                     // cache time of the last sign of life of the watch that follows the list
	lastConfirmed    atomic.Pointer[listConfirmation] // by that watch, which may have ended since; nil: never
	live             atomic.Bool                      // that watch is gap-free
	doubted          atomic.Bool                      // the registry was found to be down since that sign of life
	calledStale      atomic.Bool                      // a cache in between says that the newest list is not fresh
	lastError        watchError                       // what is wrong with that watch
	interval         time.Duration                    // how long that watch counts as live after its last sign of life
	lastInvalidation atomicPosition                   // the position of the newest invalidation that concerns the registry
	lastHard         atomicPosition                   // the same among the hard ones
	listedAsOf       atomicPosition                   // the position before the newest list was asked for
	failedAsOf       atomicPosition                   // askedAsOf of the last load that failed
	missed           atomic.Pointer[sighting]         // the last record that came of a name which the list lacked; nil: none
	took             atomic.Int64                     // the duration of the last call that brought a list
	declined         atomic.Bool                      // the source has said that its configuration has no list
	compared         atomic.Bool                      // the disk has been searched for names that the list lacks, or is being searched

	mu           sync.Mutex        // protects the fields below
	loading      chan struct{}     // closed when the load under way ends; nil: there is none
	copying      chan struct{}     // the same for the question to a peer
	nextCopy     time.Duration     // before this cache time, no peer is asked for a client
	empties      int               // how many empty lists in a row came, against which the old one is kept
	since        time.Duration     // when the first of them came
	nextTry      time.Duration     // after an empty or an aged list
	askedAsOf    registry.Position // lastHard when the last load began
	askedAt      time.Duration     // the cache time then
	backoff      health.Backoff
	aged         bool   // the newest list was an old copy already, and the source would give the same one again
	changedIndex uint64 // when a name last appeared or vanished, in a registry that cannot list
}

// listInterval is the minimum of nameList.interval.
const listInterval = 2 * time.Minute

// listed returns the newest list that came since the start, or nil.
func (l *nameList) listed() *nameSnapshot {
	if s := l.newest.Load(); s != nil && !s.restored {
		return s
	}
	return nil
}

func (l *nameList) indexNow() uint64 {
	if s := l.newest.Load(); s != nil {
		return s.index
	}
	return 0
}

// emptyLocked counts an empty list, and reports whether Policy.Empty says to
// believe it.
func (l *nameList) emptyLocked(e Empty, now time.Duration) bool {
	if l.empties == 0 {
		l.since = now
	}
	l.empties++
	l.nextTry = now + e.pause()
	return l.empties >= e.Confirm && now-l.since >= e.Grace
}

func (l *nameList) noteInvalidation(position registry.Position, m registry.Mode) {
	l.lastInvalidation.Store(position)
	if m == registry.ModeHard {
		l.lastHard.Store(position)
	}
}

// awaitsWrite reports whether the list lacks the hard invalidation at a position, and no load
// has failed to bring it. An earlier failure does not count, because the write shows that the
// registry may be back.
func (l *nameList) awaitsWrite(at registry.Position) bool {
	return l.listedAsOf.Load() < at && l.failedAsOf.Load() < at
}

// current reports whether neither an invalidation nor a cache in between speaks
// against the newest list.
func (l *nameList) current() bool {
	return !l.calledStale.Load() && l.lastInvalidation.Load() <= l.listedAsOf.Load()
}

// confirmedAt returns the cache time at which the registry last confirmed s. This
// node's watch says nothing about the list of a peer.
func (l *nameList) confirmedAt(s *nameSnapshot) time.Duration {
	heard := time.Duration(l.heardAt.Load()) // read first, since it may be of a list that replaces s meanwhile
	if l.live.Load() && s.copy == nil && l.newest.Load() == s {
		return max(s.confirmed, heard)
	}
	if last := l.lastConfirmed.Load(); last != nil && last.list == s {
		return max(s.confirmed, last.at)
	}
	return s.confirmed
}

// A listConfirmation says that a gap-free watch has confirmed a list at a cache time.
type listConfirmation struct {
	list *nameSnapshot
	at   time.Duration
}

// keepConfirmation lets the last sign of life count beyond the end of the watch.
func (l *nameList) keepConfirmation() {
	if s := l.newest.Load(); s != nil {
		l.lastConfirmed.Store(&listConfirmation{s, l.confirmedAt(s)})
	}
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
	gone bool // it no longer had the name
}

// misses reports whether s lacks a name that the registry has had since, or the reverse. If no
// watch brings that name, the list must be loaded again before its TTL ends.
func (l *nameList) misses(s *nameSnapshot) bool {
	m := l.missed.Load()
	return m != nil && s.confirmed < m.at && s.has(m.name) == m.gone
}

// A nameSnapshot is one list. It never changes.
type nameSnapshot struct {
	partial  bool      // the registry may have further names
	restored bool      // it comes from before a restart or a change of shape, and the registry has not confirmed it
	reshaped bool      // it comes from before a change of shape, so it may be another registry's
	loaded   bool      // it comes from a call, and not from the watch
	foldCase bool      // set holds the names in lower case
	copy     *listCopy // nil: it does not come from a peer
	nameSet
	index     uint64
	confirmed time.Duration
}

// A nameSet has the names of a list. Snapshots with the same names share them.
type nameSet struct {
	names  []string // in byte order
	set    map[string]struct{}
	digest string
	bytes  int // of all names
}

// newNameSet leaves out the field set.
func newNameSet(sorted []string) nameSet {
	s := nameSet{names: sorted, digest: digest(sorted...)}
	for _, name := range sorted {
		s.bytes += len(name)
	}
	return s
}

func (s *nameSet) fitsPeer() bool {
	return len(s.names) <= duty.MostListNames && s.bytes <= duty.MostListBytes
}

func (s *nameSnapshot) setNames(names []string) {
	s.nameSet = newNameSet(names)
	s.set = make(map[string]struct{}, len(names))
	for _, name := range names {
		if s.foldCase {
			name = strings.ToLower(name)
		}
		s.set[name] = struct{}{}
	}
}

func (s *nameSnapshot) has(name string) bool {
	if s.foldCase {
		name = strings.ToLower(name)
	}
	_, ok := s.set[name]
	return ok
}

// lists reports whether the registry has a list. A plugin may know that only once it is asked.
func (u *upstream) lists() bool { return u.can.List && !u.list.declined.Load() }

// listsByWatch reports whether the list is the state of the watch of all names. It then costs
// nothing on the node that runs the watch, and a download of the whole registry on any other.
func (u *upstream) listsByWatch() bool {
	source, ok := u.Source.(interface{ ListsByWatch() bool })
	return ok && source.ListsByWatch()
}

// restricted returns why the list may lack names that exist, or nil.
func (u *upstream) restricted() error {
	if l, ok := u.Source.(registry.RestrictedLister); ok {
		return l.Restricted()
	}
	return nil
}

// restriction returns that reason if it is a fault, or "".
func (u *upstream) restriction() string {
	if err := u.restricted(); err != nil && !errors.Is(err, registry.ErrWithheld) {
		return health.Clip(err.Error())
	}
	return ""
}

// noteSighting notes if e is the record of a name that the list lacks.
func (u *upstream) noteSighting(e *entry) {
	if !u.can.List || e.rec == nil {
		return
	}
	at := e.confirmedAt()
	if s := u.list.newest.Load(); s == nil || s.confirmed < at && !s.has(e.key.Name) {
		u.list.missed.Store(&sighting{name: e.key.Name, at: at})
	}
}

// The watch of a list may hang without knowing it. So it stops counting as soon as
// anything else shows that the registry may have changed unseen.

// listLeft returns how much longer the watch confirms the list, if it gives no
// further sign of life. A negative time means that it confirms nothing.
func (u *upstream) listLeft(now time.Duration) time.Duration {
	l := &u.list
	if !l.live.Load() || l.doubted.Load() {
		return -1
	}
	return time.Duration(l.heardAt.Load()) + u.proofLasts(l.interval) - now
}

// provingList returns the list if it is complete and a watch confirms it, be it that of a leaf's
// member. Otherwise it returns nil.
func (u *upstream) provingList(now time.Duration) *nameSnapshot {
	watched := u.heir != nil || u.listLeft(now) >= 0
	if !watched || !u.list.current() {
		return nil
	}
	switch s := u.list.newest.Load(); {
	case s == nil || s.partial:
	case u.heir != nil && u.heir.vouchesFor(s.copy, now), u.heir == nil && s.copy == nil:
		return s
	}
	return nil
}

// listLacks reports whether such a list lacks a name.
func (u *upstream) listLacks(name string, now time.Duration) bool {
	s := u.provingList(now)
	return s != nil && !s.has(name)
}

// listedAbsence returns the verdict on an absence that the list proves.
func (u *upstream) listedAbsence(now time.Duration) freshness.Verdict {
	if s := u.list.newest.Load(); u.heir != nil && s != nil && s.copy != nil {
		return freshness.Verdict{Age: max(now-s.confirmed, 0), TTL: max(s.copy.provesUntil-now, 0)}
	}
	return freshness.Verdict{Age: max(now-time.Duration(u.list.heardAt.Load()), 0), TTL: max(u.listLeft(now), 0)}
}

// servableList returns the newest list, or nil if there is none or it is too old.
func (u *upstream) servableList(now time.Duration) (s *nameSnapshot, age time.Duration, fresh bool) {
	if s = u.list.newest.Load(); s == nil {
		return nil, 0, false
	}
	age, fresh = u.listAge(s, u.listTTL(), now)
	if !fresh && age > u.freshness.Windows(freshness.Basis{Directives: &registry.NoWishes}).Serve {
		return nil, 0, false
	}
	return s, age, fresh
}

// listAge returns how old a list is, and whether it is fresh.
func (u *upstream) listAge(s *nameSnapshot, ttl, now time.Duration) (time.Duration, bool) {
	l := &u.list
	age, watched, sound := max(now-l.confirmedAt(s), 0), u.listLeft(now) >= 0, !s.restored
	if s.copy != nil {
		watched, sound = now < s.copy.watchedUntil, s.copy.fresh
	}
	if sound && !watched && u.listsByWatch() {
		if list, ok := u.watchedList(duty.ListRequest{Have: s.digest, Watches: true}, now); ok && list.Same {
			age, watched = min(age, list.Age), true
		}
	}
	if u.heir != nil && s.copy != nil { // a leaf starts no TTL
		ttl, sound = -1, sound && s.copy.news == u.heir.news.Load()
	}
	inTime := watched || age <= ttl && !l.misses(s)
	young := inTime && age == u.freshness.Bounded(age)
	return age, young && sound && l.current()
}

// listTTL returns how long the registry's list of names is fresh without a watch.
func (u *upstream) listTTL() time.Duration {
	l := &u.list
	unfollowed := u.lapsedFeed.Load() != nil || u.fellBack.Load()
	watchBroken := l.doubted.Load() || l.lastError.String() != "" && !u.can.Local
	if unfollowed || watchBroken {
		return u.freshness.Bounded(min(u.policy.TTL, u.fallbackTTL()))
	}
	return u.freshness.Bounded(u.policy.TTL)
}

// doubtList is called while a registry is down. The watch of its list, or of all
// names, proves absences again with its next sign of life.
func (c *core) doubtList(u *upstream) {
	if w := u.whole.Load(); w != nil {
		w.reports.doubt()
	}
	if !u.can.Local && u.list.live.Load() && !u.list.doubted.Swap(true) {
		c.recallAbsences(u)
	}
}

// recallAbsences tells the caches of clients that the list no longer proves what
// they were told.
func (c *core) recallAbsences(u *upstream) {
	c.notices.add(registry.Notice{Selector: registry.Selector{Key: registry.Key{Registry: u.Name}}})
}

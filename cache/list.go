package cache

import (
	"cmp"
	"errors"
	"maps"
	"slices"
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
// when it proves that a name does not exist. list_load.go gets the list.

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

// A tagLister is a source whose list of names also has the tags of each service's
// instances. ListedTags returns those of the newest list by name, or nil. Nobody
// changes the result.
type tagLister interface{ ListedTags() map[string][]string }

// A revisedLister is a tagLister whose list has a revision. ListedRevision returns a
// hash of it, which changes with every instance, also if names and tags stay.
type revisedLister interface{ ListedRevision() uint32 }

// listedTags are the tags in a registry's list of names.
type listedTags struct {
	source tagLister  // nil: the source lists none
	noting sync.Mutex // lets one list at a time replace newest
	newest atomic.Pointer[tagSnapshot]
}

// A tagSnapshot has the tags of one list. It never changes.
type tagSnapshot struct {
	of        map[string][]string
	revision  uint32
	index     uint64 // of the last change of the tags or the revision
	digest    uint64 // as in duty.List
	confirmed time.Duration
}

// tagsDigest returns the digest of a list's tags, or 0 if there are none, or too many for a peer.
func tagsDigest(of map[string][]string) (sum uint64) {
	all := 0
	for name, tags := range of {
		size := duty.TagBytes(tags)
		if all += size; size > duty.MostTagBytes || all > duty.MostListBytes {
			return 0
		}
		sum += listDigest([]string{name}, of)
	}
	if len(of) == 0 {
		return 0
	}
	return max(sum, duty.NoTags+1)
}

// listsTags reports whether the registry's list gives the tags of its services. Without
// a watch, nothing would tell waiting clients of new tags.
func (u *upstream) listsTags() bool { return u.tags.source != nil && u.Watch }

// noteTags takes the tags of a list that the source has just given, and tells the
// clients that follow the list if they or its revision have changed.
func (ls *lists) noteTags(u *upstream, confirmed time.Duration) {
	if !u.listsTags() {
		return
	}
	source := u.tags.source
	u.tags.noting.Lock()
	defer u.tags.noting.Unlock()
	old := u.tags.newest.Load()
	if old == nil {
		old = &tagSnapshot{}
	}
	next := &tagSnapshot{of: map[string][]string{}, index: old.index, digest: old.digest, confirmed: max(confirmed, old.confirmed)}
	if revised, ok := source.(revisedLister); ok {
		next.revision = revised.ListedRevision()
	}
	for asked, tags := range source.ListedTags() {
		if name, ok := u.localName(asked); ok {
			next.of[name] = tags
		}
	}
	changed := next.revision != old.revision || !maps.EqualFunc(next.of, old.of, slices.Equal)
	if changed {
		next.index, next.digest = ls.clock.Next(uint64(next.revision)), tagsDigest(next.of)
	}
	u.tags.newest.Store(next)
	if changed && len(old.of) > 0 {
		ls.tagsChanged(u)
	}
}

func (ls *lists) tagsChanged(u *upstream) {
	ls.mem.changes.Add(1)
	ls.subs.NotifyList(u.Name)
}

// copiedTags returns the tags of a peer's list, or nil if it has none. held are those
// that the question has named, and the result is held unless something has changed.
func (ls *lists) copiedTags(list *duty.List, held *tagSnapshot) *tagSnapshot {
	if list.TagsDigest == 0 || list.Same && held == nil {
		return nil
	}
	next := &tagSnapshot{of: list.Tags, revision: list.Revision, digest: list.TagsDigest}
	if list.Same {
		if next.of = held.of; next.revision == held.revision {
			return held
		}
	}
	next.index = ls.clock.Next(uint64(next.revision))
	return next
}

// peersTags returns the tags that a peer has given with s, or nil. s may be nil.
func (s *nameSnapshot) peersTags() *tagSnapshot {
	if s == nil || s.copy == nil {
		return nil
	}
	return s.copy.listed
}

// tagsIn returns the tags that are as new as s, or nil. s may be nil.
func (u *upstream) tagsIn(s *nameSnapshot) *tagSnapshot {
	if copied := s.peersTags(); copied != nil || s == nil || s.restored {
		return copied
	}
	if own := u.tags.newest.Load(); own != nil && own.confirmed >= s.confirmed {
		return own
	}
	return nil
}

// listRevision returns the revision of s, or else the newest known one, or 0.
func (u *upstream) listRevision(s *nameSnapshot) uint32 {
	if listed := cmp.Or(s.peersTags(), u.tags.newest.Load()); listed != nil {
		return listed.revision
	}
	return 0
}

// ListedTags returns the tags that a registry's list of names gives a service, and
// the index of the last change of that list's tags or revision. ok is false unless the
// tags are as new as the list, which may have come from the disk or a peer without them. The caller
// must not change them.
func (c *Cache) ListedTags(key registry.Key) (tags []string, index uint64, ok bool) {
	if u := c.ups.Load().byName[key.Registry]; u != nil && c.frozen.layerOf(u.Name).find(u, key.Name).record() != nil {
		return nil, 0, false
	}
	return c.lists.tagsOf(key)
}

func (ls *lists) tagsOf(key registry.Key) (tags []string, index uint64, ok bool) {
	u := ls.ups.Load().byName[key.Registry]
	if u == nil {
		return nil, 0, false
	}
	listed := u.tagsIn(u.list.newest.Load())
	if listed == nil {
		return nil, 0, false
	}
	tags, ok = listed.of[key.Name]
	return tags, listed.index, ok
}

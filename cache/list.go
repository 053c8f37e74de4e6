package cache

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// The names of a registry are held in a nameList, their tags in listedTags, and those that only the owner
// watches in an ownersWatch.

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

// inherit copies what the list of a replaced registry knows.
func (l *nameList) inherit(old *nameList) {
	l.newest.Store(old.newest.Load())
	l.lastConfirmed.Store(old.lastConfirmed.Load())
	l.lastInvalidation.Store(old.lastInvalidation.Load())
	l.lastHard.Store(old.lastHard.Load())
	l.compared.Store(old.compared.Load())
	l.listedAsOf.Store(old.listedAsOf.Load())
	old.mu.Lock()
	l.changedIndex = old.changedIndex
	old.mu.Unlock()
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
	return len(s.names) <= ownership.MostListNames && s.bytes <= ownership.MostListBytes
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
	digest    uint64 // as in ownership.List
	confirmed time.Duration
}

// tagsDigest returns the digest of a list's tags, or 0 if there are none, or too many for a peer.
func tagsDigest(of map[string][]string) (sum uint64) {
	all := 0
	for name, tags := range of {
		size := ownership.TagBytes(tags)
		if all += size; size > ownership.MostTagBytes || all > ownership.MostListBytes {
			return 0
		}
		sum += listDigest([]string{name}, of)
	}
	if len(of) == 0 {
		return 0
	}
	return max(sum, ownership.NoTags+1)
}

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
func (ls *lists) copiedTags(list *ownership.List, held *tagSnapshot) *tagSnapshot {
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

// in returns the tags that are as new as s, or nil. s may be nil.
func (lt *listedTags) in(s *nameSnapshot) *tagSnapshot {
	if copied := s.peersTags(); copied != nil || s == nil || s.restored {
		return copied
	}
	if own := lt.newest.Load(); own != nil && own.confirmed >= s.confirmed {
		return own
	}
	return nil
}

// listRevision returns the revision of s, or else the newest known one, or 0.
func (lt *listedTags) listRevision(s *nameSnapshot) uint32 {
	if listed := cmp.Or(s.peersTags(), lt.newest.Load()); listed != nil {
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
	listed := u.tags.in(u.list.newest.Load())
	if listed == nil {
		return nil, 0, false
	}
	tags, ok = listed.of[key.Name]
	return tags, listed.index, ok
}

// Only the owner runs the watch of all names, so the other members copy the names that it has reported.
// The owner announces each new name as a change. A copy and the changes since then have every name
// that exists, for as long as the owner keeps up its watch lease.

// An ownersWatch is what a member knows of the watch of all names that another one runs.
type ownersWatch struct {
	lease    atomic.Pointer[grantor] // nil: no other member's watch works or starts
	copiedAt atomic.Int64            // the cache time at which the last copy came that such a watch proves

	mu      sync.RWMutex                 // protects the fields below
	copy    *namesCopy                   // nil: there is none
	changed map[string]registry.Position // by names in lower case, their last changes after the copy
	voided  registry.Position            // a copy from before this position proves nothing
}

// A namesCopy never changes. Its times are cache time.
type namesCopy struct {
	from             grantor
	folded           []string // sorted, and in lower case for the reason that reports.lack gives
	digest           string
	index            uint64 // of its absences
	asOf             registry.Position
	confirmed, until time.Duration
}

// noteInvalidation notes one selector. change says that a watch has seen what it selects.
func (o *ownersWatch) noteInvalidation(s registry.Selector, change bool, at registry.Position) {
	o.mu.Lock()
	defer o.mu.Unlock()
	ofOneName := change && s.ByKey()
	if !ofOneName || o.lease.Load() == nil || len(o.changed) == maxAnnounced {
		o.changed, o.voided = nil, at
		return
	}
	if o.changed == nil {
		o.changed = map[string]registry.Position{}
	}
	o.changed[strings.Clone(strings.ToLower(s.Key.Name))] = at
}

// store replaces the copy by cp, which may be nil.
func (o *ownersWatch) store(cp *namesCopy) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.copy = cp; cp == nil {
		return
	}
	for name, at := range o.changed {
		if at <= cp.asOf {
			delete(o.changed, name)
			o.voided = max(o.voided, at) // the next owner may lack that change
		}
	}
}

// proof returns the copy if it proves absences, and otherwise nil.
func (o *ownersWatch) proof(now time.Duration) *namesCopy {
	if o.lease.Load() == nil {
		return nil
	}
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.proofLocked(now)
}

func (o *ownersWatch) proofLocked(now time.Duration) *namesCopy {
	cp, lease := o.copy, o.lease.Load()
	leased := cp != nil && lease != nil && cp.from == *lease
	if !leased || cp.asOf < o.voided || now > cp.until {
		return nil
	}
	return cp
}

// followOwner keeps a copy of the owner's names, until the cache closes or a reload replaces the registry.
func (ls *lists) followOwner(u *upstream) {
	var held *namesCopy
	var renewAt time.Duration
	for o := &u.ownersWatch; retry.Sleep(u.ctx, pollPeerEvery) == nil; {
		owner, now := o.lease.Load(), ls.now()
		switch {
		case owner == nil:
			held = nil
		case o.proof(now) != nil && now < renewAt:
			continue
		default:
			cp := ls.copyNames(u, *owner, held)
			if cp == nil {
				continue
			}
			held, renewAt = cp, now+renewNamesEvery
		}
		o.store(held)
	}
}

// renewNamesEvery bounds how much older an absence is here than on the owner.
const renewNamesEvery = 5 * time.Second

// copyNames asks the owner for its names, which it sends only if they differ from those of held.
// It returns nil if the owner has no proof.
func (ls *lists) copyNames(u *upstream, owner grantor, held *namesCopy) *namesCopy {
	r := ownership.ListRequest{Registry: u.Name, Fingerprint: u.fingerprint, Held: forever, Younger: forever, Watches: true, Poll: true}
	if held != nil {
		r.Have = held.digest
	}
	ctx, cancel := context.WithTimeout(u.ctx, listTravels)
	defer cancel()
	asked := ls.now()
	list, asOf, ok := ls.opts.Members.FetchList(ctx, owner.id, r)
	cp := &namesCopy{from: owner, asOf: asOf, confirmed: asked - list.Age, until: asked + list.Watched}
	switch {
	case !ok, list.Watched <= 0, !list.Fresh, list.Same && held == nil:
		return nil
	case list.Same:
		cp.folded, cp.digest, cp.index = held.folded, held.digest, held.index
	default:
		cp.folded, cp.digest = make([]string, len(list.Names)), digest(list.Names...)
		for i, name := range list.Names {
			cp.folded[i] = strings.ToLower(name)
		}
		slices.Sort(cp.folded)
	}
	if !list.Same || u.ownersWatch.mayHaveLostName(cp) {
		cp.index = ls.clock.Next(0)
	}
	return cp
}

// mayHaveLostName reports whether a name may have come and gone between the last copy and cp. Its
// absence needs an index above that of its record.
func (o *ownersWatch) mayHaveLostName(cp *namesCopy) bool {
	o.mu.RLock()
	defer o.mu.RUnlock()
	for name := range o.changed {
		if _, exists := slices.BinarySearch(cp.folded, name); !exists {
			return true
		}
	}
	return o.copy == nil || o.copy.asOf < o.voided
}

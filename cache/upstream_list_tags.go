package cache

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// A tagLister is a source whose list of names also has the tags of each service's
// instances. ListedTags returns those of the newest list by name, or nil. Nobody
// changes the result.
type tagLister interface{ ListedTags() map[string][]string }

// A revisedLister is a tagLister whose list has a revision. ListedRevision returns a
// hash of it, which changes with every instance, also if names and tags stay.
type revisedLister interface{ ListedRevision() uint32 }

// listedTags are the tags in a registry's list of names.
type listedTags struct {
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
func (u *upstream) listsTags() bool {
	_, ok := u.Source.(tagLister)
	return ok && u.Watch
}

// noteTags takes the tags of a list that the source has just given, and tells the
// clients that follow the list if they or its revision have changed.
func (ls *lists) noteTags(u *upstream, confirmed time.Duration) {
	if !u.listsTags() {
		return
	}
	source := u.Source.(tagLister)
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
// tags are as new as the list, which may have come from the disk or an older peer. The caller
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

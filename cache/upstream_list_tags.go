package cache

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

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
	confirmed time.Duration
}

// noteTags takes the tags of a list that the source has just given, and tells the
// clients that follow the list if they or its revision have changed.
func (ls *lists) noteTags(u *upstream, confirmed time.Duration) {
	source, ok := u.Source.(tagLister)
	if !ok || !u.Watch { // without a watch, nothing would tell waiting clients of new tags
		return
	}
	u.tags.noting.Lock()
	defer u.tags.noting.Unlock()
	old := u.tags.newest.Load()
	if old == nil {
		old = &tagSnapshot{}
	}
	next := &tagSnapshot{of: map[string][]string{}, index: old.index, confirmed: max(confirmed, old.confirmed)}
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
		next.index = ls.clock.Next(uint64(next.revision))
	}
	u.tags.newest.Store(next)
	if changed && len(old.of) > 0 {
		ls.mem.changes.Add(1)
		ls.subs.NotifyList(u.Name)
	}
}

// revision returns that of the newest list, or 0 if it has none.
func (t *listedTags) revision() uint32 {
	if listed := t.newest.Load(); listed != nil {
		return listed.revision
	}
	return 0
}

// ListedTags returns the tags that a registry's list of names gives a service, and
// the index of the last change of that list's tags or revision. ok is false unless the
// tags are as new as the list, which may have come from the disk or a peer. The caller
// must not change them.
func (c *Cache) ListedTags(key registry.Key) (tags []string, index uint64, ok bool) {
	return c.lists.tagsOf(key)
}

func (ls *lists) tagsOf(key registry.Key) (tags []string, index uint64, ok bool) {
	u := ls.ups.Load().byName[key.Registry]
	if u == nil {
		return nil, 0, false
	}
	names, listed := u.list.listed(), u.tags.newest.Load()
	if names == nil || listed == nil || listed.confirmed < names.confirmed {
		return nil, 0, false
	}
	tags, ok = listed.of[key.Name]
	return tags, listed.index, ok
}

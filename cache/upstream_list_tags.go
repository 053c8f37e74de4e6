package cache

import (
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

// listedTags are the tags in a registry's list of names.
type listedTags struct {
	noting sync.Mutex // lets one list at a time replace newest
	newest atomic.Pointer[tagSnapshot]
}

// A tagSnapshot has the tags of one list. It never changes.
type tagSnapshot struct {
	of        map[string]taggedName
	confirmed time.Duration
}

type taggedName struct {
	tags  []string
	index uint64
}

// noteTags takes the tags of a list that the source has just given, and tells the
// clients that follow the list if they have changed.
func (ls *lists) noteTags(u *upstream, confirmed time.Duration) {
	source, ok := u.Source.(tagLister)
	if !ok || !u.Watch { // without a watch, nothing would tell waiting clients of new tags
		return
	}
	u.tags.noting.Lock()
	defer u.tags.noting.Unlock()
	old, listed := u.tags.newest.Load(), source.ListedTags()
	if old == nil {
		old = &tagSnapshot{}
	}
	next := &tagSnapshot{of: make(map[string]taggedName, len(listed)), confirmed: max(confirmed, old.confirmed)}
	var index uint64
	var retagged []string
	for asked, tags := range listed {
		name, ok := u.localName(asked)
		if !ok {
			continue
		}
		t, known := old.of[name]
		if !known || !slices.Equal(t.tags, tags) {
			if index == 0 {
				index = ls.clock.Next(0)
			}
			if t = (taggedName{tags, index}); known {
				retagged = append(retagged, name)
			}
		}
		next.of[name] = t
	}
	u.tags.newest.Store(next)
	if len(retagged) == 0 {
		return
	}
	ls.mem.changes.Add(1)
	ls.subs.NotifyList(u.Name)
	for _, name := range retagged { // a view of several registries follows all names, and not their lists
		if key := (registry.Key{Registry: u.Name, Name: name}); ls.subs.Follows(key) {
			ls.subs.Notify(key)
		}
	}
}

// ListedTags returns the tags that a registry's list of names gives a service, and
// the index of their last change. ok is false unless the tags are as new as the list,
// which may have come from the disk or a peer. The caller must not change them.
func (c *Cache) ListedTags(key registry.Key) (tags []string, index uint64, ok bool) {
	u := c.ups.Load().byName[key.Registry]
	if u == nil {
		return nil, 0, false
	}
	names, listed := u.list.listed(), u.tags.newest.Load()
	if names == nil || listed == nil || listed.confirmed < names.confirmed {
		return nil, 0, false
	}
	t, ok := listed.of[key.Name]
	return t.tags, t.index, ok
}

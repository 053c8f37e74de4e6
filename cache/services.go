package cache

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// This file tells the history and the freezes which services the cache has, in memory or on disk.

// ServiceBound returns the stale_if_error of a registry of services. For any other name, its error says what would be right.
func (c *Cache) ServiceBound(registryName string) (time.Duration, error) {
	us, names := c.ups.Load(), c.ServiceRegistries()
	switch u := us.byName[registryName]; {
	case slices.Contains(names, registryName):
		return u.policy.StaleIfError, nil
	case u != nil && u.merges() && u.Kind == registry.KindService:
		return 0, fmt.Errorf("%s is a merge; one of its parts [%s] expected", registryName, strings.Join(u.Of, ", "))
	case len(names) == 0:
		return 0, errors.New("only services have a history, and this node has no registry of that kind")
	case u != nil:
		return 0, fmt.Errorf("%s is of kind %s, and only services have a history; one of [%s] expected", registryName, u.Kind, strings.Join(names, ", "))
	}
	return 0, fmt.Errorf("there is no registry %q; one of [%s] expected", registryName, strings.Join(names, ", "))
}

// ServiceRegistries returns the names of the registries that have services of their own.
func (c *Cache) ServiceRegistries() (names []string) {
	for _, u := range c.ups.Load().all {
		if u.Kind == registry.KindService && !u.merges() {
			names = append(names, u.Name)
		}
	}
	return names
}

// Covers reports whether a selector covers a record, also through a merge or another spelling.
func (c *Cache) Covers(s registry.Selector, rec *registry.Record) bool {
	return c.ups.Load().covers(s, rec.Key, rec.Tags)
}

// Normal returns the spelling of a key that all its spellings have in common.
func (c *Cache) Normal(key registry.Key) registry.Key {
	if u := c.ups.Load().byName[key.Registry]; u != nil {
		key.Name = u.normal(key.Name)
	}
	return key
}

// Listed returns the normal spellings of the names in a scope that the registry's last list has, or nil without a list. It asks no registry.
func (c *Cache) Listed(scope registry.FreezeScope) map[string]bool {
	us, s := c.ups.Load(), scope.Selector()
	u := us.byName[scope.Registry]
	if u == nil || u.list.newest.Load() == nil {
		return nil
	}
	names := map[string]bool{}
	for _, name := range u.list.newest.Load().names {
		if us.covers(s, registry.Key{Registry: u.Name, Name: name}, nil) && u.covers(u.Kind, name) {
			names[u.normal(name)] = true
		}
	}
	return names
}

var errEndingsWait = errors.New("the disk is too slow to give the records that have just changed")

// Records calls visit for the records in a scope that would be served in an outage, each with the time at which the
// registry last confirmed it, and with the mode soft if the registry may have another one by now. It asks no
// registry. When it returns, [Options.Replaced] has heard of all records before these.
func (c *Cache) Records(scope registry.FreezeScope, visit func(*registry.Entry)) error {
	us, s := c.ups.Load(), scope.Selector()
	u, seen := us.byName[scope.Registry], map[string]bool{}
	if u == nil {
		return nil
	}
	add := func(key registry.Key, held *entry, stored *registry.Stored) {
		if key.Registry != u.Name || seen[key.Name] || !us.covers(s, key, nil) {
			return
		}
		e, mode := c.newest(u, key, held, stored)
		if e == nil {
			return
		}
		found := c.servable(u, e, mode)
		isFollowed := u.seesAll() || e.confirmedLive(c.now()) || c.now()-e.confirmedAt() <= u.policy.TTL
		if seen[key.Name] = true; !isFollowed || mode > registry.ModeNone {
			found.Mode = registry.ModeSoft
		}
		if found.Record != nil {
			visit(&found)
		}
	}
	c.order.Lock()
	d := c.endings.disk
	c.order.Unlock()
	var err error
	switch {
	case d == nil && c.disk != nil:
		return errClosed
	case s.ByKey() && !u.can.FoldCase:
		var stored *registry.Stored
		if add(s.Key, nil, nil); len(seen) == 0 && d != nil && d.store.Directory() != 0 {
			stored, err = d.store.Get(s.Key)
			add(s.Key, nil, stored)
		}
	default:
		// In this order, an entry that is evicted and written meanwhile is found at a later step.
		for key, e := range c.mem.records.All() {
			add(key, e, nil)
		}
		if d == nil || d.store.Directory() == 0 {
			break
		}
		c.order.Lock()
		queued := slices.AppendSeq(slices.Collect(maps.Values(d.pending)), maps.Values(d.writing))
		entries := make([]*entry, len(queued))
		for i, w := range queued {
			entries[i] = w.entry
		}
		c.order.Unlock()
		for i, w := range queued {
			add(w.key, entries[i], nil)
		}
		err = d.scanPages(u.Name, nil, func(page []*registry.Stored) error {
			for _, stored := range page {
				add(stored.Key, nil, stored)
			}
			return nil
		})
	}
	if err == nil && !c.awaitEndings(c.ctx, historyPatience) {
		err = errEndingsWait
	}
	return err
}

// newest returns the entry of a key, and the mode of the invalidations that cover it. If only the
// disk knows of the key now, it takes what the caller has found before. Both may be nil.
func (c *Cache) newest(u *upstream, key registry.Key, held *entry, s *registry.Stored) (*entry, registry.Mode) {
	c.order.Lock()
	defer c.order.Unlock()
	e, isKnown := c.heldLocked(key)
	if !isKnown {
		e = held
	}
	switch {
	case e.known():
		return e, c.modeOfLocked(e)
	case isKnown || s == nil || s.Record == nil:
		return nil, registry.ModeNone
	}
	mode, _ := c.disk.judgeStoredLocked(u, s, c.gens.Position())
	return c.disk.entryOfStored(u, s, mode), mode
}

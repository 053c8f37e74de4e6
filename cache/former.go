package cache

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// The cache keeps no history itself. It tells [Options.Replaced] of each record of a service that ends, and
// lists the current ones. frozen.go has the other half of a freeze.

// historyPatience is how long after the start a watch waits for the records from before it.
const historyPatience = 5 * time.Second

// noteReplacedLocked tells the history that a service gets another record or, if next is nil, none.
// A deletion must be told before it marks held, since it then looks like an operator's hard invalidation.
func (c *core) noteReplacedLocked(key registry.Key, held *entry, next *registry.Record) {
	u := c.ups.Load().byName[key.Registry]
	if c.opts.Replaced == nil || u == nil || u.Kind != registry.KindService {
		return
	}
	former := registry.Entry{Key: key}
	if held.record() != nil && c.modeOfLocked(held) < registry.ModeHard {
		if next != nil && next.Hash() == held.rec.Hash() {
			return
		}
		if v := c.evaluateLocked(u, held, c.now()); v.Servable() {
			former.Record, former.Verified = held.rec, time.Now().Add(-v.Age).UnixMilli()
		}
	}
	if former.Record != nil || next != nil {
		c.opts.Replaced(former, next)
	}
}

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

// Records returns the records in a scope that would be served in an outage, from memory and from the disk, each
// with the time at which the registry last confirmed it. It asks no registry.
func (c *Cache) Records(scope registry.FreezeScope) (list []*registry.Entry, err error) {
	u, s := c.ups.Load().byName[scope.Registry], scope.Selector()
	if u == nil {
		return nil, nil
	}
	add := func(e *entry) {
		if e.rec == nil || e.key.Registry != u.Name || !c.Covers(s, e.rec) {
			return
		}
		if v := c.evaluate(u, e, c.now()); v.Servable() {
			list = append(list, &registry.Entry{Key: e.key, Record: e.rec, Verified: time.Now().Add(-v.Age).UnixMilli()})
		}
	}
	for _, e := range c.mem.records.All() {
		add(e)
	}
	mayLackSome := c.mem.forgotten.Load() != 0 || c.disk != nil && !c.disk.isLoaded() || c.Full()
	if c.disk == nil || !mayLackSome {
		return list, nil
	}
	err = c.disk.scanPages(u.Name, nil, func(page []*registry.Stored) error {
		for _, stored := range page {
			if stored.Record != nil && !c.mem.peek(stored.Key).known() {
				c.order.Lock()
				e := c.disk.entryOfStored(u, stored, max(stored.Mode, c.gens.WorstModeSince(stored.Key, stored.Record.Tags, stored.AsOf())))
				c.order.Unlock()
				add(e)
			}
		}
		return nil
	})
	return list, err
}

// Healthy returns how many healthy instances the services in memory have, by their registries.
func (c *Cache) Healthy() map[string]int {
	us, sums := c.ups.Load(), map[string]int{}
	for _, name := range c.ServiceRegistries() {
		sums[name] = 0
	}
	if len(sums) == 0 {
		return sums
	}
	for _, e := range c.mem.records.All() {
		u := us.byName[e.key.Registry]
		isSecond := u != nil && u.can.FoldCase && c.isSecondSpelling(e.key)
		if _, counts := sums[e.key.Registry]; counts && e.mode() < registry.ModeHard && !isSecond {
			sums[e.key.Registry] += e.rec.Healthy()
		}
	}
	return sums
}

// isSecondSpelling reports whether memory has a name with capitals in lower case too.
func (c *core) isSecondSpelling(key registry.Key) bool {
	lower := registry.Key{Registry: key.Registry, Name: strings.ToLower(key.Name)}
	return lower != key && c.mem.peek(lower).record() != nil
}

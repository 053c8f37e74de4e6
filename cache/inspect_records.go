package cache

import (
	"iter"

	"github.com/edgecache/edgecache/registry"
)

// AllRecords returns the records of a registry that memory and the disk have, apart from those that a hard
// invalidation has ended. One that moves between the two meanwhile may be missing, or come twice.
func (c *Cache) AllRecords(registryName string) iter.Seq[*registry.Record] {
	return func(yield func(*registry.Record) bool) {
		u := c.ups.Load().byName[registryName]
		if u == nil {
			return
		}
		for e := range c.mem.all() {
			if e.key.Registry != u.Name || e.rec == nil {
				continue
			}
			c.order.Lock()
			mode := c.modeOfLocked(e)
			c.order.Unlock()
			if mode < registry.ModeHard && !yield(e.rec) {
				return
			}
		}
		if c.disk == nil {
			return
		}
		err := c.disk.store.Scan(u.Name, "", func(s *registry.Stored) bool {
			e, inMemory := c.disk.wouldFind(u, registry.Key{Registry: u.Name, Name: s.Name}, s)
			return inMemory || e.record() == nil || yield(e.rec)
		})
		if err != nil {
			c.disk.warn("entries not read from disk", err)
		}
	}
}

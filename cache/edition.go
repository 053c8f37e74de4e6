package cache

import "time"

// editionLasts is the longest time for which an edition stays the same. It bounds
// what no event tells, such as the end of a pause between two tries, or the
// machine's sleep.
const editionLasts = 500 * time.Millisecond

// Edition returns a number that changes when any answer or list may have changed,
// or gone stale before the end of its TTL. While it is the same, what was made of
// many fresh answers needs no new lookups. It takes no lock.
func (c *Cache) Edition() uint64 {
	now := c.now()
	edition := c.mem.changes.Load()
	mix := func(v uint64) { edition = edition*0x9e3779b97f4a7c15 + v }
	flag := func(set bool) {
		if mix(0); set {
			edition++
		}
	}
	mix(uint64(now / editionLasts))
	flag(c.synced())
	for _, u := range c.ups.Load().all {
		flag(u.health.Open())
		if s := u.list.newest.Load(); s != nil {
			_, fresh := u.listAge(s, u.listTTL(), now)
			mix(s.index)
			flag(fresh)
			flag(s.partial)
		}
	}
	return edition
}

// MemoryLimit returns how many bytes the cache may hold.
func (c *Cache) MemoryLimit() int { return int(c.mem.limit.Load()) }

// Full reports whether records fill their share of the memory, so that a new one
// evicts another.
func (c *Cache) Full() bool {
	return c.mem.records.WeightedSize() >= c.mem.records.GetMaximum()/10*9
}

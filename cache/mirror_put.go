package cache

import (
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/registry"
)

// Position returns that of the newest invalidation, for [Cache.Put].
func (c *Cache) Position() registry.Position {
	c.order.Lock()
	defer c.order.Unlock()
	return c.gens.Position()
}

// PurgedAt returns the position of the newest invalidation of a whole registry or of everything, in any mode, or 0.
// It takes no lock.
func (c *Cache) PurgedAt(registryName string) registry.Position {
	u := c.ups.Load().byName[registryName]
	if u == nil {
		return 0
	}
	return u.newestWhole.Load()
}

// Put stores a response that a handler has made, and that no fetch could bring. The handler has begun to read at asOf.
// So an invalidation since then which covers the record drops it, as it would void a fetch.
func (c *Cache) Put(rec *registry.Record, asOf registry.Position) {
	u := c.ups.Load().byName[rec.Key.Registry]
	if u == nil || u.Kind != registry.KindResponse {
		return
	}
	now := c.now()
	r := reply{rec: rec, asked: now, received: now, via: precedence.Origin, final: true, used: true}
	r.seal(u, rec.Key)
	c.order.Lock()
	defer c.order.Unlock()
	reloaded := c.ups.Load().byName[u.Name] != u
	if c.closed || reloaded || c.gens.WorstModeSince(rec.Key, rec.Tags, asOf) > registry.ModeNone {
		return
	}
	c.entries.storeLocked(u, rec.Key, c.mem.peek(rec.Key), r, nil, c.gens.Position())
}

// CheckName returns an error if a registry cannot have a name. Lookups rely on their callers for that.
func (c *Cache) CheckName(key registry.Key) error {
	u := c.ups.Load().byName[key.Registry]
	if u == nil {
		return registry.CheckName(key.Name)
	}
	return u.checkName(key.Name)
}

package cache

import "github.com/edgecache/edgecache/registry"

// pushChanged sends the other nodes the records that have changed. Only fresh
// entries are sent. An entry is not fresh if an invalidation came while the
// watch waited for the change, so such entries are fetched first.
func (c *Cache) pushChanged(keys []registry.Key) {
	var fresh, doubted []registry.Ask
	var flights []*flight
	for _, key := range keys {
		u, e := c.ups.Load().byName[key.Registry], c.mem.peek(key)
		if u == nil || u.merges() || e == nil {
			continue
		}
		a := registry.Ask{Key: key, Source: u.fingerprint}
		if c.updateMark(u, e); e.mode() == registry.ModeNone {
			fresh = append(fresh, a)
			continue
		}
		if c.peers.pollsAtOwner(u) {
			continue
		}
		f, _, _ := c.fills.join(c.ctx, u, key.Name, wanted{direct: true, seen: e})
		doubted, flights = append(doubted, a), append(flights, f)
	}
	c.opts.Cluster.Push(fresh)
	for i, f := range flights {
		c.wg.Go(func() {
			defer c.fills.leave(f)
			if c.awaitDone(c.ctx, f.done, c.now()+f.up.fillBudget()) {
				c.opts.Cluster.Push(doubted[i : i+1])
			}
		})
	}
}

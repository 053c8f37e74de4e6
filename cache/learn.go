package cache

import (
	"context"

	"github.com/edgecache/edgecache/registry"
)

// Learn applies what a feed says. It applies inv like [Cache.Invalidate], and
// returns once that is logged. The records have what the feed takes for the new
// content of single names. Another writer may have changed the registry since,
// or before the feed noticed. So the cache keeps them as answers that inv
// covers: a lookup asks the registry, and gets them only if that fails. Names
// that nobody has asked for are kept only if the whole registry is. A registry
// that orders its records is better asked, so theirs are not kept at all. Nor are
// those for a mirror.
func (c *Cache) Learn(ctx context.Context, inv *registry.Invalidation, records []*registry.Record) error {
	asOf := c.position()
	err := c.Invalidate(ctx, inv)
	for _, rec := range records {
		if u := c.ups.Load().byName[rec.Key.Registry]; u != nil && u.learns() {
			c.watches.storeLearned(u, rec, asOf)
		}
	}
	return err
}

func (u *upstream) learns() bool {
	return !u.merges() && !u.can.Ordered && u.Kind != registry.KindResponse
}

// storeLearned stores a record that a feed carried, as of a position before
// the invalidation that came with it.
func (ws *watches) storeLearned(u *upstream, rec *registry.Record, asOf registry.Position) {
	if u.check(rec) != nil {
		return // the registry may have something better
	}
	key, now := rec.Key, ws.now()
	r := reply{rec: rec, asked: now, received: now, learned: true}
	r.seal(u, key)
	ws.order.Lock()
	held := ws.mem.peek(key)
	if ws.retiredLocked(u) || held == nil && !u.keeps(key.Name) && !ws.subs.Follows(key) {
		ws.order.Unlock()
		return
	}
	out := ws.entries.storeLocked(u, key, held, r, nil, asOf)
	ws.refresher.scheduleLocked(u, out)
	ws.entries.makeRoomLocked(u, held, out)
	ws.order.Unlock()
	ws.announce(u, key, held, out)
}

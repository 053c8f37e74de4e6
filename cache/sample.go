package cache

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/registry"
)

// Sample returns up to n of the records in memory whose keys are wanted, sorted by
// name. They do not count as used. The cache holds no records of a merge, so those of
// its parts stand for them. It returns no response of a mirror.
func (c *Cache) Sample(n int, wanted func(registry.Key) bool) (records []*registry.Record) {
	us := c.ups.Load()
	merges := slices.DeleteFunc(slices.Clone(us.all), func(u *upstream) bool { return !u.merges() })
	for e := range c.mem.all() {
		if len(records) == n {
			break
		}
		merged := func(m *upstream) bool {
			return m.has(us.byName[e.key.Registry]) && wanted(registry.Key{Registry: m.Name, Name: e.key.Name})
		}
		if e.rec != nil && e.rec.Kind != registry.KindResponse && (wanted(e.key) || slices.ContainsFunc(merges, merged)) {
			records = append(records, e.rec)
		}
	}
	slices.SortFunc(records, func(a, b *registry.Record) int { return compareKeys(a.Key, b.Key) })
	return records
}

// AwaitTurn waits until the rate of a registry allows a call that the cache does not
// make itself, and returns the context for that call. It returns false if the
// registry's breaker is open, or the turn would not come before ctx ends.
func (c *Cache) AwaitTurn(ctx context.Context, registryName string) (call context.Context, ok bool) {
	u := c.ups.Load().byName[registryName]
	if u == nil || u.health.Open() {
		return ctx, false
	}
	deadline, bounded := ctx.Deadline()
	if !bounded {
		deadline = time.Now().Add(u.Timeout)
	}
	t := &ratelimit.Ticket{}
	_, ok = u.limiter.Wait(ctx, t, func() time.Duration { return time.Until(deadline) })
	return u.pacing(ctx, t), ok && ctx.Err() == nil
}

package cache

import (
	"cmp"
	"time"

	"github.com/edgecache/edgecache/cache/internal/breaker"
	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// row describes an entry as a lookup would get it. It returns false if the entry may no longer be
// served.
func (c *core) row(u *upstream, e *entry, now time.Duration) (registry.EntryRow, bool) {
	v := c.evaluate(u, e, now)
	if !v.Servable() || u.lacksBody(e.rec) {
		return registry.EntryRow{}, false
	}
	if !c.synced() && !e.negative() {
		v = v.Unsynced()
	}
	row := registry.EntryRow{Name: e.key.Name, Registry: e.key.Registry, State: "fresh", Tier: "memory",
		AgeMS: v.Age.Milliseconds(), TTLMS: v.TTL.Milliseconds(), Index: e.index, Bytes: int(e.size), Hits: e.clientHits()}
	switch {
	case e.negative():
		row.State = "negative"
	case v.State != freshness.Fresh:
		row.State = "stale"
	}
	return row, true
}

// Registries describes the registries in config order.
func (c *Cache) Registries() []registry.RegistryStatus {
	now := c.now()
	all := c.ups.Load().all
	out := make([]registry.RegistryStatus, 0, len(all))
	for _, u := range all {
		g := u.breaker.Status()
		s := registry.RegistryStatus{Name: u.Name, Type: u.Type, Kind: u.Kind, Breaker: string(g.State),
			Services: int(max(c.mem.count(u.Name).Load(), 0)), Calls: g.Calls, Failures: g.Failures}
		u.describeWarm(&s, now)
		leftOut, shown := u.flaws.status()
		s.LeftOut, s.Flaws = leftOut, registry.JoinLines(shown)
		h := c.health(u, now)
		s.State, s.LastError = h.State, h.LastError
		if h.BehindAdapter { // the breaker has only heard the adapter
			g.LastHeard = cmp.Or(time.Duration(u.old.newest.Load()), -1)
		}
		failures, answered := u.passed.totals()
		s.Failures, g.LastHeard = s.Failures+failures, max(g.LastHeard, answered)
		if g.State != breaker.Closed {
			next := c.times.wall(g.NextProbe).UTC()
			s.NextTry = &next
		}
		if g.LastHeard >= 0 {
			ok := c.times.wall(g.LastHeard).UTC()
			s.LastOK = &ok
		}
		u.mu.Lock()
		for _, w := range u.watches {
			if w.live(now) {
				s.Watch.Live++
			}
		}
		u.mu.Unlock()
		if s.Watch.Live > 0 {
			s.Watch.Owner = c.opts.Node
		}
		out = append(out, s)
	}
	return out
}

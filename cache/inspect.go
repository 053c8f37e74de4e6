package cache

import (
	"time"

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
		r := u.health.Report(now)
		s := registry.RegistryStatus{Name: u.Name, Type: u.Type, Kind: u.Kind, Breaker: r.Breaker,
			Services: int(max(c.mem.count(u.Name).Load(), 0)), Calls: r.Calls, Failures: r.Failures}
		u.describeWarm(&s, now)
		leftOut, shown := u.leftOut()
		s.LeftOut, s.Flaws = leftOut, registry.JoinLines(shown)
		h := c.judge(u, r.Source)
		s.State, s.LastError = h.State, h.LastError
		if r.NextTurn >= 0 {
			s.NextTry = new(c.times.wall(r.NextTurn).UTC())
		}
		if h.BehindAdapter { // calls have only heard the adapter
			r.Heard = r.Confirmed
		}
		if heard := max(r.Heard, r.PassedAt); heard >= 0 {
			s.LastOK = new(c.times.wall(heard).UTC())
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

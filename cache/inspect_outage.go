package cache

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// reserveWalk bounds the entries that Reserves looks at, because a dashboard asks every two seconds.
const reserveWalk = 20_000

// A Reserve says how the lookups of a registry fare while this node does not reach it, or gets errors.
type Reserve struct {
	Records     int       // in memory, that may still be served
	First, Last time.Time // when the first and the last of them expires
	TooOld      int       // in memory, that only their age keeps from being served
	Uncounted   bool      // memory has too many entries, so the fields above say nothing

	Peer  bool   // another member fetches for this node, and has reported no failure; it may not have tried yet
	Merge string // a merge that has the registry as a part
	Next  bool   // a lookup that fails here goes on to another registry

	Status     int   // only of a mirror: the origin has failed the last request with this; 0: it has not
	Unanswered bool  // only of a mirror: the origin has not answered the last request
	Refusal    error // only of a mirror: see Options.Refusal
}

// Add counts the records of another registry too.
func (r *Reserve) Add(other Reserve) {
	r.Uncounted = r.Uncounted || other.Uncounted
	r.TooOld += other.TooOld
	if other.Records == 0 {
		return
	}
	if r.Records == 0 || other.First.Before(r.First) {
		r.First = other.First
	}
	if other.Last.After(r.Last) {
		r.Last = other.Last
	}
	r.Records += other.Records
}

// Reserves returns the reserve of each registry, by its name.
func (c *Cache) Reserves() map[string]*Reserve {
	now, us := c.now(), c.ups.Load()
	tooMany := c.mem.entries() > reserveWalk
	all := make(map[string]*Reserve, len(us.all))
	for _, u := range us.all {
		last := u.health.Report(now)
		all[u.Name] = &Reserve{Uncounted: tooMany, Peer: c.peers.ownerReaches(u, allNames), Next: us.goesOnAfter(u),
			Status: last.Status, Unanswered: last.Unanswered.Text != "", Refusal: u.mirror.refusal(u.Name)}
	}
	for _, merge := range us.all {
		for _, part := range merge.parts {
			all[part.Name].Merge = merge.Name
		}
	}
	if tooMany {
		return all
	}
	for e := range c.mem.all() {
		u := us.byName[e.key.Registry]
		if u == nil || e.rec == nil || isMarker(e.rec) {
			continue
		}
		c.updateMark(u, e)
		facts := u.factsOf(e, now)
		age, by := u.freshness.ServedUpTo(e.windows)
		switch v := u.freshness.Evaluate(facts.InOutage()); {
		case u.lacksBody(e.rec):
		case v.Servable():
			end := c.times.wall(now - v.Age + age).UTC()
			all[u.Name].Add(Reserve{Records: 1, First: end, Last: end})
		case by == "expiry", facts.Invalidated == registry.ModeHard: // no setting brings it back
		case !u.can.Exact || !mirror.IsNegative(e.rec):
			all[u.Name].TooOld++
		}
	}
	return all
}

// goesOnAfter reports whether a lookup asks another registry of the same kind when u is down.
func (us *upstreams) goesOnAfter(u *upstream) bool {
	at := slices.Index(us.order, u)
	if at < 0 || u.FailOnDown || u.Kind == registry.KindResponse {
		return false
	}
	return slices.ContainsFunc(us.order[at+1:], func(next *upstream) bool { return next.Kind == u.Kind })
}

// PolledFor returns the registries that are polled because nobody follows a feed,
// and the longest of their fallback TTLs.
func (c *Cache) PolledFor(feed string) (registries []string, ttl time.Duration) {
	us := c.ups.Load()
	for _, u := range us.all {
		for _, l := range c.watches.feeds.of(us, u) {
			if l.Feed == feed && !l.Alive && !u.merges() {
				registries, ttl = append(registries, u.Name), max(ttl, u.fallbackTTL())
			}
		}
	}
	return registries, ttl
}

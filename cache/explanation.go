package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/breaker"
	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A provenance says how the last confirmation of an entry came to this node.
type provenance struct {
	means, peer string
	arrival     ask.Arrival   // only on a leaf
	carried     time.Duration // likewise; see [ask.Answer]
}

// Entries share these. Nobody changes them.
var (
	byFetch       = provenance{means: "fetch"}
	byNotModified = provenance{means: "not-modified"}
	byWatch       = provenance{means: "watch"}
	byAdapterCopy = provenance{means: "adapter-copy"}
	byRelay       = provenance{means: "relay"}
	byFeed        = provenance{means: "feed"}
	byList        = provenance{means: "list"}
	byDisk        = provenance{means: "disk"}
)

func (r *reply) provenance() *provenance {
	switch {
	case r.copied:
		return &provenance{means: "peer", peer: r.from}
	case r.learned:
		return &byFeed
	case r.watch != nil:
		return &byWatch
	case r.evidence.Relayed:
		return &byRelay
	case r.age > 0:
		return &byAdapterCopy
	case r.unchanged:
		return &byNotModified
	}
	return &byFetch
}

// confirmedBy returns the provenance of what confirmedAt returns.
func (e *entry) confirmedBy() *provenance {
	switch {
	case e.disk || e.by == nil:
		return &byDisk
	case e.confirmedAt() > e.confirmed:
		return &byWatch
	}
	return e.by
}

// Explain says what this node holds of the name in q, for each registry that a
// lookup asks, up to the one named last. It asks no registry. It tells nothing of
// registries from which the caller may not read the name.
func (c *Cache) Explain(q *registry.Query, last string) []registry.Account {
	us, accounts := c.ups.Load(), []registry.Account{}
	order := us.order
	if q.Registry != "" {
		order = nil
		if u := us.byName[q.Registry]; u != nil {
			order = u.self[:]
		}
	}
	for _, u := range order {
		if !u.answers(q) || q.Registry == "" && !u.joins(q.Kind) {
			continue
		}
		if !u.merges() {
			accounts = append(accounts, c.account(u, q.Name))
		}
		for _, part := range u.parts {
			if part.covers("", q.Name) {
				a := c.account(part, q.Name)
				if a.Merge = u.Name; !q.Reads.Allow(part.Name, q.Name) {
					a.Registry = ""
				}
				accounts = append(accounts, a)
			}
		}
		if u.Name == last {
			break
		}
	}
	return accounts
}

func (c *Cache) account(u *upstream, name string) registry.Account {
	now := c.now()
	a := registry.Account{Registry: u.Name, State: "unknown", Because: "the node holds nothing of it", Followers: []registry.Follower{}}
	for _, l := range c.watches.leases(u, name, now) {
		f := registry.Follower{Kind: "watch", Feed: l.Feed, Node: l.Node, Self: l.Node == c.opts.Node, Live: l.Alive, Trouble: l.Trouble}
		if l.Feed != "" {
			f.Kind = "feed"
		}
		a.Followers = append(a.Followers, f)
	}
	st := stateExpired
	if e := c.mem.peek(registry.Key{Registry: u.Name, Name: name}); e != nil {
		st = c.describe(&a, u, e, now)
	}
	switch s := u.breaker.Status(); {
	case st == stateExpired && u.lacks(name, now):
		heard := time.Duration(u.list.heardAt.Load())
		a = registry.Account{Registry: u.Name, State: "absent", Confirmed: c.witness(&byList, heard, now),
			Fresh: c.bound(now+max(u.listLeft(now), 0), now, "watch"), Followers: []registry.Follower{{Kind: "watch", Node: c.opts.Node, Self: true, Live: true}}}
	case a.Error == "" && st != stateFresh && s.State != breaker.Closed:
		a.Error, a.NextTry = s.LastError, new(c.times.wall(s.NextProbe).UTC())
	}
	a.Owner = c.peers.ownerName(u, name)
	if a.State == "unknown" && a.Error != "" {
		a.State = "failed"
	}
	return a
}

// describe fills in what an entry says, and returns its state.
func (c *Cache) describe(a *registry.Account, u *upstream, e *entry, now time.Duration) state {
	st, age := c.stateOf(u, e, now)
	if e.fails > 0 && e.failure != nil {
		a.Error, a.NextTry = outbound.Redact(e.failure.Error()), new(c.times.wall(e.nextTry).UTC())
	}
	if !e.known() {
		if e.passed != nil && e.fails == 0 {
			a.State, a.Because = "not-stored", "the registry allows no cache to keep its answer"
			a.Confirmed = c.witness(e.by, e.confirmed, now)
		}
		return st
	}
	a.Confirmed, a.Invalidation = c.witness(e.confirmedBy(), now-age, now), c.fence.covering(e)
	if st == stateFresh || age > e.ttl {
		a.Fresh = c.freshBound(u, e, st, age, now)
	}
	if e.rec != nil && e.mode() < registry.ModeHard {
		a.Served = c.servedBound(u, e, age, now)
	}
	a.State, a.Because = "stale", e.whyNotFresh(age)
	switch {
	case st == stateExpired:
		a.State = "expired"
	case e.rec == nil:
		a.State, a.Because = "absent", ""
	case st == stateFresh && c.synced():
		a.State, a.Because = "fresh", ""
	case st == stateFresh:
		a.Because, a.Fresh = "the node is not synced, and may lack invalidations", nil
	}
	return st
}

// whyNotFresh returns the reason that weighs most, see condition.state.
func (e *entry) whyNotFresh(age time.Duration) string {
	switch {
	case e.mode() > registry.ModeNone:
		return "an invalidation covers it"
	case e.ended(age):
		return "the value has expired in its registry"
	case e.empties > 0:
		return "the registry gives empty answers, which are not confirmed yet"
	case e.behindSince > 0:
		return "the registry gives older answers than this one"
	case e.partial || e.failure != nil && e.failure.Err == errPartial:
		return errPartial.Error()
	case e.disowned():
		return "a cache in between calls it stale, or does not say how old it is"
	case e.disk:
		return "it comes from the disk, and the registry has not confirmed it since"
	}
	return "the registry has not confirmed it within its TTL"
}

func (c *Cache) witness(by *provenance, at, now time.Duration) *registry.Witness {
	return &registry.Witness{At: c.times.wall(at).UTC(), AgeMS: max(now-at, 0).Milliseconds(), Means: by.means, Peer: by.peer}
}

func (c *Cache) bound(until, now time.Duration, by string) *registry.Bound {
	return &registry.Bound{Until: c.times.wall(until).UTC(), LeftMS: (until - now).Milliseconds(), By: by}
}

// freshBound returns when an entry stops being fresh, and what sets that.
func (c *Cache) freshBound(u *upstream, e *entry, st state, age, now time.Duration) *registry.Bound {
	var f found
	f.serve(e, st, age)
	by := "ttl"
	switch {
	case f.ttl > e.ttl-age:
		by = "watch"
	case e.ttl == e.ends:
		by = "expiry"
	case e.provisional > 0:
		by = "provisional"
	case e.flags.Load()&unfollowed != 0:
		by = "unfollowed"
	case e.rec == nil:
		by = "negative_ttl"
	case u.Overrides.TTL == nil && e.rec.Wishes.TTL >= 0 && e.rec.Wishes.TTL != u.policy.TTL:
		by = "wish"
	}
	return c.bound(now+f.ttl, now, by)
}

// servedBound returns until when a record is served while its registry fails.
func (c *Cache) servedBound(u *upstream, e *entry, age, now time.Duration) *registry.Bound {
	most, by := e.sie, "stale_if_error"
	switch {
	case e.onError > 0:
		most, by = min(most, e.onError), "wish"
	case e.ends > 0 && e.sie < u.policy.StaleIfError:
		by = "expiry"
	}
	return c.bound(now-age+most, now, by)
}

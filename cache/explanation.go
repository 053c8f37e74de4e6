package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/model/ask"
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
	byExclusion   = provenance{means: "exclusion"}
	byDisk        = provenance{means: "disk"}
)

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
	st := freshness.Expired
	c.disk.admitLeft(u, name)
	if e := c.mem.peek(registry.Key{Registry: u.Name, Name: name}); e != nil {
		st = c.describe(&a, u, e, now)
	}
	switch r := u.health.Report(now); {
	case st == freshness.Expired && u.lacks(name, now):
		_, v := u.provenAbsence(now)
		a = registry.Account{Registry: u.Name, State: "absent", Confirmed: c.witness(&byList, now-v.Age, now),
			Fresh: c.bound(now+v.TTL, now, "watch"), Followers: []registry.Follower{}}
		if u.parentSource == nil {
			a.Followers = append(a.Followers, registry.Follower{Kind: "watch", Node: c.opts.Node, Self: true, Live: true})
		}
	case a.Error == "" && st != freshness.Fresh && r.NextTurn >= 0:
		a.Error, a.NextTry = r.Last.Text, new(c.times.wall(r.NextTurn).UTC())
	}
	a.Owner = c.peers.ownerName(u, name)
	if a.State == "unknown" && a.Error != "" {
		a.State = "failed"
	}
	return a
}

// describe fills in what an entry says, and returns its state.
func (c *Cache) describe(a *registry.Account, u *upstream, e *entry, now time.Duration) freshness.State {
	v := c.evaluate(u, e, now)
	if e.fails > 0 && e.failure != nil {
		a.Error, a.NextTry = outbound.Describe(e.failure), new(c.times.wall(e.nextTry).UTC())
	}
	if !e.known() {
		if e.passed != nil && e.fails == 0 {
			a.State, a.Because = "not-stored", "the registry allows no cache to store its answer"
			a.Confirmed = c.witness(e.by, e.confirmed, now)
		}
		return v.State
	}
	a.Confirmed, a.Invalidation = c.witness(e.confirmedBy(), now-v.Age, now), c.fence.covering(e)
	answer := v
	if e.rec != nil && !c.synced() {
		answer = v.Unsynced()
	}
	if answer.State == freshness.Fresh || v.TTL < 0 {
		a.Fresh = c.bound(now+v.TTL, now, u.freshness.FreshBy(u.presentBasis(e), v))
	}
	if e.rec != nil && e.mode() < registry.ModeHard {
		age, by := u.freshness.ServedUpTo(e.windows)
		a.Served = c.bound(now-v.Age+age, now, by)
	}
	if u.Origin != nil && e.rec != nil {
		fresh, served := u.Origin.WindowSources(e.rec)
		if a.Fresh != nil && a.Fresh.By != "unfollowed" && a.Fresh.By != "provisional" {
			a.Fresh.Source = fresh
		}
		if a.Served != nil {
			a.Served.Source = served
		}
	}
	switch a.Because = answer.Reason.String(); {
	case !answer.Servable():
		a.State = "expired"
	case e.rec == nil:
		a.State = "absent"
	case answer.State == freshness.Fresh:
		a.State = "fresh"
	default:
		a.State = "stale"
	}
	if answer.Reason == freshness.PastTTL && e.windows.Fresh < c.RoundTrip() {
		a.Because = "its TTL is shorter than this leaf's round trip to the members"
	}
	return v.State
}

func (c *Cache) witness(by *provenance, at, now time.Duration) *registry.Witness {
	return &registry.Witness{At: c.times.wall(at).UTC(), AgeMS: max(now-at, 0).Milliseconds(), Means: by.means, Peer: by.peer}
}

func (c *Cache) bound(until, now time.Duration, by string) *registry.Bound {
	return &registry.Bound{Until: c.times.wall(until).UTC(), LeftMS: (until - now).Milliseconds(), By: by}
}

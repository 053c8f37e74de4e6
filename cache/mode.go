package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/loans"
	"github.com/edgecache/edgecache/registry"
)

// A sourceMode has the steps of a miss that differ between sources. chooseMode picks one when an
// upstream is made, and lookups and flights call it without asking which it is.
//
// A found is returned by value, because a pointer that passes an interface would make each hit allocate.
type sourceMode interface {
	// lookup answers a lookup that was no hit. e is what memory holds, or nil, and v the verdict on it.
	lookup(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration) found
	// scan answers from e without counting that as a use, for a lookup that is one of many, see
	// Query.Aside. If ok is false, the lookup goes on like any other.
	scan(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration) (f found, ok bool)

	// admitLocked prepares a new flight, or returns why it must not begin.
	admitLocked(ctx context.Context, f *flight, w wanted, held *entry) error
	// fetch returns the reply for a flight, and its position.
	fetch(ctx context.Context, f *flight, h holding) (reply, registry.Position)
	// store returns what the callers of the flight get. It calls fills.storeReply, now or later.
	store(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position) outcome

	// callAdapter makes one call of a member to the source, and noteResult keeps its result for operators.
	callAdapter(ctx context.Context, f *flight, have *registry.Record) (*registry.Record, error)
	noteResult(f *flight, r *reply)
}

// chooseMode gives a new upstream its mode, and the settings that follow from that.
func (c *Cache) chooseMode(u *upstream) {
	u.mode, u.list.load, u.refreshed = c.records, c.lists.runListLoad, true
	u.hasTTLs = !u.can.Exact
	u.scope = nameScope{patterns: [][]string{u.Services}, anyName: u.can.AnyKey, aside: u.Kind.Closed()}
	if u.heir != nil {
		u.scope.patterns, u.scope.aside = u.heir.Within, u.scope.aside || u.heir.Aside
	}
	fromParent := u.heir != nil && c.IsLeaf()
	switch {
	case u.can.Exact && fromParent:
		m := c.mirrors.newMode(u)
		m.route, m.grace = parentRoute{c.leaf}, travelPatience
	case u.can.Exact:
		m := c.mirrors.newMode(u)
		m.route = memberRoute{c.fills, c.mirrors.homes}
	case fromParent:
		u.mode, u.list.load = newLeafMode(c.leaf), c.leaf.loadList
		u.slowHint = ": the parent's answer is still on its way, and this leaf will keep it, so ask again"
	}
}

// makeModes makes the parts that hold the state of the modes, and connects a leaf to the others.
func (c *Cache) makeModes() {
	c.records = &recordMode{fills: c.fills, seemsDown: (*upstream).seemsDown}
	c.mirrors = newMirrors(c.fills, c.invalidate)
	c.leaf = &leaf{fills: c.fills, lists: c.lists, lookupAmong: c.lookupAmong, asking: map[registry.Key]*flight{}}
	c.leaf.parent, _ = c.opts.Cluster.(parentCluster)
	c.asParent = &parent{fills: c.fills, lists: c.lists, sweeper: c.sweeper, mirrors: c.mirrors, leaf: c.leaf, loans: loans.New(mostPatience)}
	c.lookup = c.lookupAmong
	if c.IsLeaf() {
		c.lookup, c.fence.onChangeLocked, c.peers.alone = c.leaf.lookup, c.leaf.expectPushLocked, true
	}
}

// isMirror reports whether a registry has responses. Clients that follow names hear
// nothing of those, also if they began before a reload added the mirror.
func (c *core) isMirror(registryName string) bool {
	u := c.ups.Load().byName[registryName]
	return u != nil && u.Kind == registry.KindResponse
}

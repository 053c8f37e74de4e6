package cache

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// Lookup implements [registry.Engine].
func (c *Cache) Lookup(ctx context.Context, q *registry.Query) (a registry.Answer, err error) {
	if c.synced() {
		a, err = c.lookup(ctx, c.ups.Load(), q) // this is lookupAmong, to which a leaf adds leaf.lookup
	} else {
		a, err = c.lookupUnsynced(ctx, q)
	}
	settled := err == nil && !a.Stale || errors.Is(err, registry.ErrNotFound)
	if !q.Aside && (settled || !q.Tentative) {
		c.stats.count(&a, err)
	}
	return a, err
}

// synced reports whether this node has all invalidations that it should have.
func (c *core) synced() bool { return c.opts.Cluster == nil || c.opts.Cluster.Synced() }

// MayLackInvalidations reports whether this node is not synced. It takes no lock.
func (c *Cache) MayLackInvalidations() bool { return !c.synced() }

// firstSyncWithin is how long after its start a member may need to catch up with peers that answer.
const firstSyncWithin = 3 * time.Second

// AwaitFirstSync waits while a member that has just started catches up, and reports whether it is synced.
// Until then, its disk may have what was purged while it was away.
func (c *Cache) AwaitFirstSync(ctx context.Context) bool { return c.awaitFirstSync(ctx) }

func (c *core) awaitFirstSync(ctx context.Context) bool {
	for !c.synced() {
		if c.now() >= firstSyncWithin || retry.Sleep(ctx, settlePause) != nil {
			return false
		}
	}
	return true
}

// refuses reports whether this node answers nothing, because it is not synced.
func (c *core) refuses() bool { return c.opts.Unsynced == registry.UnsyncedRefuse && !c.synced() }

type lookupFunc func(ctx context.Context, us *upstreams, q *registry.Query) (registry.Answer, error)

// lookupAmong asks those of the registries that a query reaches.
func (c *Cache) lookupAmong(ctx context.Context, us *upstreams, q *registry.Query) (registry.Answer, error) {
	now := c.now()
	until := now + q.Timeout
	if q.Timeout <= 0 {
		until = now + maxLookup
	}
	if q.Registry == "" {
		if len(us.order) == 1 && !us.order[0].merges() && us.order[0].joins(q.Kind) {
			return c.lookupIn(ctx, us.order[0], q, now, until)
		}
		return c.resolve(ctx, us.order, q, now, until)
	}
	u := us.byName[q.Registry]
	switch {
	case u == nil || !q.Reads.ReachIn(u.Kind, u.Name):
		return registry.Answer{}, &registry.LookupError{Name: strings.Clone(q.Name), Err: us.unknown(q.Registry, q.Reads)}
	case u.merges():
		return c.resolve(ctx, u.self[:], q, now, until)
	}
	return c.lookupIn(ctx, u, q, now, until)
}

// maxLookup bounds a lookup that has no timeout of its own.
const maxLookup = time.Minute

// lookupIn answers a lookup in a single registry that is not a merge.
func (c *Cache) lookupIn(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration) (registry.Answer, error) {
	if !u.answers(q) {
		return registry.Answer{Hit: true, Kind: u.Kind}, &registry.LookupError{Name: q.Name, Err: registry.ErrNotFound}
	}
	var f found
	c.lookupServed(ctx, u, q, now, until, &f)
	a := f.answer(u)
	if f.class == classFound {
		return a, nil
	}
	a.Record = nil
	return a, f.failure(q.Name, u.Name)
}

// lookupOne finds out what one registry that is not a merge knows of the name,
// and stores that in f.
func (c *Cache) lookupOne(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration, f *found) {
	e := c.mem.get(registry.Key{Registry: u.Name, Name: q.Name})
	if e == nil {
		*f = u.mode.lookup(ctx, u, q, nil, freshness.Unknown(), now, until)
		return
	}
	if !q.Aside {
		e.watch.noteUse(now)
	}
	v := c.evaluate(u, e, now)
	if q.Aside {
		scanned, ok := u.mode.scan(ctx, u, q, e, v, now, until)
		if ok {
			*f = scanned
			return
		}
	}
	if v.State == freshness.Fresh && v.Within(q.MaxAge) {
		e.forgetVisits(u, now)
		e.countVisit()
		e.countHit(now)
		f.serve(e, v)
		f.hit = true
		if f.ttl < u.ahead(e.windows.Fresh) && e.rec != nil {
			c.refresher.refreshAhead(u, e, now)
		}
		return
	}
	c.wake(u, q, e, now)
	*f = u.mode.lookup(ctx, u, q, e, v, now, until)
}

// errOverrun says that an invalidation covers the answer to a lookup, so it may
// not be served.
var errOverrun = errors.New("invalidated while it was fetched")

// lookupUnsynced answers while this node may lack invalidations. So it calls no
// answer fresh that was fetched before the lookup.
func (c *Cache) lookupUnsynced(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	switch policy := c.opts.Unsynced; {
	case policy == registry.UnsyncedRefuse:
		return registry.Answer{Details: registry.DetailUnsynced}, &registry.LookupError{Name: strings.Clone(q.Name), Err: registry.ErrUnsynced}
	case q.OnlyCached:
	case q.Kind == registry.KindResponse:
		return c.revalidateHTTP(ctx, q)
	case policy == registry.UnsyncedRevalidate:
		now := *q
		now.MaxAge = 0
		a, err := c.lookup(ownAge(ctx, q), c.ups.Load(), &now)
		if err == nil || errors.Is(err, registry.ErrNotFound) {
			a.Details |= registry.DetailUnsynced
			return a, err
		}
		// The registry did not answer: serve the entry that is held, as stale.
	}
	a, err := c.lookup(ctx, c.ups.Load(), q)
	a.Details |= registry.DetailUnsynced
	a.Stale = a.Stale || err == nil
	a.TTL = min(a.TTL, 0)
	return a, err
}

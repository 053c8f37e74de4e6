package cache

import (
	"cmp"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A parent pushes the answers that have changed, and tells of changes for which it has none.

// Pushed stores an answer that the parent has sent unasked, if this node holds the key, keeps it
// warm, is fetching it, or has a client that follows it.
func (c *Cache) Pushed(a ask.Answer) {
	u := c.ups.Load().byName[a.Registry]
	if !u.mayHold(a.Name) || u.heir == nil || u.heir.Shape != a.Shape {
		return
	}
	a.Confirmed = min(a.Confirmed, c.now())
	r := c.leaf.replyOfParent(u, &a, nil)
	r.pushed = true
	if r.err == nil { // while pushes keep its answers fresh, the leaf may never ask again
		u.observe(c.now(), health.Parent{Name: a.Name, Confirmed: a.Confirmed})
	}
	if refers(c.mirrors.offering(a.Key), mirror.BodyOf(r.rec).ID) { // the parent has finished the body that this leaf is reading
		return
	}
	var out outcome
	usable := r.err == nil && !u.lacksBody(r.rec) // a body crosses the link only if a client wants it
	c.order.Lock()
	held := c.mem.peek(a.Key)
	awaited := c.awaitsLocked(a.Key, held)
	wanted := awaited || u.keeps(a.Name)
	if usable && wanted && !c.retiredLocked(u) {
		out = c.leaf.storeFromParentLocked(u, a.Key, held, r, a.AsOf)
		if c.disk != nil && !awaited {
			c.disk.outdateUnheldLocked(u, held, &r, nil, out)
		}
		c.refresher.scheduleLocked(u, out)
		c.entries.makeRoomLocked(u, held, out)
	}
	c.order.Unlock()
	if !out.stored {
		c.leaf.doubtName(u, a.Key)
		return
	}
	c.stats.copied.Add(1)
	lessFresh := held != nil && (a.Stale || out.entry.windows.Fresh < held.windows.Fresh)
	if held == nil || held.index == out.entry.index && lessFresh {
		c.notices.changed(a.Key, 0) // announce tells only of other content
	}
	c.watches.announce(u, a.Key, held, out)
}

// Heard acts on news from the parent.
func (c *Cache) Heard(n ask.News) {
	u := c.ups.Load().byName[n.Registry]
	switch {
	case n.Registry == "":
		c.leaf.recheck(nil)
	case u == nil || u.heir == nil || u.merges():
	case n.List:
		c.leaf.outdateList(u)
	case n.Name == "":
		c.leaf.recheck(u)
	default:
		c.leaf.doubtName(u, n.Key)
	}
}

// doubtName makes what is held of a key stale, because the parent has seen a change.
func (l *leaf) doubtName(u *upstream, key registry.Key) {
	l.order.Lock()
	l.receipts.doubtLocked(key)
	if l.flights[key] != nil { // it may have got its answer already
		l.noteChangeLocked(key, registry.Revision{})
	}
	if held := l.mem.peek(key); held.known() {
		held.raise(registry.ModeSoft)
		l.mem.changes.Add(1)
		l.refresher.advanceLocked(held, l.now()+leastPause, l.now())
	}
	u.warm.noteChanged(key.Name)
	l.order.Unlock()
	l.notices.changed(key, 0)
	if l.subs.Follows(key) {
		l.subs.Notify(key)
	}
}

// pushWithin is how long a leaf waits for the push that follows a change, before it asks.
const pushWithin = 100 * time.Millisecond

// expectPushLocked has a leaf renew an entry for which a watch has seen a change, unless a
// push does. The push may have come before the invalidation, or from no parent at all.
func (l *leaf) expectPushLocked(key registry.Key) {
	if e := l.mem.peek(key); e != nil {
		l.refresher.advanceLocked(e, l.now()+pushWithin, l.now())
	}
}

// recheck has the parent asked again for all that is held. With only, the parent has shortened
// the freshness of that registry, or reaches it again. Without, the parent is new or has reloaded,
// and may not push what this node holds. Entries stay fresh for a moment then.
func (l *leaf) recheck(only *upstream) {
	us := l.ups.Load()
	concerns := func(u *upstream) bool { return u.heir != nil && (only == nil || u == only) }
	for _, u := range us.all {
		if !concerns(u) || u.merges() {
			continue
		}
		u.movedAt.Store(int64(l.now()) + 1)
		u.observe(l.now(), health.NewParent{})
		l.order.Lock()
		l.voidReceiptsLocked(u)
		l.order.Unlock()
		l.outdateList(u)
		u.lookSoon()
	}
	l.spawn(func() {
		for e := range l.mem.all() {
			if u := us.byName[e.key.Registry]; u != nil && concerns(u) && l.ctx.Err() == nil {
				l.recheckEntry(u, e.key, only == nil)
			}
		}
		told := registry.Selector{All: true}
		if only != nil {
			told = registry.Selector{Key: registry.Key{Registry: only.Name}}
		}
		l.notices.add(registry.Notice{Selector: told})
	})
}

func (l *leaf) recheckEntry(u *upstream, key registry.Key, grace bool) {
	l.order.Lock()
	defer l.order.Unlock()
	held, now := l.mem.peek(key), l.now()
	if held == nil {
		return
	}
	n := held.clone()
	n.flags.Or(refreshBegun)
	n.ownReasons()
	n.nextTry = now + leastPause
	cutoff := u.fallbackTTL()
	if grace {
		cutoff += now - n.confirmed
	}
	n.cutoff = min(cutoff, cmp.Or(n.cutoff, forever))
	u.setWindows(n)
	l.entries.replaceLocked(held, n)
	l.refresher.scheduleLocked(u, outcome{entry: n, stored: true})
}

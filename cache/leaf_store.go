package cache

import (
	"cmp"
	"errors"
	"math/bits"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

var (
	errParentStale  = errors.New("the parent has no fresh answer")
	errParentBehind = errors.New("the parent's answer is older than what this node knows")
)

// storeFromParentLocked stores a reply of the parent that is no failure.
func (es *entries) storeFromParentLocked(u *upstream, key registry.Key, held *entry, r reply, asOf registry.Position) outcome {
	a, known := r.parent, held.known()
	pushedOver := known && held.arrival().Connection == a.Connection && held.arrival().Order > a.Order
	mode := es.gens.WorstModeSince(key, tagsOf(r.rec), asOf)
	if unkept := pushedOver || max(mode, r.mode) == registry.ModeHard || mirror.Spares(r.rec, held.record()); unkept && r.firsthand {
		n, out := es.entryOfParentLocked(u, key, held, &r, asOf)
		n.raise(registry.ModeHard)
		return out
	}
	if pushedOver && u.can.Exact { // a pushed response was made for another request, and may be of any age
		n, out := es.entryOfParentLocked(u, key, held, &r, asOf)
		n.raise(max(mode, r.mode))
		return out
	}
	if pushedOver {
		return outcome{entry: held, result: "unchanged", fwdStatus: 200}
	}
	if mode == registry.ModeNone && !es.formerShapeLocked(u) {
		asOf = es.gens.Position()
	}
	outranked := known && es.outranksParentLocked(u, held, &r)
	behind := outranked || max(mode, r.mode) == registry.ModeHard || fetchTooOld(held, asOf)
	switch {
	case behind && !r.awaited:
		return outcome{result: "failed"}
	case behind:
		r.err = &registry.UpstreamError{Registry: u.Name, Err: errParentBehind}
		return es.storeFailureLocked(u, key, held, r)
	}
	n, out := es.entryOfParentLocked(u, key, held, &r, asOf)
	n.mark.Store(uint32(max(mode, r.mode)))
	n.pace(u, held, &r)
	if r.tooOld {
		out.result, out.err = "failed", &registry.UpstreamError{Registry: u.Name, Err: errParentStale, RetryAfter: a.RetryIn}
	}
	switch {
	case n.rec != nil && u.passes(n.rec):
		r.copied = false // no peer will announce that the old record is withdrawn
		es.passLocked(u, held, n, &r)
	case n.rec != nil || n.mode() == registry.ModeNone:
		es.replaceLocked(held, n)
		out.stored = true
	}
	return out
}

// outranksParentLocked reports whether held is newer than a reply with other content. That
// happens after a restart, and after a change to a parent that has kept an older answer.
func (es *entries) outranksParentLocked(u *upstream, held *entry, r *reply) bool {
	sameLink := held.arrival().Connection == r.parent.Connection
	if sameLink || u.reshaped(held) || !es.survivesOutageLocked(u, held, r.received) {
		return false
	}
	if r.rec != nil {
		if order, ok := r.rec.Revision.Compare(held.rec.Revision); r.hash == held.rec.Hash() || ok && order > 0 {
			return false
		}
	}
	return held.confirmed > r.confirmedAt()
}

// entryOfParentLocked makes an entry with the parent's own windows, so that the leaf starts
// no TTL.
func (es *entries) entryOfParentLocked(u *upstream, key registry.Key, held *entry, r *reply, asOf registry.Position) (*entry, outcome) {
	a := r.parent
	n := &entry{staleReasons: &noReasons, key: key, asOf: asOf, confirmed: r.confirmedAt(), by: &provenance{means: "peer", peer: a.From, arrival: a.Arrival, carried: a.Carried},
		relay: &freshness.Relay{Windows: freshness.Windows(a.Windows), Parent: true, Settled: a.Settled}}
	out := outcome{entry: n, result: "changed", fwdStatus: 200, current: true}
	switch {
	case r.rec != nil:
		n.rec = es.indexedLocked(held, *r)
		if n.index = n.rec.Index; held != nil && held.index == n.index {
			out.result = "unchanged"
		}
	case held.absent():
		n.index, out.result, out.fwdStatus = held.index, "absent", 404
	default:
		n.index, out.result, out.fwdStatus = es.clock.Next(0), "absent", 404
	}
	n.size = charge(key, n.rec)
	u.setWindows(n)
	n.markedUpTo.Store(u.newestWide.Load())
	n.flags.Store(refreshBegun) // the refresher renews it, together with others
	n.noteOutlasted(r)
	n.noteUse(u, held, r)
	if a.Stale || a.Partial {
		n.ownReasons()
		n.calledStale, n.unsynced, n.partial = a.Stale, a.Unsynced, a.Partial
	}
	return n, out
}

// renewAt returns when a leaf asks for an entry again. That is later than its parent renews
// the entry, and on a grid, so that several questions share a frame.
func (u *upstream) renewAt(e *entry) time.Duration {
	end, ahead := e.confirmed+e.windows.Fresh, u.ahead(e.windows.Fresh)
	if e.rec == nil || ahead < time.Millisecond {
		return end
	}
	return onGrid(end-ahead/2, ahead*2/5)
}

// onGrid makes a time earlier by less than most, so that times which are close become equal.
func onGrid(t, most time.Duration) time.Duration {
	return t.Truncate(time.Duration(1) << (bits.Len64(uint64(max(most, 1))) - 1))
}

// Pushed stores an answer that the parent has sent unasked, if this node holds the key, keeps it
// warm, is fetching it, or has a client that follows it.
func (c *Cache) Pushed(a ask.Answer) {
	u := c.ups.Load().byName[a.Registry]
	if !u.mayHold(a.Name) || u.heir == nil || u.heir.Shape != a.Shape {
		return
	}
	a.Confirmed = min(a.Confirmed, c.now())
	r := c.replyOfParent(u, &a, nil)
	if r.err == nil { // while pushes keep its answers fresh, the leaf may never ask again
		u.breaker.Alive(c.now())
	}
	if refers(c.fills.offering(a.Key), mirror.BodyOf(r.rec).ID) { // the parent has finished the body that this leaf is reading
		return
	}
	var out outcome
	usable := r.err == nil && !c.lacksBody(r.rec) // a body crosses the link only if a client wants it
	c.order.Lock()
	held := c.mem.peek(a.Key)
	awaited := c.awaitsLocked(a.Key, held)
	wanted := awaited || u.keeps(a.Name)
	if usable && wanted && !c.retiredLocked(u) {
		out = c.entries.storeFromParentLocked(u, a.Key, held, r, a.AsOf)
		if c.disk != nil && !awaited {
			c.disk.outdateUnheldLocked(u, held, &r, nil, out)
		}
		c.refresher.scheduleLocked(u, out)
		c.entries.makeRoomLocked(u, held, out)
	}
	c.order.Unlock()
	if !out.stored {
		c.doubtName(u, a.Key)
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
		c.recheck(nil)
	case u == nil || u.heir == nil || u.merges():
	case n.List:
		c.lists.outdate(u)
	case n.Name == "":
		c.recheck(u)
	default:
		c.doubtName(u, n.Key)
	}
}

// doubtName makes what is held of a key stale, because the parent has seen a change.
func (c *Cache) doubtName(u *upstream, key registry.Key) {
	c.order.Lock()
	c.mem.dropReceiptLocked(key)
	if c.flights[key] != nil { // it may have got its answer already
		c.fills.noteChangeLocked(key, registry.Revision{})
	}
	if held := c.mem.peek(key); held.known() {
		held.raise(registry.ModeSoft)
		c.mem.changes.Add(1)
		c.refresher.advanceLocked(held, c.now()+leastPause, c.now())
	}
	u.warm.noteChanged(key.Name)
	c.order.Unlock()
	c.notices.changed(key, 0)
	if c.subs.Follows(key) {
		c.subs.Notify(key)
	}
}

// pushWithin is how long a leaf waits for the push that follows a change, before it asks.
const pushWithin = 100 * time.Millisecond

// expectPushLocked has a leaf renew an entry for which a watch has seen a change, unless a
// push does. The push may have come before the invalidation, or from no parent at all.
func (f *fence) expectPushLocked(key registry.Key) {
	if e := f.mem.peek(key); e != nil {
		f.fills.refresher.advanceLocked(e, f.now()+pushWithin, f.now())
	}
}

// recheck has the parent asked again for all that is held. With only, the parent has shortened
// the freshness of that registry, or reaches it again. Without, the parent is new or has reloaded,
// and may not push what this node holds. Entries stay fresh for a moment then.
func (c *Cache) recheck(only *upstream) {
	us := c.ups.Load()
	concerns := func(u *upstream) bool { return u.heir != nil && (only == nil || u == only) }
	for _, u := range us.all {
		if !concerns(u) || u.merges() {
			continue
		}
		u.movedAt.Store(int64(c.now()) + 1)
		u.breaker.ExcuseFailures() // no client may ask again, and a leaf does not probe
		c.order.Lock()
		c.voidReceiptsLocked(u)
		c.order.Unlock()
		c.lists.outdate(u)
		u.lookSoon()
	}
	c.spawn(func() {
		for e := range c.mem.all() {
			if u := us.byName[e.key.Registry]; u != nil && concerns(u) && c.ctx.Err() == nil {
				c.recheckEntry(u, e.key, only == nil)
			}
		}
		told := registry.Selector{All: true}
		if only != nil {
			told = registry.Selector{Key: registry.Key{Registry: only.Name}}
		}
		c.notices.add(registry.Notice{Selector: told})
	})
}

func (c *Cache) recheckEntry(u *upstream, key registry.Key, grace bool) {
	c.order.Lock()
	defer c.order.Unlock()
	held, now := c.mem.peek(key), c.now()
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
	c.entries.replaceLocked(held, n)
	c.refresher.scheduleLocked(u, outcome{entry: n, stored: true})
}

// pace decides when the parent is asked again for an entry that is not fresh, or soon will not
// be. At once it would only give the same answer. e must be unpublished.
func (e *entry) pace(u *upstream, held *entry, r *reply) {
	a := r.parent
	staleAgain := a.Stale && held != nil && held.calledStale
	staysStale := r.awaited || a.RetryIn > 0
	if a.Mode == registry.ModeNone && staleAgain {
		staysStale = true
	}
	switch stale := a.Stale || e.mode() > registry.ModeNone; {
	case u.can.Exact: // only lookups ask, and the parent has its own back-off
		u.noteRelayed(r)
	case stale && r.spare && !r.used: // the sweep has its own back-off, and the parent's may not have come to it yet
		e.ownReasons()
		e.nextTry = r.received + u.policy.Recheck.Min
	case stale && staysStale:
		e.ownReasons()
		if e.fails = 1; held != nil {
			e.fails += held.fails
		}
		e.failedAt, e.nextTry = r.received, r.received+max(min(a.RetryIn, u.policy.Recheck.Max), u.policy.Recheck.Min)
		if e.rec != nil { // an absence with a failure would be no absence
			e.failure = &registry.UpstreamError{Registry: u.Name, Err: errParentStale}
		}
		if !a.Unsynced && !r.lapsed { // that is no fault of the registry, and the lease tells of it
			u.old.relayed.Store(true)
			u.old.until.Store(int64(e.nextTry + u.policy.Recheck.Min))
		}
	case stale:
		e.ownReasons()
		e.nextTry = r.received + leastPause
	case u.renewAt(e) <= r.received+leastPause:
		e.ownReasons()
		e.nextTry = max(e.confirmed+e.windows.Fresh, r.received+u.policy.Recheck.Min)
	default:
		u.old.until.Store(0)
	}
}

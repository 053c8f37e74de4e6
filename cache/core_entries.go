package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// All parts judge an entry in the same way: whether it may be served, whether an answer replaces it, and from
// when it is.

// evaluate returns the verdict on an entry.
func (c *core) evaluate(u *upstream, e *entry, now time.Duration) freshness.Verdict {
	c.updateMark(u, e)
	if !e.known() {
		return freshness.Unknown()
	}
	var facts freshness.Facts
	u.readFacts(&facts, e, now)
	return u.freshness.Evaluate(&facts)
}

// evaluateLocked is evaluate for a caller that holds the order lock.
func (c *core) evaluateLocked(u *upstream, e *entry, now time.Duration) freshness.Verdict {
	if !e.known() {
		return freshness.Unknown()
	}
	return u.freshness.Evaluate(c.factsLocked(u, e, now))
}

// factsLocked returns the facts of a known entry, with all invalidations.
func (c *core) factsLocked(u *upstream, e *entry, now time.Duration) *freshness.Facts {
	facts := u.factsOf(e, now)
	facts.Invalidated = c.modeOfLocked(e)
	return &facts
}

// survivesOutageLocked reports whether the record of e would be served if the registry failed.
func (c *core) survivesOutageLocked(u *upstream, e *entry, now time.Duration) bool {
	return e.rec != nil && u.freshness.Evaluate(c.factsLocked(u, e, now).InOutage()).Servable()
}

// updateMark raises the mark of an entry to the wide invalidations that cover it. It
// takes the order lock only when it first sees the entry after one of these.
func (c *core) updateMark(u *upstream, e *entry) {
	if newest := u.newestWide.Load(); e.markedUpTo.Load() < newest {
		c.order.Lock()
		e.raise(c.modeOfLocked(e))
		c.order.Unlock()
		e.markedUpTo.Store(newest)
	}
}

// modeOfLocked returns the strictest mode of the invalidations that cover an
// entry, also of those that its mark does not consider yet.
func (c *core) modeOfLocked(e *entry) registry.Mode {
	return max(e.mode(), c.gens.ModeSince(e.key, tagsOf(e.rec), e.asOf))
}

// lasts reports whether an entry is fresh, and not about to be renewed. e may be nil.
func (c *core) lasts(u *upstream, e *entry, now time.Duration) bool {
	if e == nil {
		return false
	}
	v := c.evaluate(u, e, now)
	due := e.rec != nil && !e.confirmedLive(now) && v.TTL < u.ahead(e.windows.Fresh)
	return v.State == freshness.Fresh && !due
}

// servable returns the record of an entry and when the registry last confirmed it, unless it would not
// be served in an outage. mode is that of the invalidations that cover it.
func (c *core) servable(u *upstream, e *entry, mode registry.Mode) registry.Entry {
	facts := u.factsOf(e, c.now())
	facts.Invalidated = mode
	if v := u.freshness.Evaluate(&facts); e.rec != nil && mode < registry.ModeHard && v.Servable() {
		return registry.Entry{Key: e.key, Record: e.rec, Verified: time.Now().Add(-v.Age).UnixMilli()}
	}
	return registry.Entry{Key: e.key}
}

// awaitsLocked reports whether this node holds a key, fetches it, or has a client that
// follows it. held is its entry, or nil.
func (c *core) awaitsLocked(key registry.Key, held *entry) bool {
	return held != nil || c.flights[key] != nil || c.subs.Follows(key)
}

// answerGlance answers from a spare copy if the node itself only looks through what it holds, and
// reports whether it did. One such reading must not have every name watched.
func (c *core) answerGlance(u *upstream, q *registry.Query, e *entry, v freshness.Verdict, f *found) bool {
	usable := v.Servable() && v.Within(q.MaxAge) && !e.windows.Ended(v.Age)
	atRest := u.lacksTTL(e) || c.isSpare(u, e, c.now())
	if !q.OnlyCached || !usable || !atRest && !q.Inspect {
		return false
	}
	f.serve(e, v)
	f.hit, f.stale = true, v.State != freshness.Fresh
	return true
}

// row describes an entry as a lookup would get it. It returns false if the entry may no longer be
// served.
func (c *core) row(u *upstream, e *entry, now time.Duration) (registry.EntryRow, bool) {
	if rec, age := c.frozen.recordOf(u, e.key.Name, now); rec != nil {
		return registry.EntryRow{Name: e.key.Name, Registry: e.key.Registry, State: "stale", Tier: "memory", Frozen: true,
			AgeMS: age.Milliseconds(), TTLMS: -age.Milliseconds(), Index: rec.Index, Bytes: rec.Size(), Hits: e.clientHits()}, true
	}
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

// broughtByWatch waits for the first list of a watch of all names, if this node has one, and reports
// whether a name needs no fetch then. Readiness may wait for a pinned name, so that waits only for a poll.
func (c *core) broughtByWatch(ctx context.Context, u *upstream, name string) bool {
	w, waits := u.watchOf(name), u.polls() || u.spares(name)
	if w == nil || !u.can.WatchAll || !waits {
		return false
	}
	for {
		if next := c.ups.Load().byName[u.Name]; next != u { // a reload has ended w, which would seem to start for minutes
			return next != nil && c.broughtByWatch(ctx, next, name)
		}
		state, _ := u.watchOf(name).progress(c.now()) // the owner's watch lease may end w
		overdue := c.now()-time.Duration(w.began.Load()) > u.fillBudget()
		if state != watchStarts || overdue || retry.Sleep(ctx, leastPause) != nil {
			break
		}
	}
	e, now := c.mem.peek(registry.Key{Registry: u.Name, Name: name}), c.now()
	return e.record() != nil && e.confirmedLive(now) && c.evaluate(u, e, now).State == freshness.Fresh
}

// purgedSinceFailure reports whether a hard invalidation of a name has come since a failing
// registry was last asked. It may stand for a write, and so for a registry that is back. With
// nothing left to serve, the registry is then asked despite the breaker and the back-off. e may
// be nil.
func (c *core) purgedSinceFailure(u *upstream, name string, e *entry) bool {
	if !u.pauses(e) {
		return false
	}
	c.order.Lock()
	defer c.order.Unlock()
	return c.purgedSinceFailureLocked(u, name, e)
}

func (c *core) purgedSinceFailureLocked(u *upstream, name string, e *entry) bool {
	failedAt := u.health.Status(c.now()).FailedAt
	var mode registry.Mode
	if e == nil {
		mode = c.gens.ModeSince(registry.Key{Registry: u.Name, Name: name}, nil, 0)
	} else {
		mode, failedAt = c.modeOfLocked(e), max(failedAt, e.failedAt)
	}
	return mode == registry.ModeHard && u.invalidations.newest() > failedAt
}

// voidGhostsLocked sees to it that nothing which was fetched from a registry so
// far comes back fresh after an eviction.
func (c *core) voidGhostsLocked(u *upstream) { u.ghostsFrom = c.gens.Next() }

// wake notes a lookup of an entry that may not be fresh. If that was a spare copy, lookups wait for
// its confirmation from now on.
func (c *core) wake(u *upstream, q *registry.Query, e *entry, now time.Duration) {
	if q.Inspect {
		return
	}
	rested := u.sparesAll() && u.spares(e.key.Name) && !c.inUse(u, e, now)
	if rested || u.lacksTTL(e) {
		e.flags.Or(woken)
	}
	e.forgetVisits(u, now)
	if !q.Tentative { // the same client will ask again at once
		e.countVisit()
	}
	e.used.Store(int64(now))
}

// retain keeps the present and future entries of a key in memory until ctx ends.
func (c *core) retain(ctx context.Context, k registry.Key) {
	ctx, cancel := context.WithTimeout(ctx, longestRetention)
	c.countAskers(k, 1)
	context.AfterFunc(ctx, func() {
		cancel()
		c.countAskers(k, -1)
	})
}

func (c *core) countAskers(k registry.Key, change int) {
	c.order.Lock()
	defer c.order.Unlock()
	rs := &c.mem.retained
	r := rs.byKey[k]
	r.askers += change
	if rs.byKey[k] = r; r.askers == 0 {
		rs.bytes.Add(-int64(r.bytes))
		delete(rs.byKey, k)
	}
	if e := c.mem.peek(k); e != nil {
		c.mem.setLocked(e) // otter weighs it anew
	}
}

// Package precedence decides which of two answers wins, from the facts that are gathered here.

// decideLocked compares a reply that considers the invalidations up to asOf with held, which may be
// nil. have is the record that the registry was asked to confirm.
func (c *core) decideLocked(u *upstream, key registry.Key, held *entry, r *reply, have *registry.Record, asOf registry.Position) (precedence.Verdict, precedence.Reason) {
	mine, arriving := c.heldAnswerLocked(u, held), c.arrivingAnswerLocked(key, r, have, asOf)
	fromMember := r.via == precedence.Owner || r.via == precedence.Peer
	if fromMember && r.rec != nil && mine.State == precedence.Unknown { // memory may have evicted a newer spare copy
		kept, _ := u.warm.copyOf(key.Name)
		if kept.size > 0 && !kept.unsaved && c.opts.Store != nil && kept.confirmed != arriving.Confirmed {
			mine = precedence.Answer{State: precedence.Record, Via: precedence.Disk, Confirmed: kept.confirmed}
		}
	}
	return precedence.Decide(mine, arriving)
}

// heldAnswerLocked returns the facts of an entry, which may be nil.
func (c *core) heldAnswerLocked(u *upstream, e *entry) (a precedence.Answer) {
	if u == nil || e.record() == nil && !e.denied() { // a reload may have removed the registry
		return a
	}
	a.Mode, a.Confirmed = c.modeOfLocked(e), e.confirmed
	if e.known() {
		arrival := e.arrival()
		a.AsOf, a.Confirmed, a.Turn = e.asOf, e.confirmedAt(), precedence.Turn{Connection: arrival.Connection, Order: arrival.Order}
	}
	if e.rec == nil {
		a.State, a.Usable = precedence.Absent, !u.reshaped(e)
		return a
	}
	now := c.now()
	a.State, a.Content, a.Partial = precedence.Record, e.rec.Hash(), e.partial
	a.Usable = !u.reshaped(e) && c.survivesOutageLocked(u, e, now)
	// A registry that stays behind for so long was reset, and one may have been since a left-over was stored.
	staysBehind := e.behindSince > 0 && now-e.behindSince >= u.policy.Empty.Grace
	if !staysBehind && !u.reshaped(e) && !e.leftOver(now) {
		a.Revision = e.rec.Revision
	}
	return a
}

// arrivingAnswerLocked returns the facts of a reply.
func (c *core) arrivingAnswerLocked(key registry.Key, r *reply, have *registry.Record, asOf registry.Position) precedence.Answer {
	rec := r.record(have)
	a := precedence.Answer{Via: r.way(), Turn: r.turn, AsOf: asOf, Confirmed: r.confirmedAt(), Partial: r.evidence.Partial, Since: r.since,
		Firsthand: r.firsthand, Mode: max(r.mode, c.gens.WorstModeSince(key, tagsOf(rec), asOf))}
	switch {
	case r.err != nil:
	case rec == nil:
		a.State = precedence.Absent
	case r.unchanged:
		a.State, a.Revision, a.Content = precedence.Record, rec.Revision, rec.Hash()
	default:
		a.State, a.Revision, a.Content = precedence.Record, rec.Revision, r.hash
	}
	if a.Via == precedence.Origin { // the order of the requests counts, however old the origin calls its response
		a.Confirmed = r.asked
	}
	return a
}

// mayUsePeerCopy reports whether a peer's copy may stand in for an answer that the registry has not given.
func (c *core) mayUsePeerCopy(u *upstream, key registry.Key, r *reply, asOf registry.Position) bool {
	c.order.Lock()
	defer c.order.Unlock()
	_, why := c.decideLocked(u, key, c.mem.peek(key), r, nil, asOf)
	return why != precedence.Purged && why != precedence.Deleted
}

// The age of an answer counts from the start of the fetch that last confirmed it. An answer may be old when it
// comes, and then its [registry.Evidence] says when the registry confirmed it. The timeline of the registry
// tells which invalidations came after that.

// placeLocked returns the position at which the registry confirmed a reply. Its
// source was asked at the given one.
func (c *core) placeLocked(u *upstream, r *reply, asked registry.Position) registry.Position {
	t, e := &u.invalidations, &r.evidence
	stamp := e.Asked.UnixMilli()
	// A lookup through a cache in between may have brought one name alone.
	oneName := e.Relayed && r.watch == nil
	whole := u.can.Replica && !e.Asked.IsZero() && !oneName
	newer := stamp != t.copy.stamp && (t.copy.stamp == 0 || r.confirmedAt() > t.copy.confirmed)
	if whole && !e.Stale && newer {
		t.copy = ownCopy{stamp, r.confirmedAt(), t.asOf(r.confirmedAt(), c.gens.Position())}
		t.changes++
	}
	if !r.aged() {
		return asked
	}
	t.needed = t.needed || e.Relayed || !u.can.Watch
	switch {
	case e.Relayed:
		return t.asOf(max(r.confirmedAt(), u.horizon(r.received)), asked)
	case !u.can.Replica || !e.Stale:
		return t.asOf(r.confirmedAt(), asked)
	case stamp < t.copy.stamp: // the copy is from disk, and has lost its newest part
		return 0
	case stamp == t.copy.stamp:
		r.age = max(r.age, r.asked-t.copy.confirmed)
	}
	return min(t.copy.asOf, asked)
}

// place is placeLocked for a caller without the order lock.
func (c *core) place(u *upstream, r *reply, asked registry.Position) registry.Position {
	if r.evidence == (registry.Evidence{}) {
		return asked
	}
	c.order.Lock()
	defer c.order.Unlock()
	return c.placeLocked(u, r, asked)
}

// asOfLocked returns the position with which a reply about a key is stored, and
// the strictest mode of the invalidations that came between the registry's
// confirmation and the question to the source. Without any, the reply is as good
// as one from the time of the question.
func (c *core) asOfLocked(u *upstream, key registry.Key, tags []string, r *reply, asked registry.Position) (registry.Position, registry.Mode) {
	if asOf := c.placeLocked(u, r, asked); asOf < asked {
		if mode := c.gens.WorstModeSince(key, tags, asOf); mode > registry.ModeNone {
			return asOf, mode
		}
	}
	return asked, registry.ModeNone
}

// readThrough returns a context for a call that needs what the registry has
// since its newest invalidation, and since the given cache time.
func (c *core) readThrough(ctx context.Context, u *upstream, since time.Duration) context.Context {
	c.order.Lock()
	since = max(since, u.invalidations.newest())
	c.order.Unlock()
	return registry.ReadThroughSince(ctx, time.Now().Add(since-c.now()))
}

// The forecast of an outage asks since when a key has had a copy. The time of the last confirmation
// does not tell that, because a response without a TTL is confirmed at each read.

// noteSinceLocked sets since in the unpublished entry n, which was made of r and replaces held. That may be nil.
func (c *core) noteSinceLocked(u *upstream, n, held *entry, r *reply) {
	n.since = r.received - r.heldFor
	if held == nil {
		held = r.before
	}
	if held.record() == nil || isMarker(held.rec) || held.negative() != n.negative() {
		return
	}
	servedUpTo, _ := u.freshness.ServedUpTo(held.windows)
	tooOldFor, purgedFor := r.received-held.confirmedAt()-servedUpTo, time.Duration(0)
	if c.modeOfLocked(held) == registry.ModeHard {
		purgedFor = r.received - max(held.confirmedAt(), time.Duration(held.used.Load()), u.invalidations.firstAfter(held.asOf))
	}
	// An outage would more likely have begun before a short gap than within it.
	switch shortGap := traffic.RecentAfter(r.received) / 2; {
	case purgedFor > shortGap:
	case tooOldFor > shortGap:
		n.flags.Or(lapsed)
	case held.since <= n.since:
		n.since = held.since
		n.flags.Or(held.flags.Load() & lapsed)
	}
}

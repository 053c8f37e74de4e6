package cache

import (
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/registry"
)

// This file gathers the facts of entries and replies. Package precedence decides which of them wins.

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

// way returns how a reply has come.
func (r *reply) way() precedence.Via {
	switch {
	case r.via != precedence.Source:
		return r.via
	case r.watch != nil:
		return precedence.Watch
	case r.learned:
		return precedence.Feed
	case r.evidence.Relayed && r.aged():
		return precedence.Relay
	case r.latest:
		return precedence.Latest
	}
	return precedence.Source
}

// mayBorrow reports whether a peer's copy may stand in for an answer that the registry has not given.
func (c *core) mayBorrow(u *upstream, key registry.Key, r *reply, asOf registry.Position) bool {
	c.order.Lock()
	defer c.order.Unlock()
	_, why := c.decideLocked(u, key, c.mem.peek(key), r, nil, asOf)
	return why != precedence.Purged && why != precedence.Deleted
}

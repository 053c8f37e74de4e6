package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/internal/fleet/ask"
)

// A leaf keeps the names that its parent does, and gets the parent's own copies of them. So its
// sweep costs the registry nothing, and makes no name count as in use.

// prepareSpare is Prepare for a name that both nodes keep as a spare copy.
func (c *Cache) prepareSpare(ctx context.Context, u *upstream, q ask.Question, wait bool, until time.Duration) func() ask.Answer {
	cp, e := c.sweeper.copyOf(u, q.Name)
	fetches := c.fetchesForLeaf(u, &cp, q) && !u.backingOff(e, c.now())
	if !wait && (fetches || !e.known()) {
		return nil
	}
	if !e.known() {
		e = c.entries.recall(ctx, u, q.Name)
	}
	f := &found{class: classFound}
	if fetches {
		out, _, _ := c.fills.fetchNow(ctx, u, q.Name, wanted{seen: e, spare: q.Spare && u.heir != nil}, until)
		if out.entry.known() {
			e = out.entry
		}
	}
	if e == nil || !c.evaluate(u, e, c.now()).Servable() {
		return failing(q.Key, ask.Failure{Cause: ask.Busy})
	}
	f.entry = e
	c.entries.shed(u, e)
	return func() ask.Answer { return c.answerLeaf(u, q, f) }
}

// fetchesForLeaf reports whether a leaf has to get more than the copy that this node has. A leaf
// of 4cdbddcb would ask for an old one again and again.
func (c *Cache) fetchesForLeaf(u *upstream, cp *upkeep.Copy, q ask.Question) bool {
	switch {
	case q.Spare && u.heir == nil:
		return cp.State == upkeep.Changed || c.sweeper.sweepOf(u).LoadsAtOnce(cp)
	case cp.State == upkeep.Held:
		askedLately := q.Spare && c.now() < cp.Fetched+u.rest()/2
		swept := q.Spare && u.sparesAll() // the members' copy may be no younger
		return c.now() >= cp.Due-u.rest()/2 && !askedLately && !swept
	}
	return cp.State != upkeep.Settled
}

// rests reports whether an entry is stale only because it is a spare copy. A leaf sees that by its
// age, and would take the word "stale" for an outage.
func (c *core) rests(u *upstream, e *entry, v freshness.Verdict, now time.Duration) bool {
	onlyOld := v.Reason == freshness.PastTTL || v.Reason == freshness.FromDisk
	if !onlyOld || !u.spares(e.key.Name) || e.flags.Load()&woken != 0 {
		return false
	}
	return c.synced() && !u.failing(e) && !c.inUse(u, e, now)
}

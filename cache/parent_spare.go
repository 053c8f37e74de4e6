package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

// A leaf keeps the names that its parent does, and gets the parent's own copies of them. So its
// sweep costs the registry nothing, and makes no name count as in use.

// prepareSpare is Prepare for a name that both nodes keep as a spare copy.
func (p *parent) prepareSpare(ctx context.Context, u *upstream, q ask.Question, wait bool, until time.Duration) func() ask.Answer {
	cp, e := p.sweeper.copyOf(u, q.Name)
	fetches := p.fetchesForLeaf(u, &cp, q) && !u.backingOff(e, p.now())
	if !wait && (fetches || !e.known()) {
		return nil
	}
	if !e.known() {
		e = p.entries.recall(ctx, u, q.Name)
	}
	f := &found{class: classFound}
	if fetches {
		out, _, _ := p.fetchNow(ctx, u, q.Name, wanted{seen: e, spare: q.Spare && u.heir != nil}, until)
		if out.entry.known() {
			e = out.entry
		}
	}
	if e == nil || !p.evaluate(u, e, p.now()).Servable() {
		return failing(q.Key, ask.Failure{Cause: ask.Busy})
	}
	f.entry = e
	p.entries.shed(u, e)
	return func() ask.Answer { return p.answerLeaf(u, q, f) }
}

// fetchesForLeaf reports whether a leaf has to get more than the copy that this node has. A leaf
// of 4cdbddcb would ask for an old one again and again.
func (p *parent) fetchesForLeaf(u *upstream, cp *upkeep.Copy, q ask.Question) bool {
	switch {
	case q.Spare && u.heir == nil:
		return cp.State == upkeep.Changed || p.sweeper.sweepOf(u).LoadsAtOnce(cp)
	case cp.State == upkeep.Held:
		askedLately := q.Spare && p.now() < cp.Fetched+u.rest()/2
		swept := q.Spare && u.sparesAll() // the members' copy may be no younger
		return p.now() >= cp.Due-u.rest()/2 && !askedLately && !swept
	}
	return cp.State != upkeep.Settled
}

// rests reports whether an entry is stale only because it is a spare copy. A leaf sees that by its
// age, and would take the word "stale" for an outage.
func (p *parent) rests(u *upstream, e *entry, v freshness.Verdict, now time.Duration) bool {
	onlyOld := v.Reason == freshness.PastTTL || v.Reason == freshness.FromDisk
	isSpare := u.spares(e.key.Name) || u.lacksTTL(e)
	if !onlyOld || !isSpare || e.flags.Load()&woken != 0 {
		return false
	}
	return p.synced() && !u.failing(e) && !p.inUse(u, e, now)
}

// prepareRun is Prepare for a run, see leaf_survey.go. It causes no call to a registry.
func (p *parent) prepareRun(ctx context.Context, u *upstream, q ask.Question, patterns []string) func() ask.Answer {
	if u.heir != nil {
		p.leaf.confirmRun(ctx, u, q.Name, q.Through)
	}
	return func() ask.Answer {
		differs := failing(q.Key, ask.Failure{Cause: ask.Overrun})
		out := ask.Answer{Key: q.Key, Shape: q.Shape, Same: true, Confirmed: forever}
		sum, end := uint64(0), time.Duration(forever)
		for _, e := range p.heldRun(u, q.Name, q.Through) {
			if !registry.MatchAny(patterns, e.key.Name) {
				continue
			}
			if u.heir == nil { // a client of the leaf reads it
				e.countMiss(p.now())
			}
			a := p.answerLeaf(u, ask.Question{Key: e.key}, &found{class: classFound})
			stale := a.Stale || a.Confirmed+a.Fresh <= p.now()
			if a.Record == nil || stale || a.Partial {
				return differs()
			}
			sum, end = mixRecord(sum, a.Record), min(end, a.Confirmed+a.Fresh)
			out.Confirmed, out.Carried = min(out.Confirmed, a.Confirmed), max(out.Carried, a.Carried)
		}
		if sum != q.Have || end == forever {
			return differs()
		}
		out.Fresh = end - out.Confirmed
		return out
	}
}

package lease

import (
	"context"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func idOf(inv *registry.Invalidation) protocol.RecordID {
	return protocol.RecordID{EpochID: inv.EpochID(), Seq: inv.Seq}
}

// Submit sends an invalidation up that the cache has applied at a position.
func (l *Leaf) Submit(inv *registry.Invalidation, position registry.Position) {
	r := protocol.Record{ID: idOf(inv), Raw: registry.AppendInvalidation(nil, inv)}
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	l.disk.noteOwn(r.ID.EpochID)
	refusal := ""
	if l.conn != nil && mirror.Witnessed(inv) == registry.ModeNone { // so the caller learns it at once
		if err := allowed(l.conn.Rights(), inv); err != nil {
			refusal = "at the parent, " + err.Error()
		}
	}
	l.core.Submit(r, position, refusal)
}

// Publish implements cache.Cluster. What goes up has come by [Leaf.Submit]. The rest are
// changes that the leaf has learned from its parent.
func (l *Leaf) Publish(inv *registry.Invalidation, _ bool) {
	if inv.Versions != nil {
		l.p.mu.Lock()
		defer l.p.mu.Unlock()
		l.disk.noteEnded(idOf(inv))
	}
}

// Await implements cache.Cluster. Without a disk, local means as much as quorum.
func (l *Leaf) Await(ctx context.Context, inv *registry.Invalidation, level registry.Level) (registry.Confirmation, error) {
	if level == registry.LevelLocal && l.opts.Journal == nil {
		level = registry.LevelQuorum
	}
	for id := idOf(inv); ; {
		l.p.mu.Lock()
		if level != registry.LevelLocal && l.conn != nil && !l.conn.Rights().Invalidate { // the parent confirms no more to such a token
			level = registry.LevelQuorum
		}
		r, known := l.core.Want(id, level)
		over := !known || r.Refusal != "" || r.Reaches(level)
		if !over && l.waiters[id] == nil {
			l.waiters[id] = make(chan struct{})
		}
		changed := l.waiters[id]
		l.p.mu.Unlock()
		switch c := l.confirmation(r); {
		case !known:
			return c, fmt.Errorf("invalidation %s: %w", inv.ID(), registry.ErrNotFound)
		case r.Full:
			return c, fmt.Errorf("invalidation %s is in force on this leaf only, since %s: %w", inv.ID(), r.Refusal, registry.ErrUnsynced)
		case r.Refusal != "":
			return c, fmt.Errorf("invalidation %s: %w: %s", inv.ID(), registry.ErrNotPassedOn, r.Refusal)
		case over:
			return c, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return l.unfinished(r, level), context.Cause(ctx)
		case <-l.p.ctx.Done():
			return l.unfinished(r, level), context.Canceled
		}
	}
}

// Confirmation implements cache.Cluster.
func (l *Leaf) Confirmation(inv *registry.Invalidation) registry.Confirmation {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	return l.confirmation(l.core.Follow(idOf(inv)))
}

func (l *Leaf) confirmation(r core.Result) registry.Confirmation {
	if r.Reaches(registry.LevelQuorum) {
		return r.Confirmation
	}
	return registry.Confirmation{Members: 1, Confirmed: []string{l.opts.Name}, Pending: []string{registry.PendingMembers}, Refused: r.Refusal}
}

func (l *Leaf) unfinished(r core.Result, level registry.Level) registry.Confirmation {
	c := l.confirmation(r)
	if level == registry.LevelFleet {
		c = c.WithoutLeaves()
	}
	return c
}

func (h *host) Ended(id protocol.RecordID, r core.Result) {
	h.disk.noteEnded(id)
	if changed := h.waiters[id]; changed != nil {
		close(changed)
		delete(h.waiters, id)
	}
	if r.Refusal == "" {
		h.refusals.last = ""
		return
	}
	now := h.p.now()
	if h.refusals.problem(now) != refusalPrefix+r.Refusal {
		h.log.Warn("leaf: an invalidation is in force on this node only", "id", id.String(), "because", r.Refusal)
	}
	h.refusals = refusals{count: h.refusals.count + 1, last: r.Refusal, at: now}
}

type refusals struct {
	count uint64
	last  string
	at    time.Duration
}

const (
	refusalShown  = 10 * time.Minute
	refusalPrefix = "an invalidation did not reach the members: "
)

func (r refusals) problem(now time.Duration) string {
	if r.last == "" || now-r.at > refusalShown {
		return ""
	}
	return refusalPrefix + r.last
}

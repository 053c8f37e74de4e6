package lease

import (
	"math/rand/v2"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/registry"
)

// moveWithin bounds the time between the two signs of another cluster, which come in any order.
const moveWithin = time.Minute

// A move has these signs: an unknown history, and registries that have only their names in
// common with the former ones. Each alone is no reason to discard an entry.
type move struct {
	unknownAt, reshapedAt time.Duration
	reshaped              []registry.Selector
}

// Reshaped says that the parent reads other registries under these names than the leaf's
// entries came from.
func (l *Leaf) Reshaped(names []string) {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	l.move.reshaped, l.move.reshapedAt = nil, l.p.now()
	for _, name := range names {
		l.move.reshaped = append(l.move.reshaped, registry.Selector{Key: registry.Key{Registry: name}})
	}
	(*host)(l).withdrawIfMoved()
}

func (h *host) withdrawIfMoved() {
	m := &h.move
	if together := m.unknownAt != 0 && (m.unknownAt-m.reshapedAt).Abs() < moveWithin; together && len(m.reshaped) > 0 {
		h.Withdraw(m.reshaped)
		m.reshaped = nil
	}
}

func (h *host) Raise(mode registry.Mode, why core.Cause) {
	(*Leaf)(h).writeRaiseLocked(mode, h.p.cache.RaiseAll(mode))
	if isNew := h.core.Log().Scope() == 0; isNew || why == core.Lapse {
		return
	}
	if h.raises++; why == core.Gap {
		h.log.Warn("leaf: the parent cannot send all invalidations that this node has missed, so it invalidates everything", "mode", mode.String())
		return
	}
	h.log.Warn("leaf: the members do not know invalidations that this node has, as after a rebuild or a restore, so it invalidates everything; "+
		"if this recurs, see that parent.address names only one cluster", "mode", mode.String())
	h.move.unknownAt = h.p.now()
	h.withdrawIfMoved()
	if tell := h.opts.UnknownHistory; tell != nil && h.p.ctx.Err() == nil {
		h.p.wg.Go(tell)
	}
}

// Withdraw applies a record of an epoch that no node has, so that the disk takes it like any other.
func (h *host) Withdraw(selectors []registry.Selector) {
	inv := &registry.Invalidation{Origin: rand.Uint64(), Epoch: 1, Seq: 1, Mode: registry.ModeHard, Selectors: selectors, By: "lost invalidations"}
	(*Leaf)(h).writeLocked(inv.Mode, h.p.cache.Receive([]registry.Received{{Inv: inv, Raw: registry.AppendInvalidation(nil, inv)}}))
}

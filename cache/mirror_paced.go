package cache

import (
	"maps"
	"slices"
	"sync"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/registry"
)

// Any client of a mirror can cause some hard invalidations again and again. These are paced,
// and those that wait for their turn share one record of the journal.
const (
	pacedPerSecond = 1
	pacedBurst     = 100
	// maxPacedSelectors keeps a record small enough for the link to a leaf's parent.
	maxPacedSelectors = 1024
)

type pacedPurges struct {
	turns *rate.Limiter

	mu      sync.Mutex // protects the fields below
	waiting map[registry.Selector]struct{}
	done    chan struct{} // is closed once waiting is invalidated; nil: nothing waits
}

// purgePaced returns once the selectors are invalidated with hard, which takes up to a second longer in a flood.
func (ms *mirrors) purgePaced(selectors []registry.Selector) {
	if len(selectors) == 0 {
		return
	}
	p := &ms.paced
	p.mu.Lock()
	leads := p.done == nil
	if leads {
		p.waiting, p.done = map[registry.Selector]struct{}{}, make(chan struct{})
	}
	for _, s := range selectors {
		p.waiting[s] = struct{}{}
	}
	done := p.done
	p.mu.Unlock()
	if !leads {
		<-done
		return
	}
	defer close(done)
	_ = p.turns.Wait(ms.ctx) // a node that closes must still log them
	p.mu.Lock()
	all := slices.Collect(maps.Keys(p.waiting))
	p.waiting, p.done = nil, nil
	p.mu.Unlock()
	for some := range slices.Chunk(all, maxPacedSelectors) {
		ms.purge(some...)
	}
}

// purge invalidates with hard what an origin has withdrawn.
func (ms *mirrors) purge(selectors ...registry.Selector) registry.Position {
	position, err := ms.invalidate(ms.ctx, &registry.Invalidation{Mode: registry.ModeHard, Selectors: selectors, By: "a withdrawal by the origin"})
	if err != nil {
		ms.opts.Logger.Warn("a response that the origin has deleted may come back after a restart", "registry", selectors[0].Key.Registry, "err", err)
	}
	return position
}

package cache

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/registry"
)

// These bound the names in one invalidation, as the API does.
const (
	mostGrouped      = 1000
	mostGroupedBytes = mostGrouped * registry.MaxName
)

// A writeGroup has the writes that share one invalidation, and so one fsync on each
// node and one record between them. The write that begins a group invalidates for all.
type writeGroup struct {
	names  []registry.Selector // writeGroups.mu protects it while the group is open
	bytes  int                 // of names; the same holds
	logged chan struct{}       // closed once this node's journal has answered
	done   chan struct{}       // closed after the fields below are set

	confirmation registry.Confirmation
	err          error
}

// writeGroups are those of one registry. A group stays open until the one before it is
// logged, so a write that is alone waits for nobody.
type writeGroups struct {
	mu   sync.Mutex  // protects the fields below
	last *writeGroup // nil: there was no write yet
	open bool        // further writes may join last
}

// join adds keys to a group. If that begins with them, first is set, and before
// is the group to wait for, or nil.
func (gs *writeGroups) join(keys []registry.Selector) (g, before *writeGroup, first bool) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if first = !gs.open || len(gs.last.names)+len(keys) > mostGrouped || gs.last.bytes > mostGroupedBytes; first {
		before = gs.last
		gs.last, gs.open = &writeGroup{logged: make(chan struct{}), done: make(chan struct{})}, true
	}
	gs.last.names = append(gs.last.names, keys...)
	for _, s := range keys {
		gs.last.bytes += len(s.Key.Name)
	}
	return gs.last, before, first
}

func (gs *writeGroups) close(g *writeGroup) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.open = gs.open && gs.last != g
}

// keysOf returns the keys under which lookups reach a value of u: its own, and those in
// other registries on the same server.
func (us *upstreams) keysOf(u *upstream, name string) []registry.Selector {
	keys := []registry.Selector{{Key: registry.Key{Registry: u.Name, Name: name}}}
	asked := u.upstreamName(name)
	for _, o := range us.all {
		w, ok := o.Source.(registry.Writer)
		if !ok || o.Name == u.Name || !w.Holds(asked) || !w.Shares(u.Source.(registry.Writer)) {
			continue
		}
		if local, ok := o.localName(asked); ok {
			keys = append(keys, registry.Selector{Key: registry.Key{Registry: o.Name, Name: local}})
		}
	}
	return keys
}

// invalidateWritten invalidates a name, and waits for all nodes until the context of
// the group's first write ends.
func (c *Cache) invalidateWritten(ctx context.Context, u *upstream, name string) (registry.Confirmation, error) {
	g, before, first := u.writes.join(c.ups.Load().keysOf(u, name))
	if !first {
		<-g.done
		return g.confirmation, g.err
	}
	defer close(g.done)
	if before != nil {
		select {
		case <-before.logged:
		case <-ctx.Done():
		}
	}
	u.writes.close(g)
	// A registry that a reload has removed meanwhile would fail the invalidation of all.
	g.names = slices.DeleteFunc(g.names, func(s registry.Selector) bool {
		return s.Key.Registry != u.Name && c.ups.Load().byName[s.Key.Registry] == nil
	})
	inv := &registry.Invalidation{Mode: registry.ModeHard, Selectors: g.names, By: "a write", Automatic: true}
	g.err = c.Invalidate(ctx, inv)
	close(g.logged)
	// A failed disk does not fail the write: the marks are put there later, and after a restart no entry on it is fresh.
	if g.err == nil || errors.Is(g.err, registry.ErrNotDurable) {
		g.confirmation, g.err = c.AwaitWrite(ctx, inv.ID())
	}
	return g.confirmation, g.err
}

package cache

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A submitter is the cluster of a leaf, which passes invalidations on to its parent. That may
// fail, so it is asked even for [registry.LevelLocal].
type submitter interface {
	Submit(inv *registry.Invalidation, position registry.Position)
}

// Invalidate implements [registry.Sink]. It applies inv, gives it its id, and
// returns once it is logged. Later lookups on this node get no covered answer
// that is older than inv as fresh.
func (c *Cache) Invalidate(ctx context.Context, inv *registry.Invalidation) error {
	if len(inv.Selectors) == 0 || inv.Mode == registry.ModeNone {
		return errors.New("invalidation: a mode and at least one selector expected")
	}
	for _, s := range inv.Selectors {
		if s.Key.Registry != "" && c.ups.Load().byName[s.Key.Registry] == nil {
			return fmt.Errorf("invalidation: %w: %q", registry.ErrNoRegistry, s.Key.Registry)
		}
	}
	if c.opts.Respell != nil && len(inv.Versions) == 0 {
		inv.Selectors = append(slices.Clip(inv.Selectors), c.opts.Respell(inv.Selectors)...)
	}
	_, err := c.invalidate(ctx, inv)
	return err
}

// invalidate is Invalidate for a valid invalidation, and returns its position.
func (c *Cache) invalidate(ctx context.Context, inv *registry.Invalidation) (registry.Position, error) {
	began := c.now()
	if len(inv.Versions) == 0 {
		inv.Selectors = c.withoutSecrets(inv.Selectors)
	}
	inv.At = time.Now().UnixMilli()
	a, directory := c.fence.apply(inv, originSelf)
	err := c.fence.log(ctx, inv, a, directory)
	has := c.logged
	if err != nil {
		has = c.unlogged
	}
	c.confirmations.put(inv, has, began, c.now())
	if up, ok := c.opts.Cluster.(submitter); ok { // before the history lets go of the position
		up.Submit(inv, a.PositionTaken())
	}
	c.order.Lock()
	c.fence.recent.SetID(a.PositionTaken(), inv)
	if c.opts.Cluster != nil {
		c.peers.history.SetID(a.PositionTaken(), inv)
	}
	c.order.Unlock()
	if c.opts.Cluster != nil {
		c.opts.Cluster.Publish(inv, err == nil)
		if err == nil {
			c.peers.noteSample(inv, began)
		}
	}
	return a.PositionTaken(), err
}

// Apply applies inv on this node, but neither logs nor sends it. It returns
// what the journal must keep of it.
func (c *Cache) Apply(inv *registry.Invalidation) registry.Applied {
	a, _ := c.fence.apply(inv, originNone)
	return a
}

// Upsert implements [registry.Sink].
func (c *Cache) Upsert(_ context.Context, rec *registry.Record) error {
	u := c.ups.Load().byName[rec.Key.Registry]
	if u == nil || u.merges() || u.Kind == registry.KindResponse { // only the origin makes responses
		return fmt.Errorf("upsert %s: %w", rec.Key, registry.ErrNoRegistry)
	}
	if err := registry.CheckName(rec.Key.Name); err != nil {
		return fmt.Errorf("upsert: %w", err)
	}
	now := c.now()
	c.watches.storeUpsert(u, rec.Key.Name, reply{rec: rec, asked: now, received: now}, c.position())
	return nil
}

// Await waits until an invalidation that this node sent has reached a level,
// and returns which nodes have confirmed it. If ctx ends first, it returns them
// with the error of ctx.
func (c *Cache) Await(ctx context.Context, id string, level registry.Level) (registry.Confirmation, error) {
	inv := parseID(id)
	kept, ok := c.confirmations.get(inv, c.now())
	if !ok {
		return registry.Confirmation{}, fmt.Errorf("invalidation %s: %w", id, registry.ErrNotFound)
	}
	if _, leaf := c.opts.Cluster.(submitter); c.opts.Cluster == nil || level == registry.LevelLocal && !leaf {
		return kept.confirmation(id), nil
	}
	conf, err := c.opts.Cluster.Await(ctx, inv, level)
	conf.ID, conf.ElapsedMS = id, milliseconds(c.now()-kept.began)
	c.confirmations.update(inv, conf)
	return conf, err
}

// Confirmation returns which nodes have confirmed an invalidation. It returns
// false if there was none with this id in the last hour.
func (c *Cache) Confirmation(id string) (registry.Confirmation, bool) {
	inv := parseID(id)
	kept, ok := c.confirmations.get(inv, c.now())
	if !ok {
		return registry.Confirmation{}, false
	}
	if c.opts.Cluster == nil || kept.members.Members > 1 && len(kept.members.Pending) == 0 {
		return kept.confirmation(id), true
	}
	conf := c.opts.Cluster.Confirmation(inv)
	conf.ID, conf.ElapsedMS = id, kept.elapsedMS
	return conf, true
}

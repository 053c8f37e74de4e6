package cache

import (
	"context"
	"slices"

	"github.com/edgecache/edgecache/cache/internal/generation"
	"github.com/edgecache/edgecache/registry"
)

// peers tell the other nodes what this one knows, and ask them. Without a
// cluster, this node owns every name and tells nobody.
type peers struct {
	*core
	disk   *disk       // nil: no store
	duties dutyCluster // nil: no cluster, or one without announcements
	alone  bool        // no other node shares the work: there is no cluster, or this node is a leaf
	// log gives an invalidation that was applied on this node its id, and
	// returns once it is durable.
	log func(ctx context.Context, inv *registry.Invalidation, a registry.Applied, directory uint32) error
	// push sends the other nodes the records of keys that have changed.
	push func(keys []registry.Key)

	queued  chan struct{} // holds one value: changes is not empty
	sampler sampler

	// The order lock protects the fields below.
	history *generation.History
	changes []change          // the changes of which the other nodes have yet to be told
	untold  map[string]untold // by the names of registries
}

func newPeers(c *core, d *disk) *peers {
	duties, _ := c.opts.Cluster.(dutyCluster)
	return &peers{core: c, disk: d, duties: duties, queued: make(chan struct{}, 1), history: generation.NewHistory(), untold: map[string]untold{},
		alone: c.opts.Cluster == nil}
}

// owns reports whether this node owns a name, and so asks the registry for it
// and watches it. If a registry is watched as a whole, one node owns all its
// names. Every node owns what it has a whole copy of, and its own files.
func (ps *peers) owns(u *upstream, name string) bool {
	ownsAll := ps.alone || u.can.Replica || u.private()
	return ownsAll || ps.opts.Cluster.Owns(ps.ownedKey(u, name))
}

// asksOwner reports whether a fetch of a name goes to another node first. The
// breaker does not hold up such a fetch, since the owner may reach a registry
// that this node does not.
func (ps *peers) asksOwner(u *upstream, name string) bool {
	return !ps.owns(u, name) && ps.opts.Cluster.Synced()
}

func (ps *peers) ownedKey(u *upstream, name string) registry.Key {
	if u.can.WatchAll && u.Watch {
		name = allNames
	}
	return registry.Key{Registry: u.Name, Name: name}
}

// Receive applies the invalidations that peers sent, in that order. It returns
// a function that logs them, which returns once they are durable. Receive sets
// Applied in each element of list. An invalidation without selectors only takes
// a position.
func (c *Cache) Receive(list []registry.Received) (log func(ctx context.Context) error) {
	directories := make([]uint32, len(list))
	for i := range list {
		r := &list[i]
		if len(r.Inv.Selectors) == 0 {
			r.Applied = registry.Applied{Position: uint64(c.takePosition())}
			continue
		}
		r.Applied, directories[i] = c.fence.apply(r.Inv, originPeer)
	}
	return func(ctx context.Context) error {
		if slices.ContainsFunc(list, func(r registry.Received) bool { return r.Applied.KeyMode(r.Inv.Mode) == registry.ModeHard }) {
			c.awaitEndings(ctx, markPatience)
		}
		err := c.fence.journal.Records(ctx, list)
		for i := range list {
			if r := &list[i]; len(r.Inv.Selectors) > 0 {
				c.fence.noteMarked(r.Inv, r.Applied, directories[i], err)
			}
		}
		return err
	}
}

// Hint applies an invalidation that the peer will send again. Only then is it
// logged.
func (c *Cache) Hint(inv *registry.Invalidation) { c.fence.apply(inv, originHint) }

// RaiseAll invalidates everything that was fetched so far, in place of
// invalidations that are lost. It returns what the journal must keep of that.
func (c *Cache) RaiseAll(m registry.Mode) registry.Applied {
	return c.Apply(&registry.Invalidation{Mode: m, Selectors: []registry.Selector{{All: true}}, By: "lost invalidations"})
}

// Before notes which invalidations were logged before the restart.
func (c *Cache) Before(list []registry.EpochState) {
	c.order.Lock()
	defer c.order.Unlock()
	for _, e := range list {
		c.peers.history.Restore(e)
	}
}

// DropEpochs stops asking whether the senders of copies have these epochs, unless this
// node has applied a record from Start on. The caller has passed a record that stands
// for them to [Cache.Before].
func (c *Cache) DropEpochs(list []registry.EpochState) {
	c.order.Lock()
	defer c.order.Unlock()
	c.peers.history.Drop(list)
}

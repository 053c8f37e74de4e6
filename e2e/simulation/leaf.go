package simulation

import (
	"context"
	"encoding/json"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

// newParent returns what answers the leaf. It stamps each answer with the length of the member's log.
func (p *process) newParent() *copies.Parent {
	return copies.NewParent(copies.ParentOptions{
		Cache: p.Cache,
		Stamp: func(*link.Conn) uint64 { return uint64(len(p.logged())) },
		Heritage: func(r *link.Rights) []byte {
			text, err := json.Marshal(p.Bequeath(r.Reads))
			p.must(err)
			return text
		},
	})
}

// newLeaf returns the cluster as the cache of the leaf sees it.
func (p *process) newLeaf() cache.Parent {
	p.leaf = copies.NewLeaf(copies.LeafOptions{Inherit: p.inherit, Position: p.position})
	return leafCluster{p.leaf, member{p}}
}

// position returns the position of an answer that the parent has stamped.
func (p *process) position(stamp uint64) (registry.Position, bool) {
	p.net.mu.Lock()
	parent := p.net.parent
	p.net.mu.Unlock()
	if parent == nil {
		return 0, false
	}
	return p.Began(parent.logged()[:stamp].upto)
}

func (p *process) inherit(heritage []byte) error {
	p.heritage.Store(&heritage)
	list := p.inherited()
	p.registries.Store(&list)
	if p.keeper != nil {
		defer p.keeper.Refresh()
	}
	return p.Reload(list, cache.Defaults())
}

// inherited returns the registries of which the leaf has last learned. A real leaf has them on disk.
func (w *world) inherited() (list []cache.Registry) {
	var inherited []cache.Inherited
	if heritage := w.heritage.Load(); heritage != nil {
		w.must(json.Unmarshal(*heritage, &inherited))
	}
	for _, r := range inherited {
		list = append(list, r.Registry())
	}
	return list
}

type leafCluster struct {
	*copies.Leaf
	of member
}

func (l leafCluster) Publish(inv *registry.Invalidation, durable bool) { l.of.Publish(inv, durable) }

// Submit has nothing to do, since Publish reaches the parent.
func (leafCluster) Submit(*registry.Invalidation, registry.Position) {}

func (l leafCluster) Synced() bool { return l.of.Synced() }

func (l leafCluster) Await(ctx context.Context, inv *registry.Invalidation, level registry.Level) (registry.Confirmation, error) {
	return l.of.Await(ctx, inv, level)
}

func (l leafCluster) Confirmation(inv *registry.Invalidation) registry.Confirmation {
	return l.of.Confirmation(inv)
}

func (l leafCluster) Ask(ctx context.Context, q ask.Question) (ask.Answer, error) {
	a, err := l.Leaf.Ask(ctx, q)
	l.of.judge.handed(l.of.node, q.Name, versionOf(a.Record))
	return a, err
}

// A leafCache tells the judge what the parent pushes.
type leafCache struct {
	copies.LeafCache
	of *process
}

func (c leafCache) Pushed(a ask.Answer) {
	c.of.judge.handed(c.of.node, a.Name, versionOf(a.Record))
	c.LeafCache.Pushed(a)
}

// connect gives the leaf a parent.
func (w *world) connect(parent *process) {
	w.disconnect()
	w.net.change(func() { w.net.parent = parent })
	leaf := w.net.leaf.running
	o := link.PipeOptions{Parent: parent.parent, Leaf: leaf.leaf, Delay: 2 * latency,
		ParentPeer: link.Peer{Name: parent.node.name, Minor: link.Minor}, LeafPeer: link.Peer{Minor: link.Minor}}
	if w.freezes != nil {
		o.Rights.Reads = w.leafReads
		o.Parent, o.Leaf = link.Split{Freezes: parent.keeper.ForLeaves(), Copies: o.Parent}, link.Split{Freezes: leaf.keeper.ForParent(), Copies: o.Leaf}
		o.Delay = latency / 2 // On a real link, no invalidation overtakes the news of a freeze.
	}
	w.line = link.Pipe(o)
}

func (w *world) disconnect() {
	if w.line != nil {
		w.line.Close()
		w.line = nil
		w.net.change(func() { w.net.parent = nil })
	}
}

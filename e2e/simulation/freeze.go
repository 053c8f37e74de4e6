package simulation

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/node/freeze"
	former "github.com/edgecache/edgecache/node/history"
	"github.com/edgecache/edgecache/registry"
)

// newKeeper gives a process its freezes, and a member its history, as a node does.
func (p *process) newKeeper(of *cache.Options) {
	o := freeze.Options{Node: p.node.name, Store: p.store, Logger: slog.New(slog.DiscardHandler)}
	if !p.node.isLeaf() {
		o.History = former.New(former.Options{FS: p.node.disk, Dir: "/history", Keep: time.Hour, Room: 1 << 30, Notes: p.store, Logger: o.Logger})
		m := callingMember{member{p}}
		o.Members, of.Members, of.Replaced = m, m, o.History.Replaced
	}
	if p.node.isLeaf() {
		o.Lease = lease{p}
	}
	p.keeper = freeze.New(o)
	of.Invalidated = p.keeper.Invalidated
}

func (p *process) openKeeper() {
	if h := p.keeper.History; h != nil {
		h.Open(p.Cache)
	}
	p.keeper.Open(p.Cache)
}

// A lease is that of the leaf, which in this network ends as soon as the parent is not synced.
type lease struct{ of *process }

func (l lease) Lag() (time.Duration, bool) { return time.Second, l.of.Synced() }

// A callingMember can call the keepers of other members, and waits for invalidations.
type callingMember struct{ member }

func (m callingMember) Peers() (list []ownership.Peer) {
	m.net.mu.Lock()
	defer m.net.mu.Unlock()
	reached := m.net.peersLocked(m.process)
	for _, n := range m.net.members {
		if n != m.node {
			list = append(list, ownership.Peer{ID: n.id, Name: n.name, Connected: slices.Contains(reached, n.running)})
		}
	}
	return list
}

func (m callingMember) Call(ctx context.Context, id uint64, request []byte) ([]byte, error) {
	return m.call(ctx, id, func(peer *process) []byte { return peer.keeper.Answer(peer.ctx, m.node.id, request) })
}

// Await returns once all members within reach have an invalidation. The others are not synced in this network, so they count as fenced.
func (m callingMember) Await(ctx context.Context, inv *registry.Invalidation, _ registry.Level) (c registry.Confirmation, err error) {
	lacks := func(p *process) bool { return !p.logged().has(inv.Origin, inv.Epoch, inv.Seq) }
	for !m.Synced() || slices.ContainsFunc(m.net.peers(m.process), lacks) {
		if err := retry.Sleep(ctx, latency); err != nil {
			return c, err
		}
	}
	for _, p := range m.Peers() {
		if !p.Connected {
			c.Fenced = append(c.Fenced, p.Name)
		}
	}
	return c, nil
}

package gossip

import (
	"context"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// Publish implements cache.Cluster.
func (n *Node) Publish(inv *registry.Invalidation, durable bool) {
	n.issued(registry.AppendInvalidation(nil, inv), durable)
}

// issued tells the core of a record that this node issued. The record may be of
// an earlier life: the core recognises that by the epoch.
func (n *Node) issued(raw []byte, durable bool) {
	r, err := protocol.ParseRecord(raw)
	if err != nil {
		n.log.Error("gossip: a record of this node cannot be read", "err", err)
		return
	}
	n.post(protocol.Issued{Records: []protocol.Record{r}, Durable: durable})
	if !durable {
		n.onDriver(func(d *driver) { d.noteUnlogged([]protocol.RecordID{r.ID}) })
	}
}

func recordID(inv *registry.Invalidation) protocol.RecordID {
	return protocol.RecordID{EpochID: inv.EpochID(), Seq: inv.Seq}
}

// Await implements cache.Cluster.
func (n *Node) Await(ctx context.Context, inv *registry.Invalidation, level registry.Level) (registry.Confirmation, error) {
	if level == registry.LevelFleet && n.opts.Follower != nil {
		return n.awaitFleet(ctx, inv)
	}
	of := protocol.LevelQuorum
	if level == registry.LevelAll || level == registry.LevelFleet {
		of = protocol.LevelAll
	}
	c, err := n.awaitRecord(ctx, recordID(inv), of)
	if err != nil {
		return n.Confirmation(inv), err
	}
	return n.members.describe(c), nil
}

// awaitRecord waits until a record has reached a level.
func (n *Node) awaitRecord(ctx context.Context, id protocol.RecordID, level protocol.Level) (protocol.Confirmation, error) {
	w := &waiter{id: id, level: level, done: make(chan protocol.Confirmation, 1)}
	n.enqueue(driverEvent{waiter: w})
	select {
	case c := <-w.done:
		return c, nil
	case <-ctx.Done():
		n.enqueue(driverEvent{gaveUp: w})
		return protocol.Confirmation{}, context.Cause(ctx)
	case <-n.ctx.Done():
		return protocol.Confirmation{}, context.Canceled
	}
}

// Confirmation implements cache.Cluster.
func (n *Node) Confirmation(inv *registry.Invalidation) registry.Confirmation {
	out := make(chan protocol.Confirmation, 1)
	n.onDriver(func(d *driver) { out <- d.core.Confirmation(recordID(inv), false) })
	select {
	case c := <-out:
		return n.members.describe(c)
	case <-n.ctx.Done():
		return registry.Confirmation{}
	}
}

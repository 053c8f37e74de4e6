package gossip

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A Follower passes what a member knows on to leaves. All methods but AwaitLeaves are called
// by one goroutine, and must not wait for the network.
type Follower interface {
	// Begin says what the journal has when the node begins a life.
	Begin(past protocol.Past)
	// Dropped says what the journal has after a checkpoint.
	Dropped(past protocol.Past)
	// Applied brings records that the cache has applied. Some may have come before.
	Applied(records []protocol.Record)
	// Raised says that the cache has invalidated everything.
	Raised(r protocol.Raise)
	// KeepsFrom returns the first record of an epoch that the journal must keep.
	KeepsFrom(id protocol.EpochID) (seq uint64, ok bool)
	// Terms returns what this node shows the others of its lease, see [protocol.Terms].
	// inherited is that of [protocol.Core.Inherited].
	Terms(inherited time.Duration) (offer, hold time.Duration)
	// Stand is called when the standing may have changed. read is valid during the call.
	Stand(read func() protocol.Standing)
	// AwaitLeaves is called when a majority has a record. Its function waits until each leaf has
	// confirmed the record or has no lease from before it, and says what took long.
	AwaitLeaves(id protocol.RecordID) func(context.Context) (waitedFor string, err error)
}

// tellFollower tells the core the present terms, and the follower what follows from them.
func (d *driver) tellFollower() {
	if f := d.opts.Follower; f != nil {
		offer, hold := f.Terms(time.Duration(d.core.Inherited()))
		d.core.SetTerms(protocol.Terms{Offer: protocol.Time(offer), Hold: protocol.Time(hold)})
		f.Stand(func() protocol.Standing { return d.core.Standing(d.now()) })
	}
}

// truncate has the journal delete the records that neither a member nor a leaf needs.
func (d *driver) truncate(e protocol.Truncate) {
	if f := d.opts.Follower; f != nil {
		if seq, ok := f.KeepsFrom(e.EpochID); ok && seq < e.Below {
			if state, _ := d.journal.StateOf(e.EpochID); seq <= state.Start {
				return
			}
			e.Below = seq
		}
	}
	d.runAsync(func(n *Node) protocol.Event { return n.journal.truncate(e) })
}

// awaitFleet waits for a majority, and then for the other members and for the leaves.
func (n *Node) awaitFleet(ctx context.Context, inv *registry.Invalidation) (registry.Confirmation, error) {
	c, err := n.Await(ctx, inv, registry.LevelQuorum)
	if err != nil {
		return c.WithoutLeaves(), err
	}
	leaves := n.opts.Follower.AwaitLeaves(recordID(inv))
	if c, err = n.Await(ctx, inv, registry.LevelAll); err == nil {
		c.WaitedFor, err = leaves(ctx)
	}
	if err != nil {
		c = c.WithoutLeaves()
	}
	return c, err
}

// Contacts returns when the node last heard the other members. If ctx ends first, it returns the
// contacts of a node that has just begun.
func (n *Node) Contacts(ctx context.Context) protocol.Contacts {
	out := make(chan protocol.Contacts, 1)
	n.onDriver(func(d *driver) { out <- d.core.Contacts(d.now()) })
	select {
	case c := <-out:
		return c
	case <-ctx.Done():
	case <-n.ctx.Done():
	}
	return protocol.Contacts{}
}

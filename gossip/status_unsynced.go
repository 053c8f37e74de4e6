package gossip

import (
	"context"

	"github.com/edgecache/edgecache/registry"
)

// WhyUnsynced explains to an operator why this node is not synced. It returns nil
// if the node is synced, or does not tell before ctx ends.
func (n *Node) WhyUnsynced(ctx context.Context) *registry.UnsyncedStatus {
	if n.Synced() {
		return nil
	}
	out := make(chan *registry.UnsyncedStatus, 1)
	n.onDriver(func(d *driver) {
		because, remedy := d.explain()
		out <- &registry.UnsyncedStatus{Because: because, ClientsGet: d.opts.Unsynced.ClientsGet("registry"), Remedy: remedy}
	})
	select {
	case why := <-out:
		return why
	case <-ctx.Done():
	case <-n.ctx.Done():
	}
	return nil
}

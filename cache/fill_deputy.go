package cache

import (
	"context"
	"fmt"

	"github.com/edgecache/edgecache/cache/internal/breaker"
	"github.com/edgecache/edgecache/registry"
)

// askOwnerOnly fetches from a registry that this node has lost. A call of its own
// would hang, and hold up the lookups that share the flight.
func (fs *fills) askOwnerOnly(ctx context.Context, f *flight, h holding, why string) (r reply, asOf registry.Position, copied bool) {
	if r, asOf, copied = fs.peers.askOwner(ctx, f, h); copied {
		return r, asOf, true
	}
	err := fmt.Errorf("not asked, and the node that owns the name has no answer: %s", why)
	return reply{asked: fs.now(), err: &registry.UpstreamError{Registry: f.up.Name, Err: err, Harmless: true}}, f.asOf, false
}

// askDeputy asks another node after this one could not reach the registry. It
// takes some seconds until the registry counts as lost and that node owns the
// name, and clients are not to notice these. If another node owns the name already,
// it may only have been slow, and is asked again. Where each name has its own server,
// the other node may reach the one that this node does not.
func (fs *fills) askDeputy(ctx context.Context, f *flight, h holding, failed *registry.UpstreamError) (r reply, asOf registry.Position, ok bool) {
	u := f.up
	if f.forPeer || f.alone || u.can.Exact && failed.NameOnly || u.can.Local || u.Private || isLate(failed) || breaker.IsNameError(failed) && !noAnswer(failed) || ctx.Err() != nil {
		return r, 0, false
	}
	if _, ok := fs.peers.table().Registry(u.Name).Deputy(fs.peers.ownedKey(u, f.key.Name).Name); !ok || !fs.opts.Cluster.Synced() {
		return r, 0, false
	}
	f.delegated.Store(true)
	ofOwner, cancel := context.WithTimeout(ctx, u.Timeout)
	defer cancel()
	if r, asOf, ok = fs.peers.askOwner(ofOwner, f, h); ok || h.invalidated < registry.ModeHard {
		return r, asOf, ok
	}
	// What is held must not be served, so a stale copy is better than an error.
	r, asOf, ok = fs.peers.askAny(ctx, f)
	fs.order.Lock()
	defer fs.order.Unlock()
	return r, asOf, ok && fs.gens.WorstModeSince(f.key, tagsOf(r.rec), asOf) < registry.ModeHard
}

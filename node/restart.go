package node

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/node/restart"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// loadRestart puts the plugins on trial that have changed since the node last ran.
func (n *Node) loadRestart(opened sources, regs []cache.Registry) {
	o := restart.Options{Node: n.options.Name, Plugins: n.plugins, Logger: n.log, Hashes: n.keyedHashes(), Changed: n.followTrials}
	o.IsReady = func() bool { ready, _ := n.ready(); return ready }
	if n.gossip != nil {
		o.Members = n.gossip
	}
	list := n.runningPlugins(opened, regs)
	if n.disk != nil {
		o.Store = n.disk
		for i := range list {
			if at := slices.IndexFunc(regs, func(r cache.Registry) bool { return r.Name == list[i].Name }); list[i].Kind == guest.KindAdapter {
				list[i].Stored, list[i].StoredAlike = regs[at].StoredIn(n.disk)
			}
		}
	}
	n.restart = restart.Load(list, o)
}

// runningPlugins returns the adapters and filters. The caller holds n.reloading, or the node does not run yet.
func (n *Node) runningPlugins(opened sources, regs []cache.Registry) (list []restart.Plugin) {
	for _, r := range regs {
		if a, ok := opened[r.Name].Adapter.(*adapter.Adapter); ok {
			list = append(list, restart.Plugin{ID: restart.ID{Kind: guest.KindAdapter, Name: r.Name}, Digest: r.ShapeDigest(), Untried: a.Untried()})
		}
	}
	for _, p := range n.plugins.Status() {
		if i := slices.IndexFunc(n.config.Filters, func(f filter.Options) bool { return f.Name == p.Name }); i >= 0 && p.Kind == guest.KindFilter {
			list = append(list, restart.Plugin{ID: restart.ID{Kind: p.Kind, Name: p.Name}, Digest: outbound.Identity(p.SHA256, config.FilterDigest(n.config.Filters[i]))})
		}
	}
	return list
}

// followPlugins must be called after each change. The caller holds n.reloading.
func (n *Node) followPlugins() {
	n.restart.Follow(n.runningPlugins(n.sources, n.registries(n.config, n.sources)))
}

// followTrials gives the cache the registries as the trials guard them now.
func (n *Node) followTrials() {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	if err := n.useFingerprints(n.sources); err != nil {
		n.log.Warn("the end of a plugin's trial takes effect only with the next reload", "err", err)
	}
}

// forceReload reloads the configuration without a trial. It also accepts what a start has lost.
func (n *Node) forceReload(ctx context.Context) (losses []string, err error) {
	losses, err = n.reloadAll(ctx, true)
	if err == nil {
		n.restart.Accept(ctx, "")
	}
	return losses, err
}

// forcePlugin is forceReload for one plugin.
func (n *Node) forcePlugin(name string) error {
	err := n.reloadPlugin(name, true)
	if err == nil {
		n.restart.Accept(context.Background(), name)
	}
	return err
}

// slowRounds make a hash without a key cost some tens of milliseconds.
const slowRounds = 200_000

// keyedHashes returns [restart.Options.Hashes]. Members must get the same hash, so they use the cluster's
// key. A cluster that has only certificates shares no secret, and makes each guess slow instead.
func (n *Node) keyedHashes() func(string) []string {
	if n.gossip == nil {
		key := sync.OnceValue(func() []byte { return mirrorKey(n.options.DataDir, n.log) })
		return func(digest string) []string {
			h := hmac.New(sha256.New, key())
			h.Write([]byte("plugin\x00" + digest))
			return []string{hex.EncodeToString(h.Sum(nil)[:16])}
		}
	}
	var slow sync.Map
	return func(digest string) []string {
		if hashes := n.gossip.KeyedHashes(digest); len(hashes) > 0 {
			return hashes
		}
		hash, ok := slow.Load(digest)
		if !ok {
			sum, _ := pbkdf2.Key(sha256.New, digest, []byte("edgecache plugin"), slowRounds, 16) // the lengths are valid
			hash = hex.EncodeToString(sum)
			slow.Store(digest, hash)
		}
		return []string{hash.(string)}
	}
}

package node

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"sync"
	"time"

	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/node/trial"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// resampleEvery is how often newer requests replace those on which plugins are tried.
const resampleEvery = 10 * time.Second

// newTrials also puts a member on trial whose plugins have changed since it last ran. A node
// that is alone or a leaf has nobody to compare with.
func (n *Node) newTrials() {
	expr := func(ctx context.Context, text string) (registry.Expr, error) { return n.server.Expr(ctx, text) }
	n.trials = trial.New(trial.Options{Cache: n.cache, Plugins: n.plugins, Logger: n.log, Expr: expr})
	n.trials.Follow(n.registries(n.config, n.sources))
	if n.gossip == nil {
		n.plugins.Approve()
		return
	}
	o := trial.StartOptions{Members: n.gossip, Hashes: n.keyedHashes()}
	o.IsReady = func() bool { ready, _ := n.ready(); return ready }
	if n.disk != nil {
		o.Store = n.disk
	}
	n.restart = trial.NewStart(n.trials, o)
}

// openTrials must be called once the node has begun to join its cluster.
func (n *Node) openTrials() {
	n.repeat(resampleEvery, func(context.Context) { n.trials.Resample() })
	if n.restart != nil {
		n.restart.Open()
		n.onClose(n.restart.Close)
	}
}

// followPlugins must be called after each change. The caller holds n.reloading.
func (n *Node) followPlugins() {
	n.trials.Follow(n.registries(n.config, n.sources))
	if n.restart != nil {
		n.restart.Follow()
	}
}

// adaptersOf returns the options of some registries of type wasm.
func adaptersOf(cfg *config.Config, wanted func(*config.Registry) bool) (list []adapter.Options) {
	for _, r := range cfg.Registries {
		if r.Type == "wasm" && wanted(&r) {
			list = append(list, wasmOptions(&r, parts{}))
		}
	}
	return list
}

// try compares the running plugins with those of a configuration, for which a plan has the filters, and
// these adapters are opened again.
func (n *Node) try(ctx context.Context, plan *plugins.Plan, cfg *config.Config, opened []adapter.Options) ([]guest.Comparison, error) {
	filters, adapters, err := plan.Options(opened)
	if err != nil {
		return nil, err
	}
	return n.trials.Try(ctx, n.trials.Running().Next(n.registries(cfg, nil), adapters, filters)), nil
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

// keyedHashes returns [trial.StartOptions.Hashes]. Members must get the same hash, so they use the cluster's
// key. A cluster that has only certificates shares no secret, and makes each guess slow instead.
func (n *Node) keyedHashes() func(string) []string {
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

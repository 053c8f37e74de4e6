package node

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node/config"
)

const tokenFilesEvery = 2 * time.Second // the time between two looks at the tokens of registries

// followTokenFiles keeps the node's fingerprints in step with the tokens that its adapters send.
// Otherwise a member that starts after a token was renewed would share no records with the others.
// It also lets each mirror and the cache notice another login.
func (n *Node) followTokenFiles() {
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for seen := ""; retry.Sleep(ctx, tokenFilesEvery) == nil; {
			n.readLogins()
			if err := n.renewLogins(); err != nil {
				n.log.Warn("the answers of a registry's former login may be served until a reload", "err", err)
			}
			if n.gossip == nil {
				continue
			}
			var err error
			if seen, err = n.renewScopes(seen); err != nil {
				n.log.Warn("members with a renewed token may not share records with this one until a reload", "err", err)
			}
		}
	})
	n.onClose(func() { stop(); running.Wait() })
}

// readLogins tells the leaves if a mirror has another login, since they serve its responses too.
func (n *Node) readLogins() {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	changed := false
	for _, r := range n.config.Registries {
		if origin, ok := n.sources[r.Name].Adapter.(*upstream.Source); ok && origin.ReadLogin(n.mirrors.lineages.firstLogin(r.Name)) {
			n.log.Info("the mirror has another login, so each of its entries is served again once the origin has confirmed it", "registry", r.Name)
			changed = true
		}
	}
	if changed {
		n.inherited.Store(n.inheritedOf(n.config))
		n.tellLeaves()
	}
}

// renewLogins tells the cache of the registries whose adapters have read another login from a file.
func (n *Node) renewLogins() error {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	renewed, changed := maps.Clone(n.sources), false
	for _, r := range n.withDeployed(n.config).AllRegistries() {
		s := renewed[r.Name]
		if s.account == "" {
			continue
		}
		login, err := r.Login(s.account)
		if err == nil && login != s.login { // somebody may just be replacing a file that cannot be read
			s.login = login
			renewed[r.Name] = s
			changed = true
		}
	}
	if !changed {
		return nil
	}
	return n.useFingerprints(renewed)
}

// renewScopes changes the fingerprints of the registries whose tokens have changed. seen is
// the digest that its last call returned. All sources and entries stay.
func (n *Node) renewScopes(seen string) (digest string, err error) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	cfg := n.withDeployed(n.config)
	var files []string
	for _, r := range cfg.Registries {
		files = append(files, r.TokenFiles()...)
	}
	if digest = config.DigestOfFiles(files); digest == seen {
		return digest, nil
	}
	renewed, changed := maps.Clone(n.sources), false
	for _, r := range cfg.AllRegistries() {
		if s, ok := renewed[r.Name]; ok && len(r.TokenFiles()) > 0 {
			s.scope = r.Scope(s.Adapter, cfg.Cache.Policy, thisMachine)
			renewed[r.Name], changed = s, changed || s.scope != n.sources[r.Name].scope
		}
	}
	if !changed {
		return digest, nil
	}
	return digest, n.useFingerprints(renewed)
}

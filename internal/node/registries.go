package node

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

// build opens the registries of a configuration.
func (n *Node) build(cfg *Config) ([]cache.Registry, error) {
	var regs []cache.Registry
	for _, r := range cfg.AllRegistries() {
		reg, err := n.buildOne(cfg, &r)
		if err != nil {
			return nil, errors.Join(err, closeSources(regs))
		}
		regs = append(regs, reg)
	}
	inheritShapes(cfg, regs)
	return regs, nil
}

func (n *Node) buildOne(cfg *Config, r *RegistryConfig) (cache.Registry, error) {
	reg := r.registry()
	if r.unchecked {
		reg.Source = uncheckedSource{}
		return reg, nil
	}
	if open := registryTypes()[r.Type].open; open != nil {
		p := parts{log: n.log, trace: n.tracing.trace, inject: n.tracing.inject, plugins: n.plugins,
			engine: func() registry.Engine { return n.cache }}
		if n.config.Node.DataDir != "" {
			p.dir = filepath.Join(n.config.Node.DataDir, "registries", r.Name)
		}
		src, err := open(r, p)
		if err != nil {
			return reg, fmt.Errorf("registry %s: %w", r.Name, err)
		}
		reg.Source, reg.Identity, reg.Scope = src, src.Identity(), scopeOf(r, src, cfg.Cache.Policy, thisMachine)
	}
	return reg, nil
}

// setNames tells the faces and this node's leaves of the registries. On a leaf, its parent does.
func (n *Node) setNames(cfg *Config) {
	if cfg.IsLeaf() {
		return
	}
	defer n.useHeritage(cfg.heritage())
	var names []string
	for _, r := range cfg.AllRegistries() {
		names = append(names, r.Name)
	}
	n.names.Store(&names)
	n.keyStores.Store(new(cfg.keyStores()))
}

// closeSources closes the sources of registries that no cache owns yet.
func closeSources(regs []cache.Registry) error {
	var errs []error
	for _, r := range regs {
		if src, ok := r.Source.(Adapter); ok {
			errs = append(errs, src.Close())
		}
	}
	return errors.Join(errs...)
}

// registry returns the options of the cache for this entry, without the source.
func (r *RegistryConfig) registry() cache.Registry {
	reg := cache.Registry{
		Name: r.Name, Type: r.Type, Kind: r.Kind, Services: r.Services, Ask: r.Ask, Shape: r.shape(),
		Watch: r.Watch, Timeout: r.Timeout, Retries: r.Retries, Rate: r.Rate,
		FailOnDown: r.OnDown == "fail", Overrides: r.Overrides,
	}
	switch {
	case len(r.Warm) == 1 && r.Warm[0] == "all":
		reg.WarmAll = true
	case len(r.Warm) == 1 && r.Warm[0] == "watched":
		reg.WarmWatched = true
	default:
		reg.Warm = r.Warm
	}
	if o, ok := r.options.(*redis.Options); ok && r.FallbackTTL == nil {
		reg.Overrides.FallbackTTL = &o.Poll
	}
	if merge, ok := r.options.(*mergeOptions); ok {
		reg.Of = merge.Of
	}
	return reg
}

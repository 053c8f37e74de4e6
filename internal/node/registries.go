package node

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

// build opens the registries of a configuration.
func (n *Node) build(cfg *Config) ([]cache.Registry, error) {
	regs := make([]cache.Registry, 0, len(cfg.Registries))
	for i := range cfg.Registries {
		reg, err := n.buildOne(cfg, &cfg.Registries[i])
		if err != nil {
			return nil, errors.Join(err, closeSources(regs))
		}
		regs = append(regs, reg)
	}
	return regs, nil
}

func (n *Node) buildOne(cfg *Config, r *RegistryConfig) (cache.Registry, error) {
	reg := r.registry()
	if open := registryTypes()[r.Type].open; open != nil {
		p := parts{log: n.log, trace: n.tracing.trace, inject: n.tracing.inject, plugins: n.plugins, policy: cfg.Cache.Policy,
			engine: func() registry.Engine { return n.cache }}
		if n.config.Node.DataDir != "" {
			p.dir = filepath.Join(n.config.Node.DataDir, "registries", r.Name)
		}
		src, err := open(r, p)
		if err != nil {
			return reg, fmt.Errorf("registry %s: %w", r.Name, err)
		}
		reg.Source, reg.Identity = src, src.Identity()
	}
	return reg, nil
}

func (n *Node) setNames(cfg *Config) {
	names := make([]string, len(cfg.Registries))
	for i := range cfg.Registries {
		names[i] = cfg.Registries[i].Name
	}
	n.names.Store(&names)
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
		Name: r.Name, Type: r.Type, Kind: r.Kind, Services: r.Services, Ask: r.Ask,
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
	if merge, ok := r.options.(*mergeOptions); ok {
		reg.Of = merge.Of
	}
	return reg
}

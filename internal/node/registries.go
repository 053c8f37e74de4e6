package node

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/file"
	"github.com/edgecache/edgecache/registry/redis"
)

// A source is an open adapter, with what the cache must know of it.
type source struct {
	Adapter
	identity, scope string // see [cache.Registry]
	settings        string // a digest of all that it was opened with
}

// sources has the source of each registry by its name. A merge has none. On a leaf, they
// are the origins of its mirrors.
type sources map[string]source

// openSources opens the sources of a configuration. It keeps the running ones that would not
// differ, so a reload costs them no connection, watch or feed.
func (n *Node) openSources(cfg *Config) (sources, error) {
	opened := sources{}
	for _, r := range cfg.AllRegistries() {
		if r.Type == "merge" {
			continue
		}
		s, err := n.openSource(cfg, &r)
		if err != nil {
			return nil, errors.Join(err, opened.close(nil))
		}
		opened[r.Name] = s
	}
	for i := range cfg.Mirrors {
		if m := &cfg.Mirrors[i]; m.Address != "" {
			s, err := n.openOrigin(m)
			if err != nil {
				return nil, errors.Join(err, opened.close(nil))
			}
			opened[m.Name] = s
		}
	}
	orderWrites(cfg, opened)
	for name, s := range opened {
		opened[name] = s.orRunning(n.sources[name])
	}
	return opened, nil
}

func (n *Node) openSource(cfg *Config, r *RegistryConfig) (source, error) {
	if r.unchecked {
		return source{Adapter: uncheckedSource{}}, nil
	}
	p := parts{log: n.log, trace: n.tracing.trace, inject: n.tracing.inject, plugins: n.plugins,
		engine: func() registry.Engine { return n.cache }}
	if n.options.DataDir != "" {
		p.dir = filepath.Join(n.options.DataDir, "registries", r.Name)
	}
	// Only the cache reads the keys of freshness. The digest comes before the source, so that the
	// next reload notices a file that changes in between.
	settings := settingsOf(r.fields(), freshnessKeys()...)
	a, err := registryTypes()[r.Type].open(r, p)
	if err != nil {
		return source{}, fmt.Errorf("registry %s: %w", r.Name, err)
	}
	s := source{Adapter: a, identity: a.Identity(), scope: scopeOf(r, a, cfg.Cache.Policy, thisMachine)}
	var files []string
	if a, ok := a.(fileReader); ok {
		files = a.Files()
	}
	// The scope has the secrets that the options refer to. The policy in it is nothing to a source.
	s.settings = outbound.Identity(settings, s.identity, scopeOf(r, a, cache.Policy{}, thisMachine), digestOfFiles(files))
	return s, nil
}

// A fileReader is an adapter whose settings are also in files that none of its keys names.
type fileReader interface{ Files() []string }

// orRunning returns s, which has just been opened. If the running adapter can stay, the
// result has that one, and the new one is closed.
func (s source) orRunning(running source) source {
	same := s.settings == running.settings && running.Adapter != nil
	if _, ok := s.Adapter.(*adapter.Adapter); ok {
		// The plugin host compares settings and files itself, and opens a running adapter once more.
		same = s.Adapter == running.Adapter
	}
	if !same {
		return s
	}
	_ = s.Close() // It was never used.
	s.Adapter = running.Adapter
	if files, ok := s.Adapter.(*file.Source); ok {
		files.Reread()
	}
	return s
}

// close closes the adapters, except for those that are running.
func (ss sources) close(running sources) error {
	var errs []error
	for name, s := range ss {
		if s.Adapter != running[name].Adapter {
			errs = append(errs, s.Close())
		}
	}
	return errors.Join(errs...)
}

// registries returns the registries of a configuration for the cache, in their order.
func (n *Node) registries(cfg *Config, opened sources) (regs []cache.Registry) {
	for _, r := range cfg.AllRegistries() {
		reg := r.registry()
		if s, ok := opened[r.Name]; ok {
			reg.Source, reg.Identity, reg.Scope = s.Adapter, s.identity, s.scope
			reg.KeepSource = s.Adapter == n.sources[r.Name].Adapter
		}
		regs = append(regs, reg)
	}
	inheritShapes(cfg, regs)
	for i := range regs {
		regs[i].ShareAsFormer = n.formerShapes && regs[i].FormerShape != regs[i].Shape
	}
	return regs
}

// useSources gives the cache of a node without a parent the registries of a configuration.
// If it fails, the caller still owns the new sources. The caller holds n.reloading.
func (n *Node) useSources(cfg *Config, opened sources) error {
	if err := n.useRegistries(n.registries(cfg, opened), cfg.Cache, cfg.heritage()); err != nil {
		return err
	}
	n.sources = opened
	return nil
}

// useRegistries is the only place that changes the registries of a running cache. A parent
// refuses the questions of a leaf that has not been told of such a change.
func (n *Node) useRegistries(regs []cache.Registry, o cache.Options, h *heritage) error {
	if err := n.cache.Reload(regs, o); err != nil {
		return err
	}
	n.announceRegistries(h)
	return nil
}

// announceRegistries tells the faces, and then this node's leaves, of the registries that the
// cache has. h is nil on a leaf that has not had a parent.
func (n *Node) announceRegistries(h *heritage) {
	var names []string
	for _, r := range n.cache.Registries() {
		names = append(names, r.Name)
	}
	n.names.Store(&names)
	if n.heir != nil {
		n.serveHeritage(h)
	}
	n.heritage.Store(h)
	n.tellLeaves()
}

// registry returns the options of the cache for this entry, without the source.
func (r *RegistryConfig) registry() cache.Registry {
	reg := cache.Registry{
		Name: r.Name, Type: r.Type, Kind: r.Kind, Services: r.Services, Ask: r.Ask, Shape: r.shape(), FormerShape: r.formerShape(),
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

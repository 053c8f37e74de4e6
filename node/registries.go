package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/file"
)

// A source is an open adapter, with what the cache must know of it.
type source struct {
	Adapter
	identity, scope string // see [cache.Registry]
	account         string // a digest of the user's name and the other parts of the login that only a reload changes
	login           string // see [cache.Registry]
	settings        string // a digest of all that it was opened with
}

// sources has the source of each registry by its name. A merge has none. On a leaf, they
// are the origins of its mirrors.
type sources map[string]source

// runningSources has Node.sources for those who must not wait for a reload.
type runningSources struct{ atomic.Pointer[sources] }

func (r *runningSources) inOrder() iter.Seq2[string, source] {
	return func(yield func(string, source) bool) {
		all := *cmp.Or(r.Load(), &sources{})
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if !yield(name, all[name]) {
				return
			}
		}
	}
}

func (n *Node) setSources(opened sources) {
	n.sources = opened
	n.running.Store(&opened)
}

// openSources opens the sources of a configuration. It keeps the running ones that would not
// differ, so a reload costs them no connection, watch or feed.
func (n *Node) openSources(cfg *config.Config) (sources, error) {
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
		if m := &cfg.Mirrors[i]; m.Options().Address != "" {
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

func (n *Node) openSource(cfg *config.Config, r *config.Registry) (source, error) {
	if r.Unchecked {
		return source{Adapter: uncheckedSource{}}, nil
	}
	p := parts{log: n.log, trace: n.tracing.trace, inject: n.tracing.inject, plugins: n.plugins, neighbors: n.neighbors,
		engine:     func() registry.Engine { return n.cache },
		pingFailed: n.tellCache((*cache.Cache).PingFailed, r.Name), connected: n.tellCache((*cache.Cache).Connected, r.Name)}
	if n.options.DataDir != "" {
		p.dir = filepath.Join(n.options.DataDir, "registries", r.Name)
	}
	if o := r.Mirror(); o != nil {
		p.earlier, p.directory = n.mirrors.lineages.earlier(o), n.directory()
	}
	settings := r.SettingsDigest() // It comes first, so that the next reload notices a file that changes meanwhile.
	a, err := openAdapter(r, p)
	if err != nil {
		return source{}, fmt.Errorf("registry %s: %w", r.Name, err)
	}
	if origin, ok := a.(*upstream.Source); ok {
		origin.ReadLogin(n.mirrors.lineages.firstLogin(r.Name))
	}
	s := source{Adapter: a, identity: a.Identity(), scope: r.Scope(a, cfg.Cache.Policy, thisMachine)}
	var files []string
	if a, ok := a.(fileReader); ok {
		files = a.Files()
	}
	s.account = outbound.Identity(s.identity, r.Shape(), config.DigestOfFiles(files))
	s.login, _ = r.Login(s.account) // the adapter reports a file that it cannot read
	// The scope has the secrets that the options refer to. The policy in it is nothing to a source.
	s.settings = outbound.Identity(settings, s.identity, r.Scope(a, cache.Policy{}, thisMachine), config.DigestOfFiles(files))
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

// shared returns what a proxy shares with a registry.
func (n *Node) shared(opened sources, name string) outbound.Shared {
	s := outbound.Shared{Pacing: func(ctx context.Context, client netip.Addr) context.Context { return n.cache.Pacing(ctx, name, client) }}
	s.Ended = func(path string, status int, err error) { n.cache.Passed(name, path, status, err) }
	s.PingFailed, s.Connected = n.tellCache((*cache.Cache).PingFailed, name), n.tellCache((*cache.Cache).Connected, name)
	s.Servers = opened[name].servers()
	return s
}

// tellCache returns a function that reports an event of a registry's connection to the cache.
func (n *Node) tellCache(report func(*cache.Cache, string), name string) func() {
	return func() {
		if n.cache != nil { // doctor opens adapters without one
			report(n.cache, name)
		}
	}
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
func (n *Node) registries(cfg *config.Config, opened sources) (regs []cache.Registry) {
	for _, r := range cfg.AllRegistries() {
		reg := r.CacheOptions()
		if s, ok := opened[r.Name]; ok {
			reg.Source, reg.Identity, reg.Scope = s.Adapter, s.identity, s.scope
			reg.Login = s.login
			reg.KeepSource = s.Adapter == n.sources[r.Name].Adapter
			if origin, ok := s.Adapter.(*upstream.Source); ok {
				reg.Origin = origin
			}
		}
		regs = append(regs, reg)
	}
	config.InheritShapes(cfg, regs)
	return regs
}

// useSources gives the cache of a node without a parent the registries of a configuration.
// If it fails, the caller still owns the new sources. The caller holds n.reloading.
func (n *Node) useSources(cfg *config.Config, opened sources) error {
	if err := n.useRegistries(n.registries(cfg, opened), cfg.Cache, n.inheritedOf(cfg)); err != nil {
		return err
	}
	n.setSources(opened)
	return nil
}

// useRegistries is the only place that changes the registries of a running cache. A parent
// refuses the questions of a leaf that has not been told of such a change.
func (n *Node) useRegistries(regs []cache.Registry, o cache.Options, h *inheritedConfig) error {
	if err := n.cache.Reload(regs, o); err != nil {
		return err
	}
	n.announceRegistries(h)
	return nil
}

// announceRegistries tells the faces, and then this node's leaves, of the registries that the
// cache has. h is nil on a leaf that has not had a parent.
func (n *Node) announceRegistries(h *inheritedConfig) {
	var names []string
	for _, r := range n.cache.Registries() {
		names = append(names, r.Name)
	}
	n.traffic.Add(names...)
	n.forecasts.outdated.Store(true)
	n.names.Store(&names)
	if n.importer != nil {
		n.serveInherited(h)
	}
	n.inherited.Store(h)
	n.tellLeaves()
}

// thisMachine returns a text that is equal for processes that share a Linux
// namespace: net for the loopback, mnt for Unix sockets. On other systems it
// returns the host's name.
func thisMachine(namespace string) string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	id, linkErr := os.Readlink("/proc/self/ns/" + namespace)
	if err != nil || linkErr != nil {
		name, _ := os.Hostname()
		return name
	}
	return string(boot) + id
}

// useFingerprints gives the cache, the feeds and the other members the fingerprints that
// follow from the running sources. The caller holds n.reloading.
func (n *Node) useFingerprints(running sources) error {
	feeds, err := n.openFeeds(n.config, n.registries(n.config, running))
	if err != nil {
		return err
	}
	if err := n.useSources(n.config, running); err != nil {
		return err
	}
	n.startFeeds(feeds)
	n.announcePlugins()
	return nil
}

package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/edgecache/edgecache/internal/nacos/nacosface"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
)

// liveKeys are the keys that a reload can change, together with all keys below
// them.
var liveKeys = []string{
	"registries", "mirrors", "feeds", "filters", "cache", "log", "cli", "admin.tokens", "admin.hosts", "oidc.roles", "oidc.name_claim", "oidc.end_at_expiry",
	"parent.address", "parent.token_file", "parent.ca", "parent.server_name", "parent.insecure",
	"leaves.tokens", "leaves.max", "leaves.per_token", "leaves.insecure",
	"http.tokens", "http.cors", "http.zones", "http.limits", "http.max_age", "gossip.lease",
}

// reload reads the configuration again, and applies it as a whole. If it
// returns an error, nothing has changed.
func (n *Node) reload(ctx context.Context) error { return n.reloadAll(ctx, false) }

// reloadAll is reload. With force, new versions of plugins take over without a trial.
func (n *Node) reloadAll(ctx context.Context, force bool) error {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	n.tellSystemd(reloadingState())
	defer n.tellSystemd(daemon.SdNotifyReady)
	defer n.tellPlugins("reload", n.plugins.Status())
	defer n.announcePlugins()
	if err := n.swap(ctx, force); err != nil {
		n.reloads.refused.Add(1)
		return err
	}
	n.reloads.done.Add(1)
	return nil
}

// swap prepares all parts of the new configuration before it applies any.
func (n *Node) swap(ctx context.Context, force bool) error {
	cfg, warnings, err := n.source.Load()
	if err != nil {
		return err
	}
	if err := refuseChanges(n.config, cfg); err != nil {
		return err
	}
	filters, err := n.preparePlugins(ctx, n.withDeployed(cfg), force)
	if err != nil {
		return err
	}
	opened, err := n.openSources(n.withDeployed(cfg))
	if err != nil {
		filters.Abandon()
		return err
	}
	regs := n.registries(cfg, opened)
	topics, err := n.openFeeds(cfg, regs)
	if err != nil {
		filters.Abandon()
		return errors.Join(err, opened.close(n.sources))
	}
	var places *nacosface.Places
	through, err := newUpstream(cfg)
	if err == nil {
		places, err = cfg.nacosPlaces()
	}
	if err == nil {
		err = n.serveMirrors(mirrorSetups(cfg, opened), func() error { return n.takeOver(ctx, cfg, opened) })
	}
	if err != nil {
		filters.Abandon()
		return errors.Join(err, opened.close(n.sources))
	}
	n.useUpstream(through)
	if n.nacos != nil && n.heir == nil {
		n.nacos.Move(places)
	}
	n.datacenters.follow(cfg)
	n.startFeeds(topics)
	filters.Commit()
	n.server.FiltersChanged()
	n.handler.apply(cfg.Log)
	n.reloadFleet(cfg)
	if n.lease != nil {
		n.lease.SetLease(leaseOf(cfg))
	}
	n.followReload(n.config, cfg)
	n.config = cfg
	n.tellBudget(cfg)
	for _, w := range warnings {
		n.log.Warn(w)
	}
	return nil
}

// preparePlugins builds the filters of a configuration, and tries the new versions of
// all plugins. That must come before the registries are opened, because an adapter that
// opens replaces the copy of its module on the disk.
func (n *Node) preparePlugins(ctx context.Context, cfg *Config, force bool) (*plugins.Plan, error) {
	plan, err := n.plugins.Prepare(cfg.Filters)
	if err != nil || force {
		return plan, err
	}
	var adapters []adapter.Options
	for _, r := range cfg.AllRegistries() {
		if r.Type == "wasm" {
			adapters = append(adapters, wasmOptions(&r, parts{}))
		}
	}
	if err := plan.Try(ctx, adapters, n.cache); err != nil {
		plan.Abandon()
		return nil, err
	}
	return plan, nil
}

// takeOver applies a configuration to the server and the cache, or to neither.
func (n *Node) takeOver(ctx context.Context, cfg *Config, opened sources) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := n.server.SetLive(cfg.HTTP, cfg.Admin); err != nil {
		return err
	}
	if err := n.reloadCache(cfg, opened); err != nil {
		return errors.Join(err, n.server.SetLive(n.config.HTTP, n.config.Admin))
	}
	return nil
}

// reloadPlugin makes a plugin run the module that is now at its path. If that
// is an adapter, its records may be different now, and it may support other
// things. So its registry is replaced, and its entries are fetched again.
func (n *Node) reloadPlugin(name string, force bool) (err error) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	defer n.tellPlugins("reload", n.plugins.Status())
	defer n.announcePlugins()
	if force {
		err = n.plugins.Reload(name)
	} else {
		err = n.plugins.ReloadAfterTrial(context.Background(), name, n.cache)
	}
	if err != nil {
		return err
	}
	if slices.ContainsFunc(n.config.Filters, func(f filter.Options) bool { return f.Name == name }) {
		n.server.FiltersChanged()
		return nil // a filter with this name wins over an adapter
	}
	i := slices.IndexFunc(n.config.Registries, func(r RegistryConfig) bool { return r.Name == name && r.Type == "wasm" })
	if i < 0 {
		return nil
	}
	cfg := n.withDeployed(n.config)
	return n.switchAdapter(cfg, &cfg.Registries[i])
}

// switchAdapter gives a registry the adapter that its entry stands for. All others keep theirs.
func (n *Node) switchAdapter(cfg *Config, r *RegistryConfig) error {
	s, err := n.openSource(cfg, r)
	if err != nil {
		return err
	}
	opened := maps.Clone(n.sources)
	opened[r.Name] = s.orRunning(n.sources[r.Name])
	if err := n.useSources(cfg, opened); err != nil {
		return errors.Join(err, opened.close(n.sources))
	}
	n.plugins.Prune()
	return nil
}

// refuseChanges returns an error that names each changed key that only a
// restart can change.
func refuseChanges(old, next *Config) error {
	was := map[string]any{}
	for _, l := range old.leaves() {
		if !isLive(l.path) {
			was[l.path] = plain(l.value)
		}
	}
	var errs []error
	if old.IsLeaf() != next.IsLeaf() {
		errs = append(errs, errors.New("parent: the section was added or removed; this needs a restart"))
	}
	for _, l := range next.leaves() {
		if isLive(l.path) {
			continue
		}
		if is := plain(l.value); !reflect.DeepEqual(was[l.path], is) {
			errs = append(errs, fmt.Errorf("%s: changed from %v to %v; this needs a restart", l.path, was[l.path], is))
		}
	}
	return errors.Join(errs...)
}

func isLive(path string) bool {
	return slices.ContainsFunc(liveKeys, func(live string) bool {
		return path == live || strings.HasPrefix(path, live+".")
	})
}

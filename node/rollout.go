package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/fleet/deployed"
	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/node/trial"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/rollout"
	"github.com/edgecache/edgecache/registry"
)

// A managedPlugin follows rollouts.
type managedPlugin struct {
	kind   string
	module string               // the path of the deployed module that runs; "": that of the file runs
	covers registry.NamedFilter // of a filter: only its name, registries and services
	may    []guest.May          // of a filter: what the configuration grants, so that no version can do more
}

// setManaged notes which plugins a configuration manages, and which deployed modules they
// run. The caller holds n.reloading, or the node does not run yet.
func (n *Node) setManaged(cfg *config.Config, modules map[string]string) {
	all := map[string]managedPlugin{}
	for name, s := range cfg.ManagedSources() {
		p := managedPlugin{kind: s.Kind, module: modules[name]}
		if f, _ := cfg.ManagedPlugin(name); f != nil {
			p.covers = registry.NamedFilter{Name: name, Registries: f.Registries, Services: f.Services}
			p.may = f.May
		}
		all[name] = p
	}
	n.managed.Store(&all)
}

// deployed returns the deployed modules that run, by plugin.
func (n *Node) deployed() map[string]string {
	modules := map[string]string{}
	for name, p := range *n.managed.Load() {
		if p.module != "" {
			modules[name] = p.module
		}
	}
	return modules
}

// withDeployed returns a configuration as the node runs it.
func (n *Node) withDeployed(cfg *config.Config) *config.Config { return cfg.WithModules(n.deployed()) }

// followReload makes rollouts follow a configuration that has taken the place of old.
func (n *Node) followReload(old, cfg *config.Config) {
	n.spareFileModules(cfg)
	was, is := old.ManagedSources(), cfg.ManagedSources()
	for name := range n.deployed() {
		if was[name] != is[name] {
			n.log.Warn("plugins: the file names another module, but the deployed version goes on: edgecache plugin rollback --to-file ends that", "plugin", name)
		}
	}
	n.rollouts.Retry()
}

// spareFileModules keeps what a rollback to the file needs.
func (n *Node) spareFileModules(cfg *config.Config) {
	n.plugins.Spare(slices.Collect(maps.Values(cfg.ManagedSources())))
}

// loadRollouts reads which versions were deployed.
func (n *Node) loadRollouts(cfg *config.Config) (err error) {
	o := rollout.Options{Node: cfg.Node.Name, Logger: n.log, Ended: n.tellRollout, Changed: n.followRollouts, Compiling: n.compiling.status, Explain: n.explainReload,
		ReadyAfter: cfg.Node.ReadyAfter, RefusesUnsynced: cfg.Gossip.Unsynced == registry.UnsyncedRefuse}
	if cfg.IsLeaf() {
		n.deployedUp = deployed.NewLeaf(func(versions []byte, pushed bool) error { return n.rollouts.Inherit(versions, pushed) })
		o.Parent = rolloutParent{n.deployedUp, n}
	}
	if cfg.Node.DataDir != "" {
		o.Dir = filepath.Join(cfg.Node.DataDir, "plugins-deployed")
	}
	if n.rollouts, err = rollout.Load(o); err != nil {
		return err
	}
	n.deployedDown = deployed.NewParent(n.rollouts)
	modules := n.rollouts.Modules()
	maps.DeleteFunc(modules, func(_, module string) bool { return cfg.Plugins.CheckTrusted(module) != nil })
	n.setManaged(cfg, modules)
	return nil
}

// followRollouts tells those who wait, and the leaves, that lags or versions may have changed.
func (n *Node) followRollouts() {
	n.server.FiltersChanged()
	n.deployedDown.Changed()
}

// startDeployed starts the plugins of a kind with their deployed versions. If that fails,
// it starts them as the file says. The node then tries each deployed version on its own,
// and reports the one that it cannot run. A member or a leaf even starts without the managed
// plugins that it cannot download, because another node may have their deployed versions.
func (n *Node) startDeployed(cfg *config.Config, kind string, start func(*config.Config) error) error {
	err := start(n.withDeployed(cfg))
	modules, all := n.deployed(), *n.managed.Load()
	before := len(modules)
	maps.DeleteFunc(modules, func(name, _ string) bool { return all[name].kind == kind })
	if err != nil && len(modules) < before {
		n.setManaged(cfg, modules)
		err = start(n.withDeployed(cfg))
	}
	if alone := !cfg.Clustered() && !cfg.IsLeaf(); err == nil || alone {
		return err
	}
	without, missing := n.withDeployed(cfg).WithoutManagedDownloads(kind)
	if len(missing) == 0 || start(without) != nil {
		return err
	}
	n.log.Warn("plugins: the node is not ready until it has these modules, from another node or from their server", "plugins", missing, "err", err)
	return nil
}

// openRollouts must be called before the node joins its cluster.
func (n *Node) openRollouts() {
	var cluster rollout.Cluster
	if n.gossip != nil {
		cluster = n.gossip
		n.gossip.Serve(n.answerMember)
	}
	n.rollouts.Open(rolloutHost{n}, cluster)
}

func (n *Node) tellRollout(r registry.Rollout) {
	entry := audit.Entry{What: "plugin-rollout", Via: viaRollout, Name: r.Plugin, ID: r.ID, Detail: strings.TrimSuffix(r.State+": "+r.Error, ": ")}
	if r.Plugin == registry.ConfigRollout {
		entry.What, entry.Name = "config-rollout", ""
	}
	n.log.Info("plugins: a rollout has ended", "plugin", r.Plugin, "id", r.ID, "state", r.State, "reason", r.Error)
	n.audit.Add(entry)
}

// A rolloutParent is the parent of a leaf, for its rollouts.
type rolloutParent struct {
	*deployed.Leaf
	node *Node
}

// Member implements [rollout.Parent]. The chain of a parent that is cut off begins with a leaf.
func (p rolloutParent) Member() string {
	if s := p.node.leaf.Status(); s.Problem == "" && len(s.Chain) > 0 {
		return s.Chain[0]
	}
	return ""
}

// A rolloutHost lets rollouts change the plugins of a node.
type rolloutHost struct{ *Node }

// Plugins implements [rollout.Host].
func (h rolloutHost) Plugins() (list []rollout.Plugin) {
	managed := maps.Clone(*h.managed.Load())
	for _, s := range h.plugins.Status() {
		p := rollout.Plugin{Name: s.Name, Filter: s.Kind != guest.KindAdapter, Version: guest.VersionOf(&s), Counts: s.Running, Failure: lastFailure(&s)}
		if m := managed[s.Name]; m.kind == plugins.EntryKind(s.Kind) {
			p.Managed, p.Module = true, m.module
			delete(managed, s.Name)
		}
		list = append(list, p)
	}
	for _, name := range slices.Sorted(maps.Keys(managed)) {
		list = append(list, rollout.Plugin{Name: name, Filter: managed[name].kind == guest.KindFilter, Managed: true, Module: rollout.NoModule, Version: "nothing"})
	}
	return list
}

// lastFailure describes the last failure of the running module, if it has had one. The text
// of a filter's failure is left out, since it may quote a request, and this goes into the audit log.
func lastFailure(s *registry.PluginStatus) string {
	i := slices.IndexFunc(s.RecentFailures, func(f registry.PluginFailure) bool { return f.SHA256 == s.SHA256 })
	if i < 0 {
		return ""
	}
	f := s.RecentFailures[i]
	text := f.Kind
	if f.Service != "" {
		text += " for " + f.Service
	}
	if s.Kind == guest.KindAdapter {
		text += fmt.Sprintf(": %.300s", f.Error)
	}
	return text
}

// Stage implements [rollout.Host].
func (h rolloutHost) Stage(ctx context.Context, name, module string, try bool) (staged rollout.Staged, err error) {
	h.reloading.Lock()
	defer h.reloading.Unlock()
	defer func() { err = withoutPath(err, module) }()
	next, _, err := h.configWith(name, module)
	if err != nil {
		return staged, err
	}
	var back *guest.Source
	if module != "" { // a return to the file must stay possible if the deployed version's files are damaged
		back = new(h.withDeployed(h.config).ManagedSources()[name])
	}
	setup := *h.trials.Running()
	var m *guest.Module
	if f, r := next.ManagedPlugin(name); f != nil {
		m, err = h.plugins.StageFilter(*f, back)
		setup = setup.WithModule(guest.KindFilter, name, m)
	} else {
		m, err = h.plugins.StageAdapter(wasmOptions(r, parts{}), back)
		setup = setup.WithModule(guest.KindAdapter, name, m)
	}
	if m != nil {
		staged.Version = m.Version()
	}
	if !try || err != nil {
		return staged, err
	}
	var c guest.Comparison // stays empty if this version runs already
	if found := h.trials.Try(ctx, &setup); len(found) > 0 {
		c = found[0]
		c.ExpectSamePlugin()
	}
	staged.Trial = c.Report()
	return staged, nil
}

// Comparison implements [rollout.Host].
func (h rolloutHost) Comparison() rollout.Comparison {
	former := h.trials.Standard()
	return func(ctx context.Context, limit loss.Limit, tell func(rollout.Finding)) {
		h.trials.Observe(ctx, former, limit, func(f trial.Finding) {
			told := rollout.Finding{Doubted: f.Doubted}
			if l := f.Loss; l.Lost > 0 {
				// The examples may quote settings, which other members must not learn.
				told.Loses = fmt.Sprintf("the new version of %s has lost %d of %d %s that the former one answers (its log says which)", f.Plugin, l.Lost, l.Of, l.What)
				h.log.Warn("plugins: the new version loses answers while it is observed", "plugin", f.Plugin, "loss", limit.Exceeded([]registry.PluginLoss{l}))
			}
			tell(told)
		})
	}
}

// Recheck implements [rollout.Host].
func (h rolloutHost) Recheck(ctx context.Context, name, former string) (found rollout.Recheck, err error) {
	h.reloading.Lock()
	cfg, _, err := h.configWith(name, former)
	h.reloading.Unlock()
	if err != nil {
		return found, err
	}
	return h.recheck(ctx, cfg, pluginID{cfg.ManagedSources()[name].Kind, name})
}

// recheck repeats the failed calls of a plugin with the version that a former configuration has of it.
func (n *Node) recheck(ctx context.Context, former *config.Config, p pluginID) (found rollout.Recheck, err error) {
	if p.kind == guest.KindFilter {
		i := slices.IndexFunc(former.Filters, func(f filter.Options) bool { return f.Name == p.name })
		found.New, err = n.plugins.RecheckFilter(ctx, former.Filters[i])
		found.Counted, found.Alone = true, found.New > 0
		return found, err
	}
	i := slices.IndexFunc(former.Registries, func(r config.Registry) bool { return r.Name == p.name })
	found.Alone, found.Shared, err = n.plugins.RecheckAdapter(ctx, wasmOptions(&former.Registries[i], parts{}))
	return found, err
}

// Run implements [rollout.Host].
func (h rolloutHost) Run(name, module string) error {
	h.reloading.Lock()
	defer h.reloading.Unlock()
	_, modules, err := h.configWith(name, module)
	if err != nil {
		return err
	}
	only := pluginID{(*h.managed.Load())[name].kind, name}
	if err := h.apply(context.Background(), change{via: viaRollout, config: h.config, modules: modules, only: only}); err != nil {
		return withoutPath(err, module)
	}
	list := h.Plugins()
	if i := slices.IndexFunc(list, func(p rollout.Plugin) bool { return p.Name == name && p.Managed }); i >= 0 {
		h.log.Info("plugins: a managed plugin was switched", "plugin", name, "version", list[i].Version)
	}
	return nil
}

// configWith returns the configuration, and the deployed modules, if one managed plugin
// ran another module. The caller holds n.reloading.
func (n *Node) configWith(name, module string) (*config.Config, map[string]string, error) {
	if _, ok := (*n.managed.Load())[name]; !ok {
		return nil, nil, fmt.Errorf("the plugin %s is no longer managed", name)
	}
	if module != "" {
		if err := n.config.Plugins.CheckTrusted(module); err != nil {
			return nil, nil, err
		}
	}
	modules := n.deployed()
	modules[name] = module
	return n.config.WithModules(modules), modules, nil
}

// withoutPath removes from an error the path of a deployed module, which no operator has chosen.
func withoutPath(err error, module string) error {
	if err == nil || module == "" {
		return err
	}
	return errors.New(strings.NewReplacer("plugin "+module+": ", "", module+": ", "", filepath.Dir(module)+string(filepath.Separator), "").Replace(err.Error()))
}

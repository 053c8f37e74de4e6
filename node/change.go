package node

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// The ways by which a change comes, as the audit log names them.
const (
	viaReload  = "reload"
	viaRollout = "rollout"
)

// A change is what a reload, or a step of a rollout, asks of a running node.
type change struct {
	via     string
	config  *config.Config    // as the file has it
	modules map[string]string // the deployed modules that run afterwards, by plugin
	loaded  guest.Modules     // these run in place of what their files have
	// only is the one plugin that changes. The files of all others, and those of the servers,
	// are not read again. The zero value stands for a whole new configuration.
	only pluginID
	try  bool // new versions of plugins take over only after a trial
}

// A pluginID has the kind, because a filter and an adapter may have the same name.
type pluginID struct{ kind, name string }

func (c *change) whole() bool { return c.only == pluginID{} }

// opens reports whether the change opens the source of a registry again.
func (c *change) opens(r *config.Registry) bool {
	return c.whole() || c.only == pluginID{guest.KindAdapter, r.Name}
}

// apply is the only way by which the configuration or the plugins of a running node change.
// It prepares all parts before it applies any, so after an error nothing has changed. The
// caller holds n.reloading.
func (n *Node) apply(ctx context.Context, c change) error {
	defer n.tellPlugins(c.via, n.plugins.Status())
	defer n.announcePlugins()
	defer n.followPlugins()
	next := c.config.WithModules(c.modules).WithLoaded(c.loaded)
	filters, err := n.preparePlugins(ctx, &c, next)
	if err != nil {
		return err
	}
	n.planned = &handlerPlan{}
	n.planned.Store(new(filters.Handlers()))
	defer n.planned.Store(nil)
	opened, err := n.reopenSources(&c, next)
	if err != nil {
		filters.Abandon()
		return err
	}
	remembered := n.reloads.former.handlerMemory // the mirrors and the leaves get their needs from the new memory
	n.reloads.former.handlerMemory = remembered.after(chainsOf(filters.Handlers(), next), n.handlerVote)
	feeds, err := n.reopenFeeds(&c, opened)
	if err == nil {
		err = n.takeOver(ctx, &c, opened)
	}
	if err != nil {
		n.reloads.former.handlerMemory = remembered
		filters.Abandon()
		return errors.Join(err, opened.close(n.sources))
	}
	n.startFeeds(feeds)
	n.commitHandlers(remembered, filters.Commit)
	n.config = c.config
	n.mirrors.configured(c.config, n.log)
	n.patterns.configure(c.config)
	n.setManaged(c.config, c.modules)
	n.server.FiltersChanged()
	n.tellLeaves() // see [Node.]
	return nil
}

// preparePlugins builds the filters that change, and tries the new versions of plugins. That
// must come before the registries are opened, because an adapter that opens replaces the copy
// of its module on the disk.
func (n *Node) preparePlugins(ctx context.Context, c *change, next *config.Config) (*plugins.Plan, error) {
	plan, err := n.planFilters(c, next)
	if err != nil {
		return nil, err
	}
	if err = checkHandlers(next, plan.Handlers()); err == nil && c.try {
		adapters := adaptersOf(next, c.opens)
		var found []guest.Comparison
		if found, err = n.try(ctx, plan, next, adapters); err == nil {
			err = plan.Judge(found, adapters)
		}
	}
	if err == nil && c.via == viaReload && c.only.kind == guest.KindAdapter {
		err = plan.ReloadAdapter(c.only.name)
	}
	if err != nil {
		plan.Abandon()
		return nil, err
	}
	return plan, nil
}

func (n *Node) planFilters(c *change, next *config.Config) (*plugins.Plan, error) {
	switch {
	case c.whole():
		return n.plugins.Prepare(next.Filters)
	case c.only.kind == guest.KindAdapter:
		return n.plugins.PrepareNone(), nil
	case c.via == viaReload:
		return n.plugins.PrepareReload(c.only.name)
	}
	i := slices.IndexFunc(next.Filters, func(f filter.Options) bool { return f.Name == c.only.name })
	if !n.runsEntry(c.only.name) {
		return n.plugins.PrepareAdded(next.Filters[i], next.Filters[:i]) // The node has started without it.
	}
	return n.plugins.PrepareSwitch(next.Filters[i])
}

// reopenSources returns the sources after a change.
func (n *Node) reopenSources(c *change, next *config.Config) (sources, error) {
	if c.whole() {
		return n.openSources(next)
	}
	opened := maps.Clone(n.sources)
	for _, r := range next.Registries {
		if c.opens(&r) {
			s, err := n.openSource(next, &r)
			if err != nil {
				return nil, err
			}
			opened[r.Name] = s.orRunning(n.sources[r.Name])
		}
	}
	return opened, nil
}

// reopenFeeds returns the feeds after a change. No feed reads or writes through a plugin.
func (n *Node) reopenFeeds(c *change, opened sources) ([]openFeed, error) {
	if c.whole() {
		return n.openFeeds(c.config, n.registries(c.config, opened))
	}
	return n.feeds.opened(), nil
}

// takeOver applies a change to the servers and the cache, or to none of them.
func (n *Node) takeOver(ctx context.Context, c *change, opened sources) error {
	cfg := c.config
	if !c.whole() {
		return n.reloadCache(cfg, opened)
	}
	var places *nacos.Places
	through, err := n.newUpstream(cfg, opened)
	if err == nil {
		places, err = n.nacosPlaces(cfg, opened)
	}
	if err == nil {
		err = n.serveMirrors(n.mirrorSetups(cfg, opened), func() error { return n.reloadPortsAndCache(ctx, cfg, opened) })
	}
	if err != nil {
		return err
	}
	n.withdrawSecrets(n.config, cfg)
	n.useUpstream(through)
	if n.nacos != nil && n.importer == nil {
		n.nacos.Move(places)
	}
	n.datacenters.follow(cfg)
	n.handler.apply(cfg.Log)
	n.rotations.Configure(configuredTokens(cfg))
	n.reloadFleet(cfg)
	n.reloadFreezes(cfg)
	if n.lease != nil {
		n.lease.SetLease(leaseOf(cfg))
	}
	n.noteGuardedPorts(cfg)
	n.tellBudget(cfg)
	n.mirrors.results.Resize(cfg.Cache.Memory)
	return nil
}

func (n *Node) reloadPortsAndCache(ctx context.Context, cfg *config.Config, opened sources) error {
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

package filter

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A Chain has all filters of a configuration, in its order. Only one goroutine
// at a time may change it. [Chain.Running] and [Chain.Status] may be called at
// any time.
type Chain struct {
	cache    *guest.Cache
	logger   *slog.Logger
	filters  []*Filter
	named    atomic.Pointer[[]registry.NamedFilter] // the filters as answers need them; read without a lock
	handlers atomic.Pointer[[]web.Named]            // likewise the handlers, which are not among them
	runs     atomic.Pointer[[]*Filter]              // the filters; read without a lock
}

// NewChain returns a chain without filters.
func NewChain(c *guest.Cache, logger *slog.Logger) *Chain {
	f := &Chain{cache: c, logger: logger}
	f.publish()
	return f
}

// Running returns the filters that run now, for [registry.Answerer].
func (c *Chain) Running() []registry.NamedFilter { return *c.named.Load() }

// Changes are a new configuration of filters, built and ready to take effect.
// The caller must call either Commit or Abandon, once.
type Changes struct {
	chain *Chain
	list  []*change
}

// Prepare builds the filters of a configuration that do not run yet. If some
// cannot be built, it changes nothing, and returns an error that names all of
// them.
func (c *Chain) Prepare(list []Options) (*Changes, error) {
	next := &Changes{chain: c}
	var errs []error
	for _, o := range list {
		f := c.find(o.Name)
		if f == nil {
			f = &Filter{name: o.Name, cache: c.cache, options: o, logger: c.logger}
		}
		change, err := f.prepare(o)
		if err != nil {
			kind := "filter"
			if o.OnlyHandler {
				kind = "handler"
			}
			errs = append(errs, fmt.Errorf("%s %s: %w", kind, o.Name, err))
			continue
		}
		next.list = append(next.list, change)
	}
	if len(errs) > 0 {
		next.Abandon()
		return nil, errors.Join(errs...)
	}
	return next, nil
}

func (c *Chain) find(name string) *Filter {
	i := slices.IndexFunc(c.filters, func(f *Filter) bool { return f.name == name })
	if i < 0 {
		return nil
	}
	return c.filters[i]
}

// Commit makes the new configuration take effect. Filters that are no longer in
// it are closed after their calls have ended.
func (c *Changes) Commit() {
	old := c.chain.filters
	c.chain.filters = nil
	for _, change := range c.list {
		if replaced := change.commit(); replaced != nil {
			defer replaced.close() // after publish, so that a request that it turns away finds its successor
		}
		c.chain.filters = append(c.chain.filters, change.filter)
	}
	c.chain.publish()
	for _, f := range old {
		if !slices.Contains(c.chain.filters, f) {
			f.remove()
		}
	}
}

// Abandon closes the filters that were built. The old configuration stays.
func (c *Changes) Abandon() {
	for _, change := range c.list {
		change.abandon()
	}
}

// Reload makes one filter run the module that is now at its path. If there is
// no filter with this name, it returns [registry.ErrNotFound].
func (c *Chain) Reload(name string) error {
	changes, err := c.PrepareOne(name)
	if err == nil {
		changes.Commit()
	}
	return err
}

// PrepareOne builds the module that is now at the path of one filter. If there is
// no filter with this name, it returns [registry.ErrNotFound].
func (c *Chain) PrepareOne(name string) (*Changes, error) {
	f := c.find(name)
	if f == nil {
		return nil, registry.ErrNotFound
	}
	change, err := f.prepare(f.options)
	if err != nil {
		return nil, err
	}
	next := c.Unchanged()
	next.list[slices.Index(c.filters, f)] = change
	return next, nil
}

// Unchanged returns changes that leave all filters as they are.
func (c *Chain) Unchanged() *Changes {
	next := &Changes{chain: c}
	for _, f := range c.filters {
		next.list = append(next.list, &change{filter: f, options: f.options})
	}
	return next
}

// publish updates the lists that are read without a lock.
func (c *Chain) publish() {
	filters := c.filters
	named, handlers := make([]registry.NamedFilter, 0, len(filters)), []web.Named(nil)
	for _, f := range filters {
		if h := f.handler.Load(); h != nil {
			handlers = append(handlers, h.named(&f.options))
			continue
		}
		n := registry.NamedFilter{Name: f.name, Filter: f, Generation: f.generations}
		n.Registries, n.Services = f.options.Registries, f.options.Services
		g := f.current.Load()
		n.FailClosed, n.OnlyPrefers = !g.failsOpen.Load(), f.options.OnlyPrefers(&g.Module.Manifest)
		n.NeverDenies, n.NeverDrops = !slices.Contains(g.may, guest.MayDeny), !slices.Contains(g.may, guest.MayDrop)
		n.NeverFinal, n.FallsBack = g.Module.IsScript(), g.least > 0 // the kit of scripts has no final verdict
		needs := &g.Module.Manifest.Needs
		n.Varies, n.Private = variesBy(needs)
		n.Parameters = needs.Query
		if g.rewrites != nil {
			n.Rewriter = f
		}
		named = append(named, n)
	}
	c.handlers.Store(&handlers)
	c.named.Store(&named)
	c.runs.Store(&filters)
}

// Keys returns the cache keys of the running modules, for [guest.Cache.Prune].
func (c *Chain) Keys() []string {
	keys := make([]string, len(c.filters))
	for i, f := range c.filters {
		keys[i] = f.running().module().Key()
	}
	return keys
}

// Status describes the filters, in their order.
func (c *Chain) Status() (list []registry.PluginStatus) {
	for _, f := range *c.runs.Load() {
		list = append(list, f.Status())
	}
	return list
}

// Faults returns one for each filter or handler that fails, and for each
// that runs an older version than that of its file.
func (c *Chain) Faults() (list []registry.Fault) {
	for _, f := range *c.runs.Load() {
		if f.isOutdated() {
			list = append(list, fault.OfOutdatedPlugin(f.name))
		}
		if h, ok := f.running().(*handling); ok && h.Failing() {
			failing := fault.New(fault.HandlerFailing, f.name, "handler %s has failed a request within the last minute", f.name)
			failing.Remedy = "`edgecache plugin failures " + f.name + "` says why"
			list = append(list, failing)
		}
		if g := f.current.Load(); g != nil && g.isFailing() {
			list = append(list, g.fault())
		}
	}
	return list
}

// CleanUp lets one instance of each filter clean up.
func (c *Chain) CleanUp() {
	for _, f := range *c.runs.Load() {
		if v := f.running(); v != nil {
			v.idle()
		}
	}
}

// Close waits for the calls under way, and closes all filters.
func (c *Chain) Close() {
	old := c.filters
	c.filters = nil
	c.publish()
	for _, f := range old {
		f.Close()
	}
}

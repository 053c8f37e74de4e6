package plugins

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// HostOptions are the options that all plugins of a node share.
type HostOptions struct {
	guest.Options
	Dir     string         // the directory for compiled modules; "": a temporary one, which Close removes
	Values  string         // the directory for the values that adapters keep; "": they stay in memory
	Compile guest.Compiler // nil: [guest.Compile]
	Logger  *slog.Logger   // nil: discard

	OnCompile func(plugin string) (done func()) // see [guest.Cache]
	// AwaitsApproval keeps a later start from falling back on the modules that run, until [Host.Approve].
	AwaitsApproval bool
}

// A Host runs the plugins of a configuration. It has its filters from the
// start, and each adapter from when it is opened.
type Host struct {
	cache    *guest.Cache
	filters  *filter.Chain
	adapters *adapter.Set
	logger   *slog.Logger

	closing      sync.Once
	ended, idled chan struct{} // closed by Close, and by idle when it ends

	mu       sync.Mutex          // held during a change, so that there is one at a time; protects the fields below
	runsNow  []string            // the cache keys of the modules that run
	previous []string            // the cache keys of those that ran before the last change
	staged   map[string][]string // by plugin, the keys of the last staged version and of the one to go back to
}

// NewHost loads and runs the filters of a configuration. The caller closes the
// host.
func NewHost(list []filter.Options, o HostOptions) (*Host, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Compile == nil {
		o.Compile = guest.Compile
	}
	c := guest.NewCache(o.Dir, o.Compile, o.Options, o.Logger)
	c.OnCompile = o.OnCompile
	if o.AwaitsApproval {
		c.HoldLasts()
	}
	h := &Host{
		cache: c, filters: filter.NewChain(c, o.Logger), adapters: adapter.NewSet(c, o.Values, o.Logger),
		logger: o.Logger, staged: map[string][]string{}, ended: make(chan struct{}), idled: make(chan struct{}),
	}
	p, err := h.filters.Prepare(list)
	if err != nil {
		c.Close()
		return nil, err
	}
	p.Commit() // Prune is called later, when the adapters are open too
	go h.idle()
	return h, nil
}

// Approve says that the modules of the start have passed their trial, or need none. See [HostOptions.AwaitsApproval].
func (h *Host) Approve() { h.cache.ReleaseLasts() }

// Filters returns the filters that run, for [registry.Answerer].
func (h *Host) Filters() []registry.NamedFilter { return h.filters.Running() }

// Handlers returns the handlers that run, in the order of the configuration. It takes no lock.
func (h *Host) Handlers() []web.Named { return h.filters.Handlers() }

// A Plan is a new configuration of filters, built and ready to take effect. The
// caller must call either Commit or Abandon, once.
type Plan struct {
	host    *Host
	filters *filter.Changes
}

// Prepare builds the filters of a configuration that do not run yet. If some
// cannot be built, it changes nothing, and returns an error that names all of
// them. Until the plan is committed or abandoned, other changes wait.
func (h *Host) Prepare(list []filter.Options) (*Plan, error) {
	return h.plan(func() (*filter.Changes, error) { return h.filters.Prepare(list) })
}

// PrepareReload is [Host.Prepare] for the module that is now at the path of one filter.
func (h *Host) PrepareReload(name string) (*Plan, error) {
	return h.plan(func() (*filter.Changes, error) { return h.filters.PrepareOne(name) })
}

// PrepareAdded is [Host.Prepare] for one more filter, which comes after those of earlier.
func (h *Host) PrepareAdded(o filter.Options, earlier []filter.Options) (*Plan, error) {
	return h.plan(func() (*filter.Changes, error) { return h.filters.PrepareAdded(o, earlier) })
}

// PrepareNone returns a plan that leaves all filters as they are, for a change of adapters.
func (h *Host) PrepareNone() *Plan {
	h.mu.Lock()
	return &Plan{h, h.filters.Unchanged()}
}

func (h *Host) plan(prepare func() (*filter.Changes, error)) (*Plan, error) {
	h.mu.Lock()
	changes, err := prepare()
	if err != nil {
		h.mu.Unlock()
		return nil, err
	}
	return &Plan{h, changes}, nil
}

// Handlers returns what [Host.Handlers] will after Commit.
func (p *Plan) Handlers() []web.Named { return p.filters.Handlers() }

// ReloadAdapter makes a running adapter run the module that is now at its path, at once.
// Unlike one that is opened anew, it keeps its counts.
func (p *Plan) ReloadAdapter(name string) error { return p.host.adapters.Reload(name) }

// Commit makes the plan take effect. Filters that are no longer in the
// configuration are closed after their calls have ended.
func (p *Plan) Commit() {
	defer p.host.mu.Unlock()
	p.filters.Commit()
	p.host.prune()
}

// Abandon closes the filters that were built. The old configuration stays.
func (p *Plan) Abandon() {
	defer p.host.mu.Unlock()
	p.filters.Abandon()
}

// OpenAdapter loads the module of an adapter and runs it. If an adapter already
// runs with the same options and the same files, OpenAdapter returns that one.
// Each caller must close the adapter, which ends with the last call of Close.
func (h *Host) OpenAdapter(o adapter.Options) (*adapter.Adapter, error) { return h.adapters.Open(o) }

// Prune removes from the cache the modules that neither run now nor ran before
// the last change. Call it once all plugins of a configuration run.
func (h *Host) Prune() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.prune()
}

// Reload makes one plugin run the module that is now at its path. If there is
// no plugin with this name, it returns [registry.ErrNotFound].
func (h *Host) Reload(name string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	err := h.filters.Reload(name)
	if errors.Is(err, registry.ErrNotFound) {
		err = h.adapters.Reload(name)
	}
	if err != nil {
		return err
	}
	h.prune()
	return nil
}

// prune is Prune for a caller that holds mu.
func (h *Host) prune() {
	keys := slices.Concat(h.filters.Keys(), h.adapters.Keys())
	slices.Sort(keys)
	if !slices.Equal(keys, h.runsNow) {
		h.previous, h.runsNow = h.runsNow, keys
	}
	h.cache.Prune(slices.Concat(append(slices.Collect(maps.Values(h.staged)), h.runsNow, h.previous)...))
}

// Status describes the plugins: first the filters in the order of the
// configuration, then the adapters sorted by name.
func (h *Host) Status() []registry.PluginStatus {
	list := []registry.PluginStatus{} // not nil, which would be null in JSON
	return append(append(list, h.filters.Status()...), h.adapters.Status()...)
}

// Degraded returns the texts of [Host.Faults].
func (h *Host) Degraded() []string { return fault.Texts(h.Faults()) }

// Faults returns one for each filter or handler that fails, and for each plugin that runs an
// older version than that of its file. The failures of adapters are those of their registries.
func (h *Host) Faults() []registry.Fault {
	faults := h.filters.Faults()
	for _, s := range h.adapters.Status() {
		if s.Error != "" {
			faults = append(faults, fault.OfOutdatedPlugin(s.Name))
		}
	}
	return faults
}

// Close waits for the calls under way, and closes all filters. The adapters
// must be closed before.
func (h *Host) Close() {
	h.closing.Do(func() { close(h.ended) })
	<-h.idled
	h.mu.Lock()
	defer h.mu.Unlock()
	h.filters.Close()
	h.cache.Close()
	h.adapters.Close()
}

// idleEvery is the time between two clean-ups.
const idleEvery = 10 * time.Second

// idle regularly lets one instance of each plugin clean up, until the host is
// closed.
func (h *Host) idle() {
	defer close(h.idled)
	tick := time.NewTicker(idleEvery)
	defer tick.Stop()
	for {
		select {
		case <-h.ended:
			return
		case <-tick.C:
			h.filters.CleanUp()
			h.adapters.CleanUp()
		}
	}
}

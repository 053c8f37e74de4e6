package filter

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A Filter is a plugin that filters answers. It implements [registry.Filter]. In a [Chain], it
// may run a handler instead.
type Filter struct {
	name    string
	cache   *guest.Cache
	options Options
	logger  *slog.Logger
	stats   guest.Stats
	current atomic.Pointer[generation]
	handler atomic.Pointer[handling] // in place of current
	reads   reads                    // of a handler; they outlive a version, since the next trial may come before any request

	mu          sync.Mutex // protects the fields below, and options
	generations int
	failed      string // why the last change was refused; "": it was not
	warning     string // of the last change
}

// New loads a filter's module and runs it. The caller closes the filter.
func New(o Options, logger *slog.Logger) (*Filter, error) {
	f := &Filter{name: o.Name, cache: &guest.Cache{}, options: o, logger: logger}
	if err := f.Reload(o); err != nil {
		return nil, err
	}
	return f, nil
}

// Reload makes the filter run the module that is now at its path, with new
// options. Calls under way end with the old generation, unless they are slow. Later
// ones get the new one. If Reload returns an error, it has changed nothing. If neither
// module nor options have changed, the old generation stays.
func (f *Filter) Reload(o Options) error {
	c, err := f.prepare(o)
	if err == nil {
		if old := c.commit(); old != nil {
			old.close()
		}
	}
	return err
}

// A change is a generation that is ready to take over.
type change struct {
	filter  *Filter
	options Options
	next    version // nil: the one that runs stays
	warning string  // of its trial
}

// after returns the version that runs once the change is committed.
func (c *change) after() version { return cmp.Or(c.next, c.filter.running()) }

// prepare builds the generation for some options. If that fails and the filter
// does not run yet, it builds one of the module that the filter ran last.
func (f *Filter) prepare(o Options) (*change, error) {
	if o.Loaded != nil { // a dry run must leave no trace in the status
		g, err := f.build(o, func() (*guest.Module, error) { return o.Loaded, nil })
		return &change{filter: f, options: o, next: g}, err
	}
	starts := f.running() == nil
	var configured *guest.Module
	g, refused := f.build(o, func() (*guest.Module, error) {
		m, err := o.load(f.cache)
		if configured = m; err == nil && starts {
			err = f.cache.Refusal(o.candidate(m))
		}
		return m, err
	})
	err := refused
	if err != nil && starts && o.Validate() == nil {
		err = f.cache.FallBack(o.source(), refused, func(m *guest.Module) (err error) {
			if m.Manifest.Kind == guest.KindHandler {
				return fs.ErrNotExist // it may admit whom the operator has since shut out
			}
			if configured != nil && configured.Manifest.Kind != guest.KindAdapter {
				if err := m.CheckKind(configured.Manifest.Kind); err != nil {
					return err
				}
			}
			g, err = f.build(o, func() (*guest.Module, error) { return m, nil })
			return err
		})
		if err == nil {
			f.logger.Warn("plugins: a filter runs the module that it ran last", "filter", o.Name, "err", refused)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.failed = ""; refused != nil {
		f.failed = refused.Error()
	}
	if err != nil {
		return nil, err
	}
	return &change{filter: f, options: o, next: g}, nil
}

// commit makes the change take effect. The caller closes the version that was replaced, if any.
func (c *change) commit() (old version) {
	if c.next != nil {
		defer c.filter.cache.KeepLast(c.options.source(), c.next.module())
	}
	f := c.filter
	f.mu.Lock()
	defer f.mu.Unlock()
	f.options, f.warning = c.options, c.warning
	if c.next != nil {
		old = f.running()
		f.generations++
		f.stats.Begin()
	}
	if old != nil || f.options.Loaded != nil { // a rollout ends an earlier refusal too
		f.failed, f.options.Loaded = "", nil
	}
	switch v := c.after().(type) {
	case *generation:
		v.failsOpen.Store(!c.options.failsClosed(&v.Module.Manifest))
		f.current.Store(v)
	case *handling:
		f.handler.Store(v)
	}
	return old
}

// abandon closes the generation that was built.
func (c *change) abandon() {
	if c.next != nil {
		c.next.close()
	}
}

// build builds a generation from some options and the module that load returns.
// It returns nil if that would not differ from the one that runs.
func (f *Filter) build(o Options, load func() (*guest.Module, error)) (version, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	m, err := load()
	if err != nil {
		return nil, err
	}
	old := f.running()
	if old != nil {
		if err := sameKind(old.module(), m); err != nil {
			return nil, err
		}
	}
	if err := o.grant(&m.Manifest); err != nil {
		return nil, err
	}
	f.mu.Lock()
	unchanged := f.options.same(&o)
	f.mu.Unlock()
	if old != nil && old.module().Same(m) && unchanged {
		return nil, nil
	}
	return f.start(&o, m)
}

// Close waits for the calls under way, and closes the filter.
func (f *Filter) Close() {
	if v := f.detach(); v != nil {
		<-v.done()
	}
}

// remove is Close for a node that goes on. It does not wait for a handler, whose responses may flow for hours.
func (f *Filter) remove() {
	v := f.detach()
	if _, handles := v.(*handling); v != nil && !handles {
		<-v.done()
	}
}

// detach refuses further calls, and returns the version that has run, or nil.
func (f *Filter) detach() version {
	f.mu.Lock()
	v := f.running()
	f.current.Store(nil)
	f.handler.Store(nil)
	f.mu.Unlock()
	if v != nil {
		v.close()
	}
	return v
}

var errClosed = guest.Fail("broken", errors.New("the filter was closed"))

// Filter implements [registry.Filter]. Its error is a [*registry.Deny],
// [registry.ErrFinal], [registry.ErrMinKeep], [registry.ErrMinKeepFinal] or a
// [*guest.Failure]. With the last three, sel has not changed. A failure that matches
// [registry.ErrFilterFailed] refuses the request, also if the filter fails open.
func (f *Filter) Filter(attrs registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
	for {
		g := f.current.Load()
		if g == nil {
			return errClosed
		}
		if err := g.run(attrs, rec, sel); err != guest.ErrOver { //nolint:errorlint // run does not wrap it
			return err
		}
	}
}

// run applies a verdict that was kept, or asks the guest.
func (g *generation) run(attrs registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
	e := g.frameOf(rec)
	if attrs == nil {
		attrs = nothing{}
	}
	key := g.keyOf(attrs, sel)
	if refused := g.refuses(e); refused != nil {
		f := guest.Fail("frame", refused)
		if g.doubt(&question{key: key, attrs: attrs, rec: rec, sel: sel}, f); namedByClient(rec) {
			return g.refuse(f, rec.Key)
		}
		return g.fail(f, rec.Key)
	}
	if d := e.memo.get(key); d != nil {
		g.Stats.Memoized.Add()
		g.Stats.Well()
		return d.apply(rec, sel, g.least)
	}
	return g.ask(&question{entry: e, key: key, attrs: attrs, rec: rec, sel: sel})
}

// sampled is how many calls an instance makes for each one that is timed.
// Reading the clock twice costs as much as a call.
const sampled = 64

// timed calls an instance, and measures the time of some calls.
func (g *generation) timed(i *instance, e *entryFrame, rec *registry.Record, sel *registry.Selection, attrs registry.Attrs) (verdict uint64, n int, err error) {
	if i.Calls++; i.Calls%sampled != 0 {
		return i.ask(e, rec, sel, attrs)
	}
	began := time.Now()
	verdict, n, err = i.ask(e, rec, sel, attrs)
	g.Stats.Time(time.Since(began))
	return verdict, n, err
}

func verdictFailure(err error) *guest.Failure {
	if _, ok := errors.AsType[*guestError](err); ok {
		return guest.Fail("guest", err)
	}
	return guest.Fail("verdict", err)
}

// isOutdated reports whether the configuration names another version than the one that runs.
func (f *Filter) isOutdated() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	h := f.handler.Load()
	return f.failed != "" || h != nil && h.file.replaced.Load()
}

// Status describes the filter.
func (f *Filter) Status() registry.PluginStatus {
	f.mu.Lock()
	s := registry.PluginStatus{Name: f.options.Name, Kind: guest.KindFilter, Generation: f.generations, State: registry.PluginOK, Error: f.failed, Warning: f.warning}
	registries, services := f.options.Registries, f.options.Services
	f.mu.Unlock()
	s.Breaker = "closed"
	f.stats.Report(&s)
	if v := f.running(); v != nil {
		v.describe(&s)
	}
	if s.Kind == guest.KindHandler {
		s.Registries, s.Services = registries, services
	}
	return s
}

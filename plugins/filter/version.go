package filter

import (
	"fmt"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A version is the module of an entry with one configuration: a [generation] if the
// manifest says that it is a filter, and a [handling] if it is a handler.
type version interface {
	module() *guest.Module
	describe(*registry.PluginStatus)
	idle()
	close() // does not wait for the calls under way
	done() <-chan struct{}
}

// running returns nil before the first commit and after Close.
func (f *Filter) running() version {
	if g := f.current.Load(); g != nil {
		return g
	}
	if h := f.handler.Load(); h != nil {
		return h
	}
	return nil
}

// start compiles a module, and starts its first instances.
func (f *Filter) start(o *Options, m *guest.Module) (version, error) {
	if err := o.checkReferences(); err != nil {
		return nil, err
	}
	if m.Manifest.Kind == guest.KindHandler {
		h, err := newHandling(o, m, f.logger, &f.stats, &f.reads)
		if err != nil {
			return nil, err
		}
		return h, nil
	}
	g, err := newGeneration(o, m, f.logger, &f.stats)
	if err != nil {
		return nil, err
	}
	return g, nil
}

// sameKind keeps a wrong file or deploy from taking away the handler of a mirror, or the filter of lookups.
func sameKind(was, is *guest.Module) error {
	if err := is.CheckKind(was.Manifest.Kind); err != nil {
		return fmt.Errorf("%w, because an entry keeps its kind; to change that, give the entry another name", err)
	}
	return nil
}

func (g *generation) module() *guest.Module { return g.Module }

func (g *generation) done() <-chan struct{} { return g.over }

func (g *generation) describe(s *registry.PluginStatus) {
	pending := uint64(len(g.queue.slow)) + uint64(g.blaming.Load()) // before the counts, to which they move
	s.Breaker, s.OpenFor = g.breakers.state()
	if g.isFailing() {
		s.State = registry.PluginFailing
	}
	g.Module.Report(s)
	s.Instances, s.Running = int64(g.pool.count()), g.failures.Counts(g.pool.Calls())
	s.Running.Unfiltered, s.Running.Pending = g.unfiltered.Load(), pending
}

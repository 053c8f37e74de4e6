package adapter

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// censusTime is how long a probe has for its list, and for the first sync of its watch.
const censusTime = 5 * time.Second

// A Probe runs a version of an adapter for a trial. Its calls reach no counter and no log, and the values
// that it keeps are dropped. Its calls may overlap, except for Outdate and Close.
type Probe struct {
	adapter  *Adapter
	outdated time.Time // no earlier download may answer
}

// A ProbeFailure is the error of a probe's call.
type ProbeFailure struct {
	Text string
	Own  bool // the module is to blame, and not its registry
}

func (f *ProbeFailure) Error() string { return f.Text }

// Probe starts the module that some options have loaded. The caller closes the probe.
func (s *Set) Probe(o Options) (*Probe, error) {
	a, err := s.scratch(o, o.Loaded)
	if err != nil {
		return nil, err
	}
	return &Probe{adapter: a, outdated: time.Now()}, nil
}

// scratch builds an adapter outside the set. The caller closes its generation.
func (s *Set) scratch(o Options, m *guest.Module) (*Adapter, error) {
	discard := slog.New(slog.DiscardHandler)
	o.Trace = nil
	a := &Adapter{set: NewSet(s.cache, "", discard), options: o, logger: discard, onTrial: true}
	g, err := a.build(m)
	if err != nil {
		return nil, err
	}
	a.current.Store(g)
	return a, nil
}

// Close ends the probe.
func (p *Probe) Close() { p.adapter.current.Load().close() }

// Outdate keeps further answers from sharing what has been downloaded so far.
func (p *Probe) Outdate() {
	p.adapter.current.Load().outdate()
	p.outdated = time.Now()
}

// OnlyPolls is [Adapter.OnlyPolls].
func (p *Probe) OnlyPolls() bool { return p.adapter.OnlyPolls() }

// ListsByWatch is [Adapter.ListsByWatch].
func (p *Probe) ListsByWatch() bool { return p.adapter.ListsByWatch() }

// Notices returns those that the probe's calls have caused.
func (p *Probe) Notices() (texts []string) {
	for _, n := range p.adapter.stats.Notices() {
		texts = append(texts, n.Text)
	}
	return texts
}

// Lookup returns a record, [registry.ErrNotFound] or a [*ProbeFailure].
func (p *Probe) Lookup(ctx context.Context, name string) (*registry.Record, error) {
	a := p.adapter
	if nearPlaceholder.MatchString(name) {
		return nil, registry.ErrNotFound
	}
	ctx, cancel := within(ctx, a.limit(a.options.Timeout))
	defer cancel()
	if a.OnlyPolls() {
		ctx = registry.ReadThroughSince(ctx, p.outdated)
	}
	ctx, _ = registry.MeterAge(ctx) // so that one download may answer for all names
	rec, err := a.lookUp(ctx, name, nil)
	switch {
	case err == nil:
		a.settle(rec, nil)
		return rec, nil
	case errors.Is(err, registry.ErrNotFound):
		return nil, registry.ErrNotFound
	}
	f := guest.Fail("broken", err)
	errors.As(err, &f)
	said, _ := errors.AsType[*codeError](err)
	return nil, &ProbeFailure{Text: f.Kind + ": " + f.Reason(), Own: f.Kind == "deadline" || isAnswer(f.Kind, said)}
}

// A Census has what a list or a watch gives for each name. The records of a list are empty, and
// one that cannot be read is nil.
type Census map[string]*registry.Record

// List returns the names of the module's list, [errors.ErrUnsupported] or a [*ProbeFailure].
func (p *Probe) List(ctx context.Context) (Census, error) {
	if !p.adapter.Can().List {
		return nil, errors.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, p.adapter.limit(censusTime))
	defer cancel()
	names, err := p.adapter.List(ctx)
	if err != nil {
		return nil, censusFailure(err)
	}
	all, exists := Census{}, &registry.Record{}
	for _, name := range names {
		all[name] = exists
	}
	return all, nil
}

// Watch is [Probe.List] for the first sync of the module's watch.
func (p *Probe) Watch(ctx context.Context) (Census, error) {
	if !p.adapter.Can().Watch {
		return nil, errors.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, p.adapter.limit(censusTime))
	defer cancel()
	all, err := p.adapter.firstSync(ctx)
	switch {
	case err == nil:
		return all, nil
	case p.adapter.DeclinesWatch():
		return nil, errors.ErrUnsupported
	}
	return nil, censusFailure(err)
}

func censusFailure(err error) error {
	if errors.Is(err, errors.ErrUnsupported) {
		return errors.ErrUnsupported
	}
	text, _, _ := strings.Cut(err.Error(), "\n")
	return &ProbeFailure{Text: text, Own: true}
}

// firstSync returns what a watch reports until it says that it has all.
func (a *Adapter) firstSync(ctx context.Context) (Census, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	seen, synced := Census{}, false
	err := a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
		switch {
		case synced:
		case e.Kind == registry.EventSynced:
			synced = true
			stop()
		case e.Kind == registry.EventUpsert, e.Kind == registry.EventUnreadable:
			seen[e.Name] = e.Record
		case e.Kind == registry.EventDelete:
			delete(seen, e.Name)
		}
	})
	if !synced {
		return nil, errors.Join(err, ctx.Err())
	}
	return seen, nil
}

package adapter

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
	"github.com/edgecache/edgecache/registry"
)

// An Adapter is a plugin that answers lookups, like a registry. It implements
// [registry.Source], [registry.Lister] and [registry.Watcher]. Can tells which
// of these its module supports. An Adapter is safe for concurrent use.
type Adapter struct {
	*lineage
	set     *Set
	options Options
	logger  *slog.Logger
	current atomic.Pointer[generation]
	onTrial bool // it runs only for a trial, see Set.scratch

	users    int            // how many callers have opened it and not closed it yet; the set's mu protects it
	changing sync.Mutex     // held during a change of the module, so that there is one at a time
	ending   sync.WaitGroup // replaced generations whose calls have not ended yet

	mu         sync.Mutex // protects the fields below
	generation int
	failed     string // why the last change was refused; "": it was not
	closed     bool
}

// A lineage is shared by an adapter and those that replace it, so that its counts never fall.
// After a return to an earlier version, its lines and failures say what was wrong with the later one.
type lineage struct {
	stats       guest.Stats
	generations atomic.Int64
}

// reload loads the module that is now at the adapter's path, and runs it if it
// has changed. If reload returns an error, the old module goes on.
func (a *Adapter) reload() error {
	a.changing.Lock()
	defer a.changing.Unlock()
	if a.closed { // Close sets closed with both locks held, so one is enough to read it
		return registry.ErrNotFound
	}
	g, err := a.next() // compiling takes long, so mu must not be held
	if g != nil {
		defer a.set.cache.KeepLast(a.options.source(), g.Module)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failed = ""; err != nil {
		a.failed = err.Error()
		return err
	}
	if g != nil {
		a.take(g)
	}
	return nil
}

// take makes g the generation that runs, and ends the old one. mu must be held.
func (a *Adapter) take(g *generation) {
	a.generation = int(a.generations.Add(1))
	a.stats.Begin()
	g.before = a.stats.Called()
	if old := a.current.Swap(g); old != nil {
		old.end() // from here on, no watch begins with it
		a.ending.Go(old.close)
	}
}

// next builds the next generation. It returns nil if that would not differ from
// the one that runs.
func (a *Adapter) next() (*generation, error) {
	f, err := a.set.read(&a.options)
	if err != nil || a.current.Load().runs(f) {
		return nil, err
	}
	return a.build(f.module)
}

// fallBack builds a generation of the module that the adapter ran last, because
// the module that the configuration names was refused.
func (a *Adapter) fallBack(refused error) (g *generation, err error) {
	err = a.set.cache.FallBack(a.options.source(), refused, func(m *guest.Module) (err error) {
		g, err = a.build(m)
		return err
	})
	if err != nil {
		return nil, err
	}
	a.logger.Warn("plugins: an adapter runs the module that it ran last", "registry", a.options.Name, "err", refused)
	a.failed = refused.Error()
	return g, nil
}

// build compiles a module and starts its first instances.
func (a *Adapter) build(m *guest.Module) (*generation, error) {
	if a.lineage == nil { // it replaces no other
		a.lineage = &lineage{}
	}
	out, err := newSender(&m.Manifest, &a.options, &a.stats, a.logger)
	if err != nil {
		return nil, err
	}
	var kept *keep
	if m.Manifest.KV {
		kept = a.set.keep(a.options.Name, a.options.identity(m))
	}
	g, err := newGeneration(&a.options, m, out, kept, a.logger, &a.stats)
	if err == nil && kept != nil {
		a.set.install(a.options.Name, kept)
	}
	return g, err
}

// Can tells what the module supports besides lookups.
func (a *Adapter) Can() registry.Capabilities {
	g := a.current.Load()
	return registry.Capabilities{List: g.offers[guest.ExportList] || g.watches(), Watch: g.watches(), WatchAll: g.watches(), Interval: a.options.Poll + pollTime}
}

// Polls tells the cache that the watch makes calls of its own, and so needs no
// check beside them.
func (a *Adapter) Polls() bool { return true }

// OnlyPolls tells the cache that the module has no lookup. Lookups and lists then read what the
// last poll has brought, or wait for the next one, which the adapter itself times.
func (a *Adapter) OnlyPolls() bool { return a.current.Load().onlyPolls() }

// HangsForPeer takes the cache's word that another member gets no answer. A silence within this
// node's first poll is then no sign of a registry that is only slow.
func (a *Adapter) HangsForPeer() { a.current.Load().poller.distrust() }

// ListsByWatch tells the cache that the list is the state of the watch, so that it costs
// nothing while this node runs the watch.
func (a *Adapter) ListsByWatch() bool {
	g := a.current.Load()
	return g.onlyPolls() || !g.offers[guest.ExportList] && g.watches()
}

// Pause tells the cache how long the watch of a working registry may be silent. A poll may
// take a minute, so the cache must notice by itself that the registry hangs.
func (a *Adapter) Pause() time.Duration { return a.options.Poll }

// DeclinesWatch tells the cache that the watch is silent because the module's
// configuration has no polls, which is no fault.
func (a *Adapter) DeclinesWatch() bool { return a.current.Load().declines.Load() }

// Identity identifies everything that the adapter's records depend on, apart
// from the registry itself.
func (a *Adapter) Identity() string { return a.options.identity(a.current.Load().Module) }

// Close must be called once for each time that the adapter was opened. The last
// call waits for the calls under way, and ends the adapter.
func (a *Adapter) Close() error {
	if !a.set.leave(a) {
		return nil
	}
	a.changing.Lock()
	defer a.changing.Unlock()
	a.mu.Lock()
	a.closed = true
	g := a.current.Load()
	g.end() // from here on, no watch begins with it
	a.mu.Unlock()
	g.close()
	a.ending.Wait()
	return nil
}

// with calls use with an instance that is free, and returns the error of use.
func (a *Adapter) with(ctx context.Context, use func(*instance) error) error {
	var attempts calls.Attempts
	for repeated := false; ; {
		g := a.current.Load()
		i, err := g.acquire(ctx, repeated || attempts.Alone)
		if errors.Is(err, guest.ErrOver) {
			if a.current.Load() != g {
				continue
			}
			err = errClosed
		}
		if err != nil {
			g.unserved.Add(1)
			return err
		}
		if i.hasMovedSockets(ctx) {
			g.pool.Release(i.Instance, false)
			continue
		}
		err = g.sign(i, use(i))
		spoiled := i.spoiled(err)
		repeat := spoiled && !repeated && (i.reused || i.hasOldRoots(0))
		unfit := spoiled || i.abandoned || i.hasOldRoots(time.Second)
		g.pool.Release(i.Instance, survives(err) && !unfit)
		if _, failed := errors.AsType[*guest.Failure](err); failed && ctx.Err() == nil && attempts.Repeat(i.Instance, err) {
			continue
		}
		if !repeat {
			return err
		}
		// A guest stands still between calls, so servers close its connections.
		f, _ := errors.AsType[*guest.Failure](err)
		if said, _ := errors.AsType[*codeError](err); !isAnswer(f.Kind, said) {
			g.dropConnected() // what broke this one has probably broken the others
		}
		if ctx.Err() != nil {
			return err
		}
		repeated = true
	}
}

// spoiled reports whether a call that returned err may have left a socket broken, or
// with the rest of an answer that the next call would take for its own.
func (i *instance) spoiled(err error) bool {
	f, failed := errors.AsType[*guest.Failure](err)
	return failed && f.Kind != "output" && i.touched
}

// A signed is the error of a call, with the generation that made it. Another one may
// have taken over before the error is counted.
type signed struct {
	error
	gen  *generation
	tape *tape // nil: the guest was not called
}

func (s *signed) Unwrap() error { return s.error }

// sign returns the error of an instance's call, which may be nil, as one of this
// generation. It takes the tape of the call from the instance.
func (g *generation) sign(i *instance, err error) error {
	t := i.tape
	if i.tape = nil; err == nil {
		return nil
	}
	if t != nil && t != i.out.tape { // that of a recording goes on
		t.open = nil // a kept tape must not keep the exchanges alive
	}
	return &signed{err, g, t}
}

// survives reports whether an instance may be used again after a call that
// returned err.
func survives(err error) bool {
	f, broken := errors.AsType[*guest.Failure](err)
	return !broken || f.Kind == "guest" || f.Kind == "output"
}

// Status describes the adapter.
func (a *Adapter) Status() registry.PluginStatus {
	a.mu.Lock()
	s := registry.PluginStatus{Name: a.options.Name, Kind: guest.KindAdapter, Generation: a.generation, State: registry.PluginOK, Error: a.failed}
	g := a.current.Load()
	s.Running = g.failures.Counts(a.stats.Called() - g.before + g.unserved.Load())
	a.mu.Unlock()
	if a.stats.Failing() || g.failures.Failing() {
		s.State = registry.PluginFailing
	}
	s.Breaker = "closed" // the registry has a breaker in package cache, and the adapter needs none
	s.Warning = a.warning()
	a.stats.Report(&s)
	g.Module.Report(&s)
	s.Instances, s.Requests, s.Denied = g.pool.Live(), a.stats.Requests.Load(), a.stats.Denied.Load()
	if g.kept != nil {
		s.Kept = g.kept.bytes()
	}
	return s
}

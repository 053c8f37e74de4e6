package micro

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/registry"
)

const (
	// reopenAfter is how long the nodes are left alone after they have refused.
	reopenAfter = time.Second
	// mostLoads bounds the services that one list or watcher loads at a time.
	mostLoads = 16
)

var errStopped = errors.New("the registry is stopped")

// A Registry is a registry of go-micro that reads through edgecache, and writes to
// the registry that it wraps. It is safe for concurrent use.
type Registry struct {
	microRegistry // also for String: go-micro replaces a registry that its flag --registry does not name

	addresses string
	o         options
	near      atomic.Pointer[client.Near[document]]
	writes    writes
	names     names
	watchers  watchers

	ctx  context.Context // ends with Stop
	stop context.CancelFunc

	mu      sync.Mutex // protects the fields below, and changes of near
	refusal error      // why near could not be opened
	refused time.Time
}

// New returns a registry that reads from the first node that it can reach. The
// addresses of the nodes are separated by commas. New does not connect yet, so the
// first lookup reports a bad address or option.
func New(wrapped microRegistry, addresses string, opts ...Option) *Registry {
	r := &Registry{microRegistry: wrapped, addresses: addresses, watchers: watchers{began: time.Now()}}
	for _, option := range opts {
		option(&r.o)
	}
	r.o.maxBytes = cmp.Or(r.o.maxBytes, defaultMaxBytes)
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// Stop stops all watchers and closes the connections to the nodes. GetService goes
// on answering with what is in memory.
func (r *Registry) Stop() {
	r.stop()
	r.mu.Lock()
	defer r.mu.Unlock()
	if near := r.near.Load(); near != nil {
		near.Close()
	}
}

// open returns the near cache, which the first call opens.
func (r *Registry) open() (*client.Near[document], error) {
	if near := r.near.Load(); near != nil {
		return near, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch near := r.near.Load(); {
	case near != nil:
		return near, nil
	case r.ctx.Err() != nil:
		return nil, errStopped
	case time.Since(r.refused) < reopenAfter:
		return nil, r.refusal
	}
	near, err := client.OpenNear[document](r.addresses, client.NearOptions{
		Registry: r.o.registry, Kind: registry.KindService, Client: r.o.client, MaxBytes: r.o.maxBytes, Shared: true,
	})
	if err != nil {
		r.refusal, r.refused = err, time.Now()
		return nil, err
	}
	near.Notify(func(name string) {
		r.names.changed(name)
		r.watchers.changed(name)
	})
	r.near.Store(near)
	return near, nil
}

// A state is what the process knows of one name.
type state struct {
	*snapshot       // has no entries if there is no such service; nil if err is set
	err       error // why nothing is known
	unsettled bool  // a better answer may come without a report of a change
}

// state returns what the nodes say of a name, with the program's own writes that
// the answer may lack.
func (r *Registry) state(ctx context.Context, name string) state {
	near, err := r.open()
	if err != nil {
		return state{err: err, unsettled: true}
	}
	s := r.read(ctx, near, name)
	if s.err != nil || !s.unsettled || !r.writes.overdue(name) {
		return s
	}
	select {
	case <-near.Refresh(name):
		return r.read(ctx, near, name)
	case <-time.After(settleFor):
		return s
	}
}

func (r *Registry) read(ctx context.Context, near *client.Near[document], name string) state {
	var began time.Time // zero: the program has no unsettled writes of the name
	if r.writes.has(name) {
		began = time.Now()
	}
	d, fresh, err := near.Get(ctx, name)
	if err != nil {
		p, _ := errors.AsType[*client.Problem](err)
		switch {
		case p != nil && p.Kind() == "not-found", name == "":
			d.snapshot = &snapshot{name: name}
		case p != nil && p.Kind() == "no-document":
			return state{err: fmt.Errorf("%s has no document, so the node needs `documents: true`, or %w", name, errForeign)}
		default:
			return state{err: err, unsettled: !isHidden(err)}
		}
	}
	s, pending := d.only(name), false
	if !began.IsZero() {
		s, pending = r.writes.apply(s, began.Add(-fresh.Age))
	}
	return state{snapshot: s, unsettled: fresh.Stale || pending}
}

// isHidden reports whether an error says that a name is none of this program's
// services, rather than that something has failed.
func isHidden(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && p.Kind() == "denied" || errors.Is(err, errForeign)
}

// states returns the state of each name.
func (r *Registry) states(ctx context.Context, names []string) []state {
	states := make([]state, len(names))
	var next atomic.Int64
	var wg sync.WaitGroup
	for range min(len(names), mostLoads) {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(names); i = int(next.Add(1)) - 1 {
				states[i] = r.state(ctx, names[i])
			}
		})
	}
	wg.Wait()
	return states
}

// GetService returns one service for each version of a name. While the nodes or the
// registry fail, it returns the last answer. The error is go-micro's ErrNotFound only
// if the registry has no such service. As with go-micro's cache, the caller may change
// services, nodes and endpoints, but without [WithOwnMetadata] not their maps and values.
func (r *Registry) GetService(name string) ([]*service, error) {
	s := r.state(r.ctx, name)
	switch {
	case s.err != nil:
		return nil, fmt.Errorf("edgecache: %w", s.err)
	case len(s.versions) == 0:
		return nil, errNotFound
	}
	r.watchers.handOut(s.snapshot)
	return copyServices(s.versions, !r.o.own), nil
}

// ListServices returns one service for each version of each name, sorted by name. A
// service that cannot be loaded at present has only its name.
func (r *Registry) ListServices() ([]*service, error) {
	names, err := r.list(r.ctx)
	if err != nil {
		return nil, fmt.Errorf("edgecache: %w", err)
	}
	services, began := make([]*service, 0, len(names)), time.Now()
	for i, s := range r.states(r.ctx, names) {
		switch {
		case s.err == nil && len(s.entries) == 0 && !s.unsettled:
			r.names.forget(names[i], began)
		case s.err == nil:
			services = append(services, copyServices(s.versions, !r.o.own)...)
		case !isHidden(s.err):
			services = append(services, &service{Name: names[i]})
		}
	}
	return services, nil
}

// list returns the sorted names of all services, and perhaps some that are gone.
func (r *Registry) list(ctx context.Context) ([]string, error) {
	if _, err := r.open(); err != nil {
		return nil, err
	}
	names, err := r.names.all(func() ([]string, bool, error) { return askForNames(ctx, r.addresses, r.o, r.names.need()) })
	if err != nil {
		return nil, err
	}
	names = append(names, r.writes.names()...)
	slices.Sort(names)
	return slices.Compact(names), nil
}

// Register registers with the wrapped registry. Once it has succeeded, this Registry
// returns the nodes, even if edgecache has not heard of them yet.
func (r *Registry) Register(s *service, opts ...registerOption) error {
	return r.wrote(s, false, r.microRegistry.Register(s, opts...))
}

// Deregister deregisters from the wrapped registry. Once it has succeeded, this
// Registry no longer returns the nodes.
func (r *Registry) Deregister(s *service) error {
	return r.wrote(s, true, r.microRegistry.Deregister(s))
}

func (r *Registry) wrote(s *service, gone bool, err error) error {
	if err == nil && s != nil && s.Name != "" {
		r.writes.note(entriesOf(copyServices([]*service{s}, false)[0]), gone)
		r.watchers.changed(s.Name)
	}
	return err
}

package a2a

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A Source reads the cards of agents. It is safe for concurrent use.
type Source struct {
	options    Options
	agents     map[string]*agent // those that the operator names
	directory  directory
	transports *transports

	wholeEvery time.Duration // see the constant
	whole      sync.Map      // from the name of an agent to the time at which it last sent its whole card, if its ETag is weak
}

// New returns a source, or an error that names all mistakes in o. It opens no
// connection.
func New(o Options) (*Source, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	s := &Source{options: o, wholeEvery: wholeEvery, directory: directory{turn: make(chan struct{}, 1)}}
	var err error
	if s.agents, err = o.agents(); err != nil {
		return nil, err
	}
	if s.directory.roots, err = o.catalogs(); err != nil {
		return nil, err
	}
	if s.transports, err = newTransports(&o); err != nil {
		return nil, err
	}
	return s, nil
}

// Can implements registry.Source.
func (s *Source) Can() registry.Capabilities {
	return registry.Capabilities{List: true, WatchList: true}
}

// Identity identifies the agents, the catalogues and what they may name. Records
// from a source with another identity are stale.
func (s *Source) Identity() string {
	o := &s.options
	return outbound.Identity(mappingVersion, o.Agents, o.Catalogs, o.Allow, outbound.TLS(o.TLS).ShortIdentity(), o.Documents)
}

// Resolved returns the values of the agents' headers, with the secrets that they
// refer to. Nodes with different values may get different cards.
func (s *Source) Resolved() (values []string) {
	for _, a := range s.options.Agents {
		values = append(values, a.credentials().Resolved()...)
	}
	return values
}

// HasOwnLogin tells the cache whether an agent gets credentials that no other gets.
func (s *Source) HasOwnLogin(name string) bool {
	a := s.agents[name]
	return a != nil && (a.credentials.TokenFile != "" || len(a.credentials.Headers) > 0)
}

// Close closes idle connections. Running lookups end with their context.
func (s *Source) Close() error {
	s.transports.close()
	return nil
}

func (s *Source) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.options.Timeout > 0 {
		return context.WithTimeout(ctx, s.options.Timeout)
	}
	return ctx, func() {}
}

// Excludes implements [registry.Excluder].
func (s *Source) Excludes(name string) bool {
	return s.agents[name] == nil && len(s.directory.roots) == 0
}

// Lookup implements [registry.Source]. All its errors concern one agent alone,
// because agents have nothing to do with each other.
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	ctx, cancel := s.bounded(ctx)
	defer cancel()
	before := s.directory.newest.Load()
	a, err := s.find(ctx, name)
	var r result
	switch {
	case err != nil:
		return nil, err
	case a == nil:
		return nil, fmt.Errorf("registry %s: no such agent: %w", s.options.Name, registry.ErrNotFound)
	case a.card != nil:
		if r = s.embedded(a, have); !a.from.stale && s.directory.newest.Load() == before {
			registry.Spare(ctx)
		}
	default:
		r = s.fetched(ctx, a, have)
	}
	if a.from.stale { // the catalogue may have withdrawn the agent, or name another card
		r.evidence = r.evidence.And(a.from.evidence)
	}
	if r.failure() == nil {
		registry.Attest(ctx, r.evidence)
	}
	if r.err != nil {
		return nil, r.err
	}
	return r.rec, nil
}

// List implements [registry.Lister]. If a catalogue cannot be read, the list has
// the agents that it last had.
func (s *Source) List(ctx context.Context) ([]string, error) {
	ctx, cancel := s.bounded(ctx)
	defer cancel()
	names := slices.Collect(maps.Keys(s.agents))
	if len(s.directory.roots) == 0 {
		return names, nil
	}
	l, err := s.listing(ctx)
	if err != nil {
		return nil, err
	}
	registry.Attest(ctx, l.evidence)
	for name := range l.agents {
		names = append(names, name)
	}
	if len(l.missing) == 0 {
		return names, nil
	}
	err = errors.Join(l.missing...)
	if len(names) > 0 {
		err = fmt.Errorf("%w: %w", registry.ErrIncomplete, err)
	}
	return names, &registry.UpstreamError{Registry: s.options.Name, NameOnly: true, Err: err}
}

// WatchList implements [registry.ListWatcher] by reading the catalogues every
// Poll or a little later.
func (s *Source) WatchList(ctx context.Context, emit func(names []string)) error {
	put := watch.Lists(emit)
	poll := func() error {
		names, err := s.List(ctx)
		if err == nil {
			slices.Sort(names)
			put(names)
		}
		return err
	}
	for {
		if err := watch.Poll(ctx, poll); err != nil {
			return err
		}
		if err := retry.Sleep(ctx, s.options.Poll+rand.N(s.options.Poll/10+1)); err != nil {
			return err
		}
	}
}

// Restricted implements [registry.RestrictedLister]. It returns the entries of
// catalogues that nobody can read.
func (s *Source) Restricted() error {
	l := s.directory.newest.Load()
	if l == nil || l.number == 0 {
		return nil
	}
	return fmt.Errorf("%d left out of the entries of catalogues: %w", l.number, errors.Join(l.leftOut...))
}

// UnmatchedOptions returns the entries of allow that no request has matched.
func (s *Source) UnmatchedOptions() []registry.Unmatched {
	return unmatched.Values("allow", s.transports.rules.Unused())
}

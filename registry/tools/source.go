package tools

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// A Source asks MCP servers for their tools. It is safe for concurrent use.
type Source struct {
	options Options
	reach   *reach
	slots   chan struct{} // has a value for each server that is being asked
	streams chan struct{} // has a value for each server that may announce changes
	lines   lines

	described registry.Owner // of what describedIn keeps with the entries of Options.From
}

// New returns a source, or an error that names all mistakes in o. It opens no
// connection.
func New(o Options) (*Source, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	r, err := newReach(&o)
	if err != nil {
		return nil, err
	}
	return &Source{
		options: o, reach: r, lines: lines{byName: map[string]*line{}},
		slots: make(chan struct{}, o.Connections), streams: make(chan struct{}, o.Streams),
	}, nil
}

// Can implements [registry.Source]. A name that vanishes was removed by the
// operator or by the registry that lists the servers, and never by an outage.
func (s *Source) Can() registry.Capabilities {
	return registry.Capabilities{List: true, WatchList: true, Watch: s.options.Streams > 0, PushEmpty: true,
		Parallel: s.options.Connections}
}

// Polls tells the cache that freshness rests on calls and not on the watch, so
// the servers need no further checks.
func (s *Source) Polls() bool { return true }

// Identity identifies the servers and the credentials.
func (s *Source) Identity() string { return s.options.identity() }

// Close closes idle connections. Running lookups end with their context.
func (s *Source) Close() error {
	s.reach.close()
	return nil
}

// Excludes implements [registry.Excluder].
func (s *Source) Excludes(name string) bool {
	return s.options.From == "" && !slices.ContainsFunc(s.options.Servers, func(own Server) bool { return own.Name == name })
}

// HasOwnLogin tells the cache whether a server gets credentials that no other gets.
func (s *Source) HasOwnLogin(name string) bool {
	return slices.ContainsFunc(s.options.Servers, func(own Server) bool {
		return own.Name == name && (own.TokenFile != "" || len(own.Headers) > 0)
	})
}

// Lookup implements [registry.Source]. All its errors are about this one server.
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	to, err := s.find(ctx, name)
	if errors.Is(err, registry.ErrNotFound) {
		s.lines.forget(name)
		registry.Attest(ctx, to.evidence)
		return nil, err
	} else if err != nil {
		return nil, s.failed(ctx, fmt.Errorf("%s: %w", s.options.From, err))
	}
	rec, err := s.ask(ctx, to)
	if err != nil {
		return nil, s.failed(ctx, err)
	}
	registry.Attest(ctx, to.evidence)
	if have != nil && !have.Revision.Incomplete() && len(rec.DataErrors) == 0 && bytes.Equal(have.Document, rec.Document) &&
		slices.EqualFunc(have.Instances, rec.Instances, sameURL) { // the server may have moved
		return nil, &registry.NotModified{Wishes: rec.Wishes}
	}
	return rec, nil
}

func sameURL(a, b registry.Instance) bool { return a.Main().URL == b.Main().URL }

// ask asks a server for its tools, once a connection is free.
func (s *Source) ask(ctx context.Context, to *target) (*registry.Record, error) {
	if to.described != nil {
		return to.describedRecord(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.options.Timeout)
	defer cancel()
	l := s.lines.of(to.Name)
	if err := l.take(ctx); err != nil {
		return nil, err
	}
	defer l.give()
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		return nil, fmt.Errorf("not asked: all %d connections are in use; raise connections: %w", s.options.Connections, ctx.Err())
	}
	if l.open != nil {
		rec, err := s.askIn(ctx, l.open, to)
		if err == nil || errors.Is(ctx.Err(), context.Canceled) {
			return rec, err
		}
		l.open.close() // the server may have forgotten the session, and the watch begins another
		if l.open = nil; ctx.Err() != nil {
			return nil, err
		}
	}
	t, err := s.begin(ctx, to, l)
	if err != nil {
		return nil, err
	}
	defer t.close(ctx)
	rec, err := t.record(ctx, to.Name)
	if err != nil {
		l.shunned = t.remote.URL
	}
	return rec, err
}

// askIn asks for the tools in the session that is open.
func (s *Source) askIn(ctx context.Context, open *session, to *target) (*registry.Record, error) {
	if !slices.Contains(to.remotes, open.talk.remote) {
		return nil, errors.New("the server has moved")
	}
	header, err := s.header(ctx, to)
	if err != nil {
		return nil, err
	}
	return open.borrow(header).record(ctx, to.Name)
}

// failed returns the error for a server that could not be asked. The engine does
// not repeat a call at once that ran out of time, because a server that hangs
// would hold up the others.
func (s *Source) failed(ctx context.Context, err error) error {
	up := &registry.UpstreamError{Registry: s.options.Name, NameOnly: true, Err: err}
	if refused, ok := errors.AsType[*refusal](err); ok {
		up.Status, up.RetryAfter = refused.status, refused.retryAfter
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(ctx.Err(), context.DeadlineExceeded) {
		up.Timeout, up.RetryAfter = true, max(up.RetryAfter, time.Second)
	}
	return up
}

// Resolved returns the values of the servers' headers, with the secrets that
// they refer to. Nodes with different values may get different tools.
func (s *Source) Resolved() (values []string) {
	for _, server := range s.options.Servers {
		values = append(values, server.credentials().Resolved()...)
	}
	return values
}

// UnmatchedOptions returns the entries of allow that no request has matched.
func (s *Source) UnmatchedOptions() []registry.Unmatched {
	return unmatched.Values("allow", s.reach.rules.Unused())
}

package tools

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/paging"
	"github.com/edgecache/edgecache/internal/retry"
	"github.com/edgecache/edgecache/internal/watch"
	"github.com/edgecache/edgecache/registry"
)

// A target is a server to ask.
type target struct {
	Server
	listed bool // a registry names it, and not the operator
}

// find returns the server with this name. Its error matches
// registry.ErrNotFound if there is none, or none that can be asked.
func (s *Source) find(ctx context.Context, name string) (*target, error) {
	for i := range s.options.Servers {
		if s.options.Servers[i].Name == name {
			return &target{Server: s.options.Servers[i]}, nil
		}
	}
	if s.options.From == "" {
		return nil, registry.ErrNotFound
	}
	rec, err := s.listedServer(ctx, name)
	if err != nil {
		return nil, err
	}
	remote, ok := remoteOf(rec)
	if !ok {
		return nil, registry.ErrNotFound
	}
	return &target{Server: Server{Name: name, URL: remote.URL, Transport: remote.Protocol}, listed: true}, nil
}

// listedServer returns what the registry of Options.From says of a server.
func (s *Source) listedServer(ctx context.Context, name string) (*registry.Record, error) {
	a, err := s.options.Engine().Lookup(ctx, &registry.Query{Registry: s.options.From, Name: name, MaxAge: -1, Select: registry.DefaultSelect})
	if errors.Is(err, registry.ErrNotFound) {
		return nil, registry.ErrNotFound
	}
	return a.Record, err
}

// remoteOf returns the endpoint at which a server can be asked. A server that
// runs on the client's machine has none.
func remoteOf(rec *registry.Record) (registry.Endpoint, bool) {
	for _, protocol := range []string{transportStreamable, transportSSE} {
		for i := range rec.Instances {
			if e := rec.Instances[i].Main(); e.Protocol == protocol && checkURL(e.URL) == nil {
				return e, true
			}
		}
	}
	return registry.Endpoint{}, false
}

// List implements [registry.Lister]. It leaves out servers that run on the
// client's machine, because nobody can ask them over a network.
func (s *Source) List(ctx context.Context) ([]string, error) {
	var names []string
	for i := range s.options.Servers {
		names = append(names, s.options.Servers[i].Name)
	}
	if s.options.From == "" {
		return names, nil
	}
	read := func(q *registry.NamesQuery) (registry.NamesPage, error) { return s.options.Engine().Names(ctx, q) }
	for page, err := range paging.Names(registry.NamesQuery{Registry: s.options.From}, read) {
		if err != nil {
			return names, fmt.Errorf("%w: %s: %w", registry.ErrIncomplete, s.options.From, err)
		}
		for _, row := range page.Rows {
			if s.canAsk(ctx, row.Name) {
				names = append(names, strings.Clone(row.Name))
			}
		}
		if !page.More && !page.Complete {
			return names, fmt.Errorf("%w: that of %s is not", registry.ErrIncomplete, s.options.From)
		}
	}
	return names, nil
}

// canAsk reports whether a server of Options.From may have a remote endpoint. If
// the registry cannot say, a later lookup will find out.
func (s *Source) canAsk(ctx context.Context, name string) bool {
	if !registry.MatchAny(s.options.Services, name) {
		return false
	}
	if ctx.Err() != nil || slices.ContainsFunc(s.options.Servers, func(own Server) bool { return own.Name == name }) {
		return true
	}
	rec, err := s.listedServer(ctx, name)
	if err != nil {
		return !errors.Is(err, registry.ErrNotFound)
	}
	_, ok := remoteOf(rec)
	return ok
}

const (
	aliveEvery = 30 * time.Second // how often WatchList gives a sign of life
	settle     = time.Second      // how long WatchList gathers changes before it lists the names again
)

// WatchList implements [registry.ListWatcher].
func (s *Source) WatchList(ctx context.Context, emit func([]string)) error {
	var changes registry.Subscription
	var wake <-chan struct{}
	if s.options.From != "" {
		all := ""
		changes = s.options.Engine().Subscribe(registry.Subscribe{Registry: s.options.From, Prefix: &all})
		defer changes.Close()
		wake = changes.Wake()
	}
	put := watch.Lists(emit)
	for {
		if changes != nil {
			changes.Take(nil)
		}
		names, err := s.List(ctx)
		if err != nil {
			return &registry.UpstreamError{Registry: s.options.Name, Harmless: true, Err: err}
		}
		put(names)
		if !awaitChange(ctx, wake, func() { emit(nil) }) {
			return ctx.Err()
		}
	}
}

// awaitChange returns a moment after something came from wake, so that changes
// that come together are handled together. Until then it calls alive again and
// again. It returns false if ctx ended before.
func awaitChange(ctx context.Context, wake <-chan struct{}, alive func()) bool {
	ticker := time.NewTicker(aliveEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-ticker.C:
			alive()
		case <-wake:
			return retry.Sleep(ctx, settle) == nil
		}
	}
}

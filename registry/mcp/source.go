// Package mcp is the adapter for registries of MCP servers that speak the API
// of the official one. It keeps a copy of the whole registry, because the
// official registry takes seconds to answer and promises no uptime.
//
// # How the copy is kept in step
//
// The first scan reads all pages. It may take hours, and goes on after a restart
// where it was. From then on the source asks for changes every few minutes, and
// scans the registry again once a day to find what nobody announced. The calls
// of Watch and WatchList do this work: one of them at a time. Without any, each
// lookup asks the registry.
//
// # What counts as an answer
//
// While the registry answers, lookups come from the copy, whose age is at most
// twice Options.Interval. During the first scan, the registry is asked for a name
// that the copy lacks. If the registry fails, the source answers from the copy
// only if the caller takes the age of that into account, see [registry.Aged].
// After a restart, the copy on disk is as good as the one in memory was.
package mcp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// A Source answers lookups from the copy of one registry. It is safe for
// concurrent use.
type Source struct {
	o       Options
	client  *fetch.Client
	servers *servers
	state   *state
	told    told

	api atomic.Pointer[string] // the version of the API that the registry has; nil: not known yet

	restore sync.Once     // reads the journal
	taking  sync.Mutex    // puts answers into the copy and the journal in the same order; protects journal
	journal *journal      // nil: the copy is in memory only
	single  chan struct{} // holds a value for each question for a single server

	asking   chan struct{} // holds a value while changes are asked for; protects the fields below
	asked    time.Time     // when the last such question began
	askedErr error         // its result

	following chan struct{}   // holds a value while somebody keeps the copy in step; protects the fields below
	cursors   map[string]bool // those of the scan under way
	lacked    map[string]bool // names that the last scan had not seen, and that stayed
	followers atomic.Int32    // number of watches
}

// mostSingle is how many single servers are asked for at the same time.
const mostSingle = 8

// New returns a source, or an error that names all mistakes in o. It opens
// neither a connection nor a file.
func New(o Options) (*Source, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	token, err := o.token().Renewed(o.Logger.With("registry", o.Name))
	if err != nil {
		return nil, err
	}
	s := &Source{o: o, servers: newServers(int64(o.MaxBytes)), state: newState(),
		single: make(chan struct{}, mostSingle), asking: make(chan struct{}, 1), following: make(chan struct{}, 1), cursors: map[string]bool{}}
	if o.Directory != "" {
		s.journal = &journal{dir: o.Directory, of: o.identity()}
	}
	f := o.fetch()
	f.Header = func(h http.Header) { outbound.Authorize(h, o.Headers, token.Get()) }
	s.client, err = fetch.New(f)
	return s, err
}

// Can implements registry.Source. The registry marks what it deletes, so a name
// that the copy lacks is gone.
func (s *Source) Can() registry.Capabilities {
	return registry.Capabilities{List: true, Watch: true, WatchAll: true, WatchList: true, PushEmpty: true, Local: true, Replica: true, Interval: s.o.Interval}
}

// Identity identifies the address and the credentials. Records from a source
// with another identity are stale.
func (s *Source) Identity() string { return s.o.identity() }

// Close closes the copy on disk and idle connections. Watches end with their
// context.
func (s *Source) Close() error {
	s.client.Close()
	s.taking.Lock()
	defer s.taking.Unlock()
	return s.journal.close()
}

// open reads the copy from disk, the first time it is called.
func (s *Source) open() {
	s.restore.Do(func() {
		s.taking.Lock()
		defer s.taking.Unlock()
		s.logDisk(s.journal.read(func(n note, body []byte) {
			a := &answer{}
			if len(body) > 0 {
				var err error
				if a, err = parse(body); err != nil {
					return // it could be read before
				}
			}
			_, _ = s.learn(n, a.elements, time.UnixMilli(n.Sent)) // if there is too much, the next scan says so
		}))
		st := s.state
		st.mu.Lock()
		defer st.mu.Unlock()
		st.contacts = 0
		if st.complete && !st.scanning && len(st.missing) == 0 {
			st.tasks[taskScan].at = st.began.Add(s.o.Rescan)
		}
	})
}

// Lookup implements [registry.Source].
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	came := time.Now()
	age, err := s.current(ctx, name)
	age = sinceThen(age, came)
	if err != nil && (registry.IsReadThrough(ctx) || age == longAgo || !registry.Aged(ctx, age)) {
		return nil, err
	}
	if err == nil {
		registry.Aged(ctx, age)
	}
	rec, found := s.servers.record(name, have)
	switch {
	case !found && err != nil && !s.state.view().complete:
		return nil, err
	case !found:
		return nil, fmt.Errorf("registry %s: %s: %w", s.o.Name, name, registry.ErrNotFound)
	case rec != nil:
		return rec, nil
	}
	return nil, registry.ErrNotModified
}

// sinceThen returns how old something was at a time in the past, if it has the
// given age now.
func sinceThen(age time.Duration, then time.Time) time.Duration { return max(age-time.Since(then), 0) }

// late reports whether the copy is older than a caller accepts who knows when
// the registry last changed.
func (s *Source) late(ctx context.Context) bool {
	since := registry.WantedSince(ctx)
	most := time.Since(since) // before the copy's age is read, so that no older copy will do
	return !since.IsZero() && s.state.view().age > most
}

// current makes sure that the copy may answer for a name, and returns how old
// it is. With an error, the copy is as it was.
func (s *Source) current(ctx context.Context, name string) (time.Duration, error) {
	s.open()
	late, v := s.late(ctx), s.state.view()
	fresh := !late && (registry.IsReadThrough(ctx) || s.followers.Load() > 0 && v.age <= 2*s.o.Interval)
	switch {
	case fresh && (v.complete || s.servers.has(name)):
		return v.age, nil
	case v.complete && !v.plain:
		err := s.changes(ctx)
		if v = s.state.view(); err != nil || !v.plain { // the answer may have shown that the registry is plain
			return v.age, err
		}
	}
	if err := s.askServer(ctx, name); err != nil {
		return v.age, err
	}
	return 0, nil
}

// List implements [registry.Lister]. During the first scan, the list has the
// names found so far.
func (s *Source) List(ctx context.Context) ([]string, error) {
	s.open()
	came := time.Now()
	err := s.catchUp(ctx)
	v := s.state.view()
	switch {
	case !v.complete && err == nil:
		err = errors.New("the first scan goes on")
		fallthrough
	case !v.complete:
		names := s.servers.names()
		return names, fmt.Errorf("%w: %d servers are known so far: %w", registry.ErrIncomplete, len(names), err)
	case !registry.Aged(ctx, sinceThen(v.age, came)) && err != nil:
		return nil, err
	}
	return s.servers.names(), nil
}

// catchUp brings the copy up to date, unless a watch keeps it in step.
func (s *Source) catchUp(ctx context.Context) error {
	v := s.state.view()
	if s.followers.Load() > 0 && (!v.complete || v.plain || v.age <= 2*s.o.Interval && !s.late(ctx)) {
		return v.err
	}
	if v.complete && !v.plain {
		if err := s.changes(ctx); err != nil || !s.state.view().plain {
			return err
		}
	}
	select {
	case s.following <- struct{}{}:
		defer func() { <-s.following }()
	case <-ctx.Done():
		return s.fail(ctx.Err())
	}
	for before := s.state.view().contacts; ; {
		if err := s.scan(ctx); err != nil {
			return err
		}
		if v := s.state.view(); v.complete && v.contacts > before {
			return nil
		}
	}
}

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
// lookup asks the registry. The first list waits for the scan for up to the timeout.
//
// The source finds out by itself whether a registry has only /v0, cannot report
// changes, or does not mark deletions.
//
// # What counts as an answer
//
// While the registry answers, lookups come from the copy, whose age is at most
// twice Options.Interval. During the first scan, the registry is asked for a name
// that the copy lacks. If the registry fails, the source answers from the copy
// only if the caller takes the age of that into account, see [registry.Attest].
// After a restart, the copy on disk is stale until the registry confirms it.
package mcp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// A Source answers lookups from the copy of one registry. It is safe for
// concurrent use.
type Source struct {
	o         Options
	client    *fetch.Client
	token     *outbound.Renewed
	servers   *servers
	state     *state
	told      told
	omissions omissions

	api atomic.Pointer[string] // the version of the API that the registry has; nil: not known yet

	restore sync.Once     // reads the journal
	taking  sync.Mutex    // puts answers into the copy and the journal in the same order; protects journal
	journal *journal      // nil: the copy is in memory only
	single  chan struct{} // holds a value for each question for a single server

	asking   chan struct{} // holds a value while changes are asked for; protects the fields below
	asked    time.Time     // when the last such question began
	askedErr error         // its result

	following chan struct{}   // holds a value while somebody keeps the copy in step; protects the fields below
	pages     pages           // of the scan under way
	lacked    map[string]bool // names that the last scan had not seen, and that stayed
	followers atomic.Int32    // number of watches
	longScan  atomic.Bool     // the first scan takes longer than a list may wait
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
	s := &Source{o: o, token: token, servers: newServers(int64(o.MaxBytes)), state: newState(),
		single: make(chan struct{}, mostSingle), asking: make(chan struct{}, 1), following: make(chan struct{}, 1), pages: pages{read: true}}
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
			p := proof{registry.Evidence{Asked: time.UnixMilli(n.Sent), Stale: n.Stale}, time.UnixMilli(n.Date)}
			_, _ = s.learn(n, a.elements, p) // if there is too much, the next scan says so
		}))
		st := s.state
		st.mu.Lock()
		defer st.mu.Unlock()
		st.contacts, st.confirmed.Stale = 0, !st.confirmed.Asked.IsZero()
		if now := time.Now(); st.scanned.Asked.After(now) { // the wall clock was set back
			st.scanned.Asked = now
		}
		if st.complete && !st.scanning && len(st.missing) == 0 {
			st.tasks[taskScan].at = st.scanned.Asked.Add(s.o.Rescan)
		}
	})
}

// Lookup implements [registry.Source].
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	v, single, err := s.current(ctx, name)
	if err != nil && (registry.IsReadThrough(ctx) || v.age == longAgo) {
		return nil, err
	}
	if !single && !registry.Attest(ctx, v.evidence) && err != nil {
		return nil, err
	}
	rec, found := s.servers.record(name, have)
	switch {
	case !found && err != nil && !v.complete:
		return nil, err
	case !found:
		return nil, fmt.Errorf("registry %s: %s: %w", s.o.Name, name, registry.ErrNotFound)
	case rec != nil:
		return rec, nil
	}
	return nil, registry.ErrNotModified
}

// late reports whether the copy is older than a caller accepts who knows when
// the registry last changed.
func (s *Source) late(ctx context.Context) bool {
	since := registry.WantedSince(ctx)
	most := time.Since(since) // before the copy's age is read, so that no older copy will do
	v := s.state.view()
	return !since.IsZero() && (v.age > most || v.evidence.Stale)
}

// hurried ends the source's own back-off if the call is a try, and reports whether it did. A watch
// then asks the registry, so the caller need not.
func (s *Source) hurried(ctx context.Context) bool { return watch.IsTry(ctx) && s.state.hurry() }

// current makes sure that the copy may answer for a name, and returns its state.
// single says that the registry was just asked for this name alone. With an
// error, the copy is as it was.
func (s *Source) current(ctx context.Context, name string) (v view, single bool, err error) {
	s.open()
	late, v := s.late(ctx), s.state.view()
	keptInStep := s.hurried(ctx) || v.age <= 2*s.o.Interval
	fresh := !late && (registry.IsReadThrough(ctx) || s.followers.Load() > 0 && keptInStep)
	mayBeHidden := false // a new login works, but has not shown that it may see the name
	switch {
	case v.evidence.Stale && v.evidence.Relayed && !s.servers.has(name): // a parent node may know more of one name than its list says
	case fresh && (v.complete || s.servers.has(name)):
		return v, false, nil
	case v.complete && !v.plain:
		err := s.changes(forCopy(ctx))
		// The answer may have shown that the registry is plain. A cache in between
		// may renew one name on demand, and not its list.
		v = s.state.view()
		mayBeHidden = err == nil && s.servers.has(name) && s.isOfFormerLogin()
		if err != nil || !mayBeHidden && !v.plain && !(v.evidence.Relayed && s.late(ctx)) {
			return v, false, err
		}
	}
	err = s.askServer(ctx, name)
	if mayBeHidden && isForbidden(err) {
		err = s.drop(name)
	}
	return v, err == nil, err
}

// forCopy returns a context for questions whose answers go into the copy. The
// caller is told the age of the copy, and not that of each answer.
func forCopy(ctx context.Context) context.Context {
	ctx, _ = registry.MeterAge(ctx)
	return ctx
}

// List implements [registry.Lister]. If the first scan fails or does not end in
// time, the list has the names found so far.
func (s *Source) List(ctx context.Context) ([]string, error) {
	s.open()
	err := s.catchUp(forCopy(ctx))
	v := s.state.view()
	attested := registry.Attest(ctx, v.evidence)
	switch {
	case !v.complete && err == nil:
		err = errors.New("the first scan goes on")
		fallthrough
	case !v.complete:
		names := s.servers.names()
		return names, fmt.Errorf("%w: %d servers are known so far: %w", registry.ErrIncomplete, len(names), err)
	case !attested && err != nil:
		return nil, err
	}
	return s.servers.names(), nil
}

// awaitFirstScan waits while a watch makes the first scan, and reports whether
// there is a watch. A scan may take hours, so once a caller has waited in vain,
// the next ones do not.
func (s *Source) awaitFirstScan(ctx context.Context) (v view, followed bool) {
	for {
		v, followed = s.state.view(), s.followers.Load() > 0
		if !followed || v.complete || v.err != nil || s.longScan.Load() {
			return v, followed
		}
		select {
		case <-v.news:
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				s.longScan.Store(true)
			}
			return v, followed
		}
	}
}

// catchUp brings the copy up to date, unless a watch keeps it in step.
func (s *Source) catchUp(ctx context.Context) error {
	v, followed := s.awaitFirstScan(ctx)
	keptInStep := s.hurried(ctx) || v.age <= 2*s.o.Interval
	if followed && (!v.complete || v.plain || keptInStep && !s.late(ctx)) {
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
	if !v.complete && s.state.view().complete { // somebody else has made the first scan meanwhile
		return nil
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

// Servers returns what chooses among the addresses.
func (s *Source) Servers() *outbound.Servers { return s.client.Servers() }

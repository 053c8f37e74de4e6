package tools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// A target is a server to ask.
type target struct {
	Server
	remotes  []remote          // where it can be asked, the preferred one first
	listed   bool              // a registry names it, and not the operator
	evidence registry.Evidence // of that registry's answer, if it is stale

	described []byte // the document of its tools, if that registry has them; then nobody asks the server
}

// A remote is one address of a server.
type remote struct{ URL, Transport string }

// find returns the server with this name. Its error matches
// registry.ErrNotFound if there is none, or none that can be asked. Then the target
// has only evidence.
func (s *Source) find(ctx context.Context, name string) (*target, error) {
	for _, own := range s.options.Servers {
		if own.Name == name {
			return &target{Server: own, remotes: []remote{{own.URL, own.Transport}}}, nil
		}
	}
	if s.options.From == "" {
		return &target{}, registry.ErrNotFound
	}
	return s.findListed(ctx, name)
}

// findListed is find for the servers of Options.From.
func (s *Source) findListed(ctx context.Context, name string) (*target, error) {
	asked := time.Now()
	a, err := s.options.Engine().Lookup(ctx, &registry.Query{Registry: s.options.From, Name: name, MaxAge: -1, Select: registry.DefaultSelect})
	to := &target{Server: Server{Name: name}, listed: true, evidence: evidenceOf(asked, a.Stale, a.Age)}
	switch {
	case errors.Is(err, registry.ErrNotFound):
		to.evidence.Stale = false // the engine says so only with a proof, however old
		return to, registry.ErrNotFound
	case err != nil:
		return nil, err
	}
	if to.remotes, to.described = remotesOf(a.Record), s.describedIn(a.Record); len(to.remotes) == 0 && to.described == nil {
		return to, registry.ErrNotFound
	}
	return to, nil
}

// evidenceOf returns the evidence for what rests on an answer of Options.From. If that
// is stale, a server may have moved or been withdrawn since.
func evidenceOf(asked time.Time, stale bool, age time.Duration) registry.Evidence {
	if !stale {
		return registry.Evidence{}
	}
	return registry.Evidence{Asked: asked.Add(-age), Stale: true}
}

// maxRemotes is how many addresses of one server are tried.
const maxRemotes = 8

// remotesOf returns the addresses at which a server can be asked. A server that
// runs on the client's machine has none. Of each transport, only replicas of the
// first address count: another path or query may have other tools.
func remotesOf(rec *registry.Record) (remotes []remote) {
	for _, transport := range []string{transportStreamable, transportSSE} {
		first := ""
		for i := range rec.Instances {
			e := rec.Instances[i].Main()
			if e.Protocol != transport || checkURL(e.URL) != nil || len(remotes) == maxRemotes {
				continue
			}
			u, _ := url.Parse(e.URL) // checkURL has parsed it
			if first = cmp.Or(first, u.RequestURI()); u.RequestURI() == first {
				remotes = append(remotes, remote{e.URL, transport})
			}
		}
	}
	return remotes
}

// List implements [registry.Lister]. It leaves out servers that run on the
// client's machine, because nobody can ask them over a network, unless their
// tools are described.
func (s *Source) List(ctx context.Context) ([]string, error) {
	var names []string
	for i := range s.options.Servers {
		names = append(names, s.options.Servers[i].Name)
	}
	if s.options.From == "" {
		return names, nil
	}
	asked := time.Now()
	read := func(q *registry.NamesQuery) (registry.NamesPage, error) { return s.options.Engine().Names(ctx, q) }
	for page, err := range paging.Names(registry.NamesQuery{Registry: s.options.From}, read) {
		if err != nil {
			return names, fmt.Errorf("%w: %s: %w", registry.ErrIncomplete, s.options.From, err)
		}
		registry.Attest(ctx, evidenceOf(asked, page.Stale, page.Age))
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

// canAsk reports whether a server of Options.From may have a remote endpoint or
// described tools. If the registry cannot say, a later lookup will find out.
func (s *Source) canAsk(ctx context.Context, name string) bool {
	if !registry.MatchAny(s.options.Services, name) {
		return false
	}
	if ctx.Err() != nil || slices.ContainsFunc(s.options.Servers, func(own Server) bool { return own.Name == name }) {
		return true
	}
	_, err := s.findListed(ctx, name)
	return !errors.Is(err, registry.ErrNotFound)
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
	poll := func() error {
		names, err := s.List(ctx)
		if err == nil {
			put(names)
		}
		return err
	}
	for {
		if changes != nil {
			changes.Take(nil)
		}
		if err := watch.Poll(ctx, poll); err != nil {
			return &registry.UpstreamError{Registry: s.options.Name, Harmless: true, Err: err}
		}
		alive := func() {
			if s.confirmList(ctx) {
				emit(nil)
			}
		}
		if !awaitChange(ctx, wake, alive) {
			return ctx.Err()
		}
	}
}

// confirmList attests how old the list of Options.From is, and reports whether that is
// known.
func (s *Source) confirmList(ctx context.Context) bool {
	if s.options.From == "" {
		return true
	}
	asked := time.Now()
	page, err := s.options.Engine().Names(ctx, &registry.NamesQuery{Registry: s.options.From, Limit: 1})
	registry.Attest(ctx, evidenceOf(asked, page.Stale, page.Age))
	return err == nil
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

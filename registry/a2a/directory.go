package a2a

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// retryPause is the time after which a catalogue that failed is read again, if
// that is sooner than usual. A try reads one such catalogue at once.
const retryPause = 5 * time.Second

// A directory knows the agents in all catalogues. One caller at a time reads the
// catalogues, and those who wait for that share the result.
type directory struct {
	roots     [][]place            // for each catalogue of the operator, the places where it may be
	turn      chan struct{}        // holds a value while a caller reads the catalogues; protects documents
	documents map[string]*document // by URL
	newest    atomic.Pointer[listing]
}

// A listing has the agents in all catalogues. It is not changed once it is
// complete.
type listing struct {
	began    time.Time
	oldest   time.Time         // when the catalogue was asked for that was asked for longest ago
	evidence registry.Evidence // of the worst catalogue that has entries
	agents   map[string]*agent
	missing  []error // why there may be other agents: catalogues that cannot be read at the moment
	leftOut  []error // entries that nobody can read, as far as maxLeftOut allows
	number   int     // of all such entries
}

const maxLeftOut = 5

func (l *listing) leaveOut(where place, f registry.DataError) {
	if l.number++; l.number <= maxLeftOut {
		l.leftOut = append(l.leftOut, fmt.Errorf("%s: %s", where.shown(), f))
	}
}

// current reports whether the listing is recent enough for a caller who came at
// a time and needs what was true since another.
func (l *listing) current(came, since time.Time, try bool) bool {
	if l == nil || l.oldest.Before(since) {
		return false
	}
	return len(l.missing) == 0 || !try && came.Sub(l.began) <= retryPause
}

// longestFailed returns the failing catalogue that was asked for longest ago, or nil. It needs the turn.
func (d *directory) longestFailed() (oldest *document) {
	for _, doc := range d.documents {
		if doc.mayRecover() && (oldest == nil || doc.asked.Before(oldest.asked)) {
			oldest = doc
		}
	}
	return oldest
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// listing returns the agents in all catalogues, and reads those catalogues that
// were not read lately.
func (s *Source) listing(ctx context.Context) (*listing, error) {
	d, came := &s.directory, time.Now()
	since := came.Add(-s.options.Poll)
	if wanted := registry.WantedSince(ctx); !wanted.IsZero() {
		since = later(since, wanted)
	}
	if l := d.newest.Load(); l.current(came, since, watch.IsTry(ctx)) {
		return l, nil
	}
	select {
	case d.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, s.ended(ctx)
	}
	defer func() { <-d.turn }()
	if l := d.newest.Load(); l.current(came, since, watch.IsTry(ctx)) {
		return l, nil
	}
	l := s.walk(ctx, since)
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, s.ended(ctx)
	}
	d.newest.Store(l)
	return l, nil
}

// ended is the error of a caller whose context ended before the catalogues were
// read.
func (s *Source) ended(ctx context.Context) error {
	err := ctx.Err()
	return &registry.UpstreamError{
		Registry: s.options.Name, Timeout: errors.Is(err, context.DeadlineExceeded), Harmless: errors.Is(err, context.Canceled),
		NameOnly: true, Err: fmt.Errorf("reading the catalogues: %w", err),
	}
}

// find returns the agent with a name, or nil if there is none.
func (s *Source) find(ctx context.Context, name string) (*agent, error) {
	if a := s.agents[name]; a != nil || len(s.directory.roots) == 0 {
		return a, nil
	}
	var known *agent
	if held := s.directory.newest.Load(); held != nil {
		known = held.agents[name]
		if known != nil && !known.from.stale && !registry.IsReadThrough(ctx) && time.Since(held.oldest) < s.options.Poll {
			return known, nil // even if other catalogues are missing
		}
	}
	share, cancel := half(ctx) // leave some time for the card
	defer cancel()
	l, err := s.listing(share)
	switch {
	case err != nil && known != nil:
		return known.unconfirmed(), nil
	case err != nil:
		return nil, err
	case l.agents[name] == nil && len(l.missing) > 0:
		return nil, &registry.UpstreamError{Registry: s.options.Name, NameOnly: true,
			Err: fmt.Errorf("%s may be in a catalogue that cannot be read: %w", name, l.missing[0])}
	case l.agents[name] == nil:
		registry.Attest(ctx, l.evidence)
	}
	return l.agents[name], nil
}

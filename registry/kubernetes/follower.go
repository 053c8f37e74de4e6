package kubernetes

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	// grace is how long a feed may fail at most before its follower ends.
	// Connections break, and API servers restart, without any change being missed.
	grace = 5 * time.Second
	// narrowFor is how long a follower runs whose account may only read its own
	// namespace. The next one finds out whether that is still so.
	narrowFor = 10 * time.Minute
)

// A follower keeps a mirror in step with a cluster, by one feed for each
// resource and namespace.
type follower struct {
	s      *Source
	bare   bool            // the mirror has the names of services, and nothing else of them
	narrow bool            // see Source.spaces
	blind  map[string]bool // namespaces whose Services could not be read when the follower was made
	feeds  []*feed
	mirror *mirror

	ready  chan struct{} // closed when the mirror is complete, or will not be soon
	settle func()        // closes it

	wake chan struct{} // holds a value: something below has changed
	mu   sync.Mutex    // protects the fields below, and some of each feed
	news map[string]struct{}
	err  error // why the follower cannot go on

	relisted registry.Evidence // of the lists whose changes are in news
}

// follower returns a new follower. It asks the API which namespaces there are to
// follow.
func (s *Source) follower(ctx context.Context, bare bool) (*follower, error) {
	spaces, narrow, err := s.spaces(ctx)
	if err != nil {
		return nil, err
	}
	f := &follower{s: s, bare: bare, narrow: narrow, blind: map[string]bool{}, mirror: newMirror(), ready: make(chan struct{}), wake: make(chan struct{}, 1), news: map[string]struct{}{}}
	f.settle = sync.OnceFunc(func() { close(f.ready) })
	for _, namespace := range spaces {
		slices := &feed{resource: endpointSlices(), f: f, namespace: namespace, selector: s.o.Selector}
		f.blind[namespace] = s.rights.blind(namespace)
		if bare && !f.blind[namespace] {
			// Kubernetes makes these slices for Services, whose names are known.
			slices.selector = joined(s.o.Selector, notManaged)
		}
		f.feeds = append(f.feeds, slices, &feed{resource: services(), f: f, namespace: namespace, selector: s.o.Selector})
		if !bare && s.o.Selector != "" {
			f.feeds = append(f.feeds, &feed{resource: customSlices(), f: f, namespace: namespace, selector: notManaged})
		}
	}
	return f, nil
}

func joined(selector, more string) string {
	if selector == "" {
		return more
	}
	return selector + "," + more
}

// run runs the feeds until ctx ends or a feed fails for a while, and returns the
// reason. It calls show after all news, from one goroutine: first with the names
// of all services, when the mirror is complete, and then with those that have
// changed, or none as a sign of life.
func (f *follower) run(ctx context.Context, show func(names []string)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer f.settle()
	defer f.mirror.stop()
	var feeds sync.WaitGroup
	defer feeds.Wait()
	defer cancel()
	f.begin()
	for _, d := range f.feeds {
		feeds.Go(func() { d.run(ctx) })
	}
	var last time.Time
	until := time.Now().Add(narrowFor)
	look := time.NewTicker(min(grace, f.s.o.Window) / 4)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-f.wake:
		case <-look.C:
		}
		names, heard, relisted, err := f.take()
		switch {
		case err != nil:
			return err
		case f.narrow && time.Now().After(until):
			return f.s.api.failed(errRights)
		case heard.IsZero():
			continue // some feed has not confirmed its part yet
		case last.IsZero():
			if !f.bare { // every node follows the names, which would multiply the pings
				feeds.Go(func() { f.ping(ctx) })
			}
			names = append(names, f.mirror.list()...) // the news has what was deleted since an earlier run
			slices.Sort(names)
			names = slices.Compact(names)
		case len(names) == 0 && !heard.After(last):
			continue
		}
		registry.Attest(ctx, relisted)
		if last.IsZero() || len(names) == 0 { // only a change that a watch brings is as young as this moment
			registry.Attest(ctx, registry.Evidence{Asked: heard})
		}
		last = heard
		f.mirror.confirm(heard)
		show(names)
		f.settle()
	}
}

// begin forgets what an earlier run has heard.
func (f *follower) begin() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = nil
	for _, d := range f.feeds {
		d.heard, d.err = time.Time{}, nil
	}
}

// take returns the names that have changed since the last call, once the whole
// mirror was confirmed, and when that was. If lists have found some of the changes,
// relisted is their evidence. It returns an error if the follower must end.
func (f *follower) take() (names []string, heard time.Time, relisted registry.Evidence, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		return nil, heard, relisted, f.err
	}
	for i, d := range f.feeds {
		if d.err != nil && time.Since(d.failed) >= min(grace, f.s.o.Window) {
			return nil, heard, relisted, d.err
		}
		if i == 0 || d.heard.Before(heard) {
			heard = d.heard
		}
	}
	if heard.IsZero() {
		return nil, heard, relisted, nil
	}
	names = slices.Collect(maps.Keys(f.news))
	clear(f.news)
	relisted, f.relisted = f.relisted, registry.Evidence{}
	return names, heard, relisted, nil
}

func (f *follower) ring() {
	select {
	case f.wake <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// changed notes the names of services that have changed.
func (f *follower) changed(names []string) {
	if len(names) == 0 {
		return
	}
	f.mu.Lock()
	for _, name := range names {
		f.news[name] = struct{}{}
	}
	f.mu.Unlock()
	f.ring()
}

// confirmed notes that the API has confirmed the part of a feed at a time.
func (f *follower) confirmed(d *feed, at time.Time) {
	f.mu.Lock()
	if d.err = nil; at.After(d.heard) {
		d.heard = at
	}
	f.mu.Unlock()
	f.ring()
}

// lapsed notes that a feed has lost its place. Each change confirms the whole
// mirror, so the follower shows none until this feed is in step again.
func (f *follower) lapsed(d *feed) {
	f.mu.Lock()
	defer f.mu.Unlock()
	d.heard = time.Time{}
}

// listed notes that a feed has listed its resource, and when it began to.
func (f *follower) listed(d *feed, began time.Time) {
	f.mu.Lock()
	f.relisted = f.relisted.And(registry.Evidence{Asked: began})
	f.mu.Unlock()
	if d.plural == services().plural {
		f.see(d.namespace, nil)
	}
}

// see notes whether the role of this account allows to read the Services of a
// namespace, or of all. err says why not.
func (f *follower) see(namespace string, err error) {
	f.s.rights.note(namespace, err)
	f.changed(f.mirror.see(namespace, err == nil))
	if f.bare && f.blind[namespace] != (err != nil) {
		f.end(f.s.api.failed(errRights)) // it must follow other EndpointSlices now
	}
}

// failed notes why a feed cannot go on at the moment. It reports whether that is
// only because the role does not allow to read Services, which is no failure.
func (f *follower) failed(d *feed, err error) (refused bool) {
	if d.plural == services().plural && statusOf(err) == http.StatusForbidden {
		f.see(d.namespace, err)
		f.confirmed(d, time.Now().Add(2*refusedPause))
		return true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil {
		f.settle()
		d.heard = time.Time{} // see lapsed
		if d.err == nil {
			d.failed = time.Now()
		}
	}
	d.err = err
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok && (up.Status == http.StatusUnauthorized || up.Status == http.StatusForbidden) {
		f.err = err // to ask again soon would not help
		f.ring()
	}
	return false
}

// end ends the follower.
func (f *follower) end(err error) {
	f.mu.Lock()
	f.err = err
	f.mu.Unlock()
	f.ring()
}

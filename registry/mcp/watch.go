package mcp

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/watch"
	"github.com/edgecache/edgecache/registry"
)

// grace is how long the registry may fail before a watch ends, because a single
// failure is common.
const grace = 30 * time.Second

// Watch implements [registry.Watcher]. It ignores the revision, because each
// watch begins with the current state. It waits until the registry has confirmed
// the copy, and ends when the registry fails for a while.
func (s *Source) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	var count, contacts uint64
	return s.follow(ctx, func(v view) {
		if v.contacts == 0 || !v.complete { // no record may count as confirmed yet
			if v.err != nil {
				emit(registry.Event{Kind: registry.EventUnreadable, Err: v.err})
			}
			return
		}
		asked := time.Now().Add(-v.age)
		changed, gone, now := s.servers.since(count)
		for _, name := range gone {
			if count > 0 && wanted(names, name) {
				emit(registry.Event{Kind: registry.EventDelete, Name: name, Deliberate: true, Asked: asked})
			}
		}
		for _, name := range changed {
			if ctx.Err() != nil {
				return // to go on to EventSynced would say that the other names are gone
			}
			if !wanted(names, name) {
				continue
			}
			if rec, _ := s.servers.record(name, nil); rec != nil {
				emit(registry.Event{Kind: registry.EventUpsert, Name: name, Record: rec, Asked: asked})
			}
		}
		switch count = now; {
		case contacts == 0:
			emit(registry.Event{Kind: registry.EventSynced})
		case v.contacts > contacts:
			emit(registry.Event{Kind: registry.EventAlive})
		}
		contacts = v.contacts
	})
}

func wanted(names []string, name string) bool { return len(names) == 0 || slices.Contains(names, name) }

// WatchList implements [registry.ListWatcher]. It waits and ends like Watch.
func (s *Source) WatchList(ctx context.Context, emit func(names []string)) error {
	put := watch.Lists(emit)
	var contacts uint64
	return s.follow(ctx, func(v view) {
		if v.contacts == contacts || !v.complete {
			return
		}
		contacts = v.contacts
		put(s.servers.names())
	})
}

// follow keeps the copy in step until ctx ends, or until the registry has failed
// for a while after the first contact. It calls step at the start and after all
// news. One caller at a time does the work, and the others hear of it.
func (s *Source) follow(ctx context.Context, step func(view)) error {
	s.open()
	s.followers.Add(1)
	defer s.followers.Add(-1)
	met := false
	for {
		v := s.state.view()
		if met && v.err != nil && time.Since(v.failed) >= min(grace, s.o.Interval) {
			return v.err
		}
		if v.err == nil || !met {
			step(v)
			met = met || v.contacts > 0 && v.complete
		}
		select {
		case s.following <- struct{}{}:
			s.work(ctx, v.news)
			<-s.following
		case <-v.news:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return s.fail(ctx.Err())
		}
	}
}

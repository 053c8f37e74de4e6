package kubernetes

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/internal/watch"
	"github.com/edgecache/edgecache/registry"
)

// Watch implements [registry.Watcher]. It ignores the revision, because each
// watch begins with the current state. A watch that failed has left its copy, so
// the next one needs no new list, unless the API has forgotten too much.
func (s *Source) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	f := s.parked.Swap(nil)
	if f == nil {
		var err error
		if f, err = s.follower(ctx, false); err != nil {
			return err
		}
	}
	s.full.coming.Store(f)
	defer s.full.coming.CompareAndSwap(f, nil)
	first := true
	err := f.run(ctx, func(changed []string) {
		s.full.mirror.Store(f.mirror)
		shown := false
		for _, name := range changed {
			if len(names) > 0 && !slices.Contains(names, name) {
				continue
			}
			if ctx.Err() != nil {
				return // to go on to EventSynced would say that the other names are gone
			}
			shown = true
			emit(s.event(f.mirror, name))
		}
		switch {
		case first:
			emit(registry.Event{Kind: registry.EventSynced})
		case !shown:
			emit(registry.Event{Kind: registry.EventAlive})
		}
		first = false
	})
	if ctx.Err() != nil { // another node may own the registry now, and this one needs no copy
		s.full.mirror.CompareAndSwap(f.mirror, nil)
		return s.api.failed(ctx.Err())
	}
	if !errors.Is(err, errRights) && statusOf(err) != http.StatusForbidden { // there may be other namespaces to read now
		s.parked.Store(f)
	}
	return err
}

// event returns what the mirror says of a name.
func (s *Source) event(m *mirror, name string) registry.Event {
	st := m.state(name)
	if st == nil {
		return registry.Event{Kind: registry.EventDelete, Name: name, Deliberate: true}
	}
	rec, err := st.record(name, s.o.Documents)
	if err != nil {
		return registry.Event{Kind: registry.EventUnreadable, Name: name, Err: err}
	}
	return registry.Event{Kind: registry.EventUpsert, Name: name, Record: rec}
}

// WatchList implements [registry.ListWatcher].
func (s *Source) WatchList(ctx context.Context, emit func(names []string)) error {
	f, err := s.follower(ctx, true)
	if err != nil {
		return err
	}
	s.names.coming.Store(f)
	defer s.names.coming.CompareAndSwap(f, nil)
	put := watch.Lists(emit)
	err = f.run(ctx, func([]string) {
		s.names.mirror.Store(f.mirror)
		put(f.mirror.list())
	})
	s.names.mirror.CompareAndSwap(f.mirror, nil)
	if ctx.Err() != nil {
		return s.api.failed(ctx.Err())
	}
	return err
}

package kubernetes

import (
	"context"
	"errors"
	"net/http"

	"github.com/edgecache/edgecache/internal/model/watch"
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
	defer s.crowd.copy.Store(nil) // it may be older than what this watch has reported
	tracker := watch.New(names, emit)
	confirmed := false
	show := func(changed []string) {
		confirmed = true
		s.full.mirror.Store(f.mirror)
		for _, name := range changed {
			if ctx.Err() == nil {
				s.report(tracker, name, f.mirror.state(name))
			}
		}
		tracker.End(ctx)
	}
	err := f.run(ctx, show)
	// A stall costs only the streams, which may be dead. New ones resume at their versions.
	for confirmed && errors.Is(err, errStuck) {
		tracker.Fail(err)
		confirmed = false
		err = f.run(ctx, show)
	}
	if ctx.Err() != nil { // another node may own the registry now, and this one needs no copy
		s.full.mirror.CompareAndSwap(f.mirror, nil)
		return s.api.failed(ctx.Err())
	}
	if !errors.Is(err, errRights) && statusOf(err) != http.StatusForbidden { // there may be other namespaces to read now
		s.parked.Store(f)
	}
	return err
}

// report reports the state of a name, which is nil if there is no such service.
func (s *Source) report(tracker *watch.Tracker, name string, st *state) {
	if st == nil {
		tracker.Delete(name, true)
	} else if tracker.Needs(name, st.revision()) {
		if rec, err := st.record(name, s.o.Documents); err != nil {
			tracker.Unreadable(name, err)
		} else {
			tracker.Put(name, rec)
		}
	}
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

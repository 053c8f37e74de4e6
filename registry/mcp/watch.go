package mcp

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// grace is how long the registry may fail before a watch ends, because a single
// failure is common.
const grace = 30 * time.Second

// Watch implements [registry.Watcher]. It ignores the revision, because each
// watch begins with the current state. It waits until the registry has confirmed
// the copy, and ends when the registry fails for a while.
func (s *Source) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	var count uint64
	var asked time.Time
	t := watch.New(names, func(ev registry.Event) {
		ev.Asked = asked
		emit(ev)
	})
	return s.follow(ctx, func(v view) {
		if !v.inStep() {
			if v.err != nil {
				t.Fail(v.err)
			}
			return
		}
		asked = v.evidence.Asked
		registry.Attest(ctx, v.evidence)
		changed, gone, now := s.servers.since(count)
		for _, name := range gone {
			t.Delete(name, true)
		}
		for _, name := range changed {
			if ctx.Err() != nil || !t.Needs(name, registry.Revision{}) {
				continue
			}
			if rec, _ := s.servers.record(name, nil); rec != nil {
				t.Put(name, rec)
			}
		}
		count = now
		t.End(ctx)
	})
}

// inStep reports whether the copy is whole, and the registry has answered the
// last question for it.
func (v *view) inStep() bool { return v.contacts > 0 && v.complete && v.err == nil }

// WatchList implements [registry.ListWatcher]. It waits and ends like Watch.
func (s *Source) WatchList(ctx context.Context, emit func(names []string)) error {
	put := watch.Lists(emit)
	var contacts uint64
	return s.follow(ctx, func(v view) {
		if v.contacts == contacts || !v.inStep() {
			return
		}
		contacts = v.contacts
		registry.Attest(ctx, v.evidence)
		put(s.servers.names())
	})
}

// follow keeps the copy in step until ctx ends, or until the registry has failed
// for a while after the first contact. It calls step at the start and after all
// news. One caller at a time does the work, and the others hear of it.
func (s *Source) follow(ctx context.Context, step func(view)) error {
	s.open()
	s.followers.Add(1)
	defer s.state.announce() // to a list that waits for this watch
	defer s.followers.Add(-1)
	met := false
	for {
		v := s.state.view()
		if met && v.err != nil && time.Since(v.failed) >= min(grace, s.o.Interval) {
			return v.err
		}
		if v.err == nil || !met {
			step(v)
			met = met || v.inStep()
		}
		select {
		case s.following <- struct{}{}:
			s.work(forCopy(ctx), v.news)
			<-s.following
		case <-v.news:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return s.fail(ctx.Err())
		}
	}
}

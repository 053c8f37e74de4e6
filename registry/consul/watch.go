package consul

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

const (
	// A loop that is woken again and again asks loopBurst times at once, and
	// then once in loopEvery. If a service changes more often, only its newest
	// state is reported.
	loopBurst = 2
	loopEvery = 200 * time.Millisecond

	// Each registration of any service makes Consul send the list of names again.
	listEvery = time.Second

	maxBroken = 1 << 16

	listBytes = 4 << 10 // what the watch of an unchanged list may read in a second
)

var errReset = errors.New("index went back")

// Watch follows names, at least one, with a blocking query for each. An error
// of one query ends the watch, unless it concerns only that name. The caller
// then starts the watch again, with backoff and with the revision that it has.
// An answer that repeats the last one is reported as a sign of life. An answer
// from a server without a leader is an error.
//
// If the watches of the source are more than may block at a time, they share one
// query instead, see [dumpWatch].
func (s *Source) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	if len(names) == 0 {
		return s.upstream(errors.New("watch without names: Consul has no query for all services"))
	}
	s.adopt(from)
	followers := make([]follower, len(names))
	for i, name := range names {
		followers[i] = follower{s: s, name: name, known: s.recall(name, from), limit: newLimit()}
	}
	s.resting.Add(int64(len(names)))
	defer s.resting.Add(-int64(len(names)))
	for {
		err := s.round(ctx, followers, emit)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case !errors.Is(err, errReset):
			s.remember(followers)
			return err
		}
	}
}

// want adds n to the number of blocking queries that the watches want.
func (s *Source) want(n int) {
	s.watching.Add(int64(n))
	for _, a := range s.agents {
		a.wanted.Add(int64(n))
	}
}

// round lists all names and then follows them, until one query fails or the
// index goes back.
func (s *Source) round(ctx context.Context, followers []follower, emit func(registry.Event)) error {
	reset := s.nextReset()
	ctx, cancel := context.WithCancel(ctx)
	events, failed := make(chan sighting), make(chan error, len(followers))
	var running sync.WaitGroup
	for i := range followers {
		f := &followers[i]
		f.events = events
		running.Go(func() { failed <- f.run(ctx) })
	}
	err := pass(ctx, len(followers), events, failed, reset, emit)
	cancel()
	running.Wait()
	return err
}

func newLimit() *rate.Limiter { return rate.NewLimiter(rate.Every(loopEvery), loopBurst) }

// pass emits the followers' events until one of them fails, or any query has
// shown a reset. When every follower has sent its mark, pass emits a single Synced.
func pass(ctx context.Context, names int, events <-chan sighting, failed <-chan error, reset <-chan struct{}, emit func(registry.Event)) error {
	for listed := 0; ; {
		select {
		case e := <-events:
			registry.Attest(ctx, e.evidence)
			if e.event.Kind == registry.EventSynced {
				if listed++; listed < names {
					continue
				}
			}
			if emit(e.event); listed >= names {
				registry.EndRound(ctx)
			}
		case <-reset:
			return errReset
		case err := <-failed:
			return err
		}
	}
}

// recall returns the newest known revision of a name, for a watch that begins.
func (s *Source) recall(name string, from registry.Revision) registry.Revision {
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := s.broken[name]
	delete(s.broken, name)
	if order, ok := seen.Compare(from); from.Order == 0 || ok && order > 0 {
		return seen
	}
	return from
}

// remember keeps the revisions that a broken watch had seen, so that the next
// watch notices if the index went back meanwhile. If they are forgotten, only
// that is lost.
func (s *Source) remember(followers []follower) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.broken)+len(followers) > maxBroken {
		clear(s.broken)
	}
	for i := range followers {
		s.broken[followers[i].name] = followers[i].known
	}
}

// WatchList follows the names of all services with one blocking query. It asks at most once
// a second, unless a client waits for changes of the list.
func (s *Source) WatchList(ctx context.Context, emit func(names []string)) error {
	limit := newLimit()
	put := watch.Lists(emit)
	s.want(1)
	defer s.want(-1)
	r := read{path: catalogPath, watch: true}
	for {
		if err := limit.Wait(ctx); err != nil {
			return err
		}
		began := time.Now()
		a, err := s.ask(ctx, r)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return err
		}
		l, err := s.list(ctx, a, began)
		if err != nil {
			return err
		}
		registry.Attest(ctx, a.evidence)
		put(l.names)
		s.logCrowding() // not for each watch, because all of them end and begin again in an outage
		for due := a.sent.Add(listEvery); r.block && time.Now().Before(due) && !watch.InUse(ctx); {
			if err := retry.Sleep(ctx, min(time.Until(due), loopEvery/4)); err != nil {
				return err
			}
		}
		// Only the end of a query shows that Consul was restored, so this one is
		// short, unless its answer is long.
		r.known, r.block, r.wait = a.rev, true, recheck+time.Duration(len(a.body)/listBytes)*time.Second
	}
}

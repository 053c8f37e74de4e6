package cache_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A slowPoller takes its time for the list and for the first poll.
type slowPoller struct {
	*registrytest.Fake
	list, poll time.Duration
}

func (slowPoller) Polls() bool { return true }

func (s slowPoller) List(ctx context.Context) ([]string, error) {
	time.Sleep(s.list)
	return s.Fake.List(ctx)
}

func (s slowPoller) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	time.Sleep(s.poll)
	return s.Fake.Watch(ctx, from, names, emit)
}

func TestWarmingWaitsForTheFirstPoll(t *testing.T) {
	for name, c := range map[string]struct {
		upTo       int
		list, poll time.Duration
		calls      int
	}{
		"all":                   {0, 0, time.Second, 0},
		"few, the list is fast": {10, 0, time.Second, 0},
		"few, the poll is fast": {10, time.Second, 0, 0},
		"the poll hangs":        {0, 0, 9 * time.Second, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := registrytest.NewFake("r")
				f.Caps.WatchList = false
				f.Put("db", instance("a"))
				f.Put("web", instance("b"))
				r := watched("r", f)
				r.Source, r.WarmAll, r.WarmUpTo = slowPoller{f, c.list, c.poll}, c.upTo == 0, c.upTo
				cache := open(t, nil, r)
				time.Sleep(10 * time.Second)
				if got := atHand(cache, "db", "web"); got != "ab" || f.Calls("") != c.calls {
					t.Errorf("memory has %s after %d lookups, want ab after %d", got, f.Calls(""), c.calls)
				}
			})
		})
	}
}

// A watchedHeld has the watch of a fake, and lookups that the test answers.
type watchedHeld struct {
	*registrytest.Fake
	calls heldSource
}

func (s watchedHeld) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	return s.calls.Lookup(ctx, name, have)
}

func TestALateFetchBringsBackNoDataErrorThatTheWatchHasSeenMended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := watchedHeld{fill(registrytest.NewFake("r")), make(heldSource, 8)}
		r := spared(s.Fake, 10)
		r.Source = s
		c := open(t, nil, r)
		time.Sleep(time.Second)
		go c.Lookup(t.Context(), now("web"))
		late := <-s.calls
		time.Sleep(time.Millisecond)
		s.Put("web", instance("b"))
		synctest.Wait()
		late.answer <- func() (*registry.Record, error) {
			return nil, &registry.UpstreamError{NameOnly: true, Status: 400, Err: errRefused}
		}
		synctest.Wait()
		if status := c.Registries()[0]; status.LeftOut > 0 {
			t.Errorf("left out: %s", status.Flaws)
		}
	})
}

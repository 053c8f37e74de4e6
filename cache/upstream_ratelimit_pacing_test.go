package cache_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestFurtherRequestsOfALookupDelayOnlyItsClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := registry.SourceFunc(func(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
			for i := 0; name == "costly" && i < 19; i++ {
				registry.Pace(ctx, 0)
			}
			return nil, registry.ErrNotFound
		})
		c := open(t, nil, limited(source, 10))
		began := time.Now()
		for _, step := range []struct {
			client, name string
			after        time.Duration // the burst has 10 turns, and then one comes every 100 ms
		}{{"192.0.2.1", "costly", 0}, {"192.0.2.2", "other", 100 * time.Millisecond}, {"192.0.2.1", "next", 1200 * time.Millisecond}} {
			q := queryFrom(step.client, step.name)
			q.Timeout = time.Minute
			_, err := c.Lookup(t.Context(), q)
			if got := time.Since(began); got < step.after || got > step.after+100*time.Millisecond {
				t.Errorf("%s: %v after %s, want %s", step.name, err, got, step.after)
			}
		}
		if s := c.Registries()[0]; s.Calls != 22 {
			t.Errorf("%d calls, want 22", s.Calls)
		}
	})
}

// An eager is a source whose watch makes 30 requests as fast as it may, and tells how
// long that took.
type eager struct {
	*registrytest.Fake
	took chan time.Duration
}

func (s eager) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	began := time.Now()
	for range 30 {
		registry.Pace(ctx, time.Hour)
	}
	s.took <- time.Since(began)
	return s.Fake.Watch(ctx, from, names, emit)
}

func TestTheRequestsOfAWatchKeepToTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := eager{fill(each("r")), make(chan time.Duration, 1)}
		r := watched("r", s.Fake)
		r.Source, r.Rate = s, 10
		c := open(t, nil, r)
		if _, err := askedTwice(c, "web"); err != nil {
			t.Fatal(err)
		}
		if took, calls := <-s.took, c.Registries()[0].Calls; took < 2*time.Second || calls < 30 {
			t.Errorf("30 requests took %s and made %d calls, at 10 a second with a burst of 10", took, calls)
		}
	})
}

package cache_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func wantState(t *testing.T, c *cache.Cache, want string) {
	t.Helper()
	_, degraded := c.Ready()
	if got := c.Registries()[0].State; got != want || (len(degraded) == 0) != (want == "up") {
		t.Errorf("the registry is %s, and degraded is %q; want %s", got, degraded, want)
	}
}

// servers is a registry of two names, each with a server of its own.
type servers struct{ down atomic.Int32 }

func (*servers) Can() registry.Capabilities             { return registry.Capabilities{List: true} }
func (*servers) List(context.Context) ([]string, error) { return []string{"1", "2"}, nil }

func (s *servers) Lookup(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	if int32(name[0]-'0') <= s.down.Load() {
		return nil, &registry.UpstreamError{NameOnly: true, Err: io.EOF}
	}
	return &registry.Record{Wishes: registry.NoWishes}, nil
}

func TestARegistryIsDownIfTheServersOfAllItsNamesAre(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(servers)
		r := unwatched("r", s)
		r.WarmAll = true
		c := open(t, nil, r)
		for i, want := range []string{"up", "degraded", "down", "up"} {
			s.down.Store(int32(i % 3))
			time.Sleep(time.Minute)
			wantState(t, c, want)
		}
	})
}

func TestARegistryIsDownWhileItsAdapterHasOnlyAnOldCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var age atomic.Int64
		c := open(t, nil, unwatched("r", registry.SourceFunc(func(ctx context.Context, _ string, _ *registry.Record) (*registry.Record, error) {
			registry.Aged(ctx, time.Duration(age.Load()))
			return &registry.Record{Wishes: registry.NoWishes}, nil
		})))
		age.Store(int64(time.Hour))
		c.Lookup(t.Context(), query("web"))
		wantState(t, c, "down")
		age.Store(0)
		c.Lookup(t.Context(), query("other"))
		wantState(t, c, "up")
	})
}

// unnamed is a registry whose servers another registry names, and that is down.
type unnamed struct{ servers }

func (s *unnamed) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	if s.down.Load() > 0 {
		return nil, &registry.UpstreamError{NameOnly: true, Err: &registry.LookupError{Name: name, Err: registry.ErrRegistryFailed}}
	}
	return s.servers.Lookup(ctx, name, have)
}

func TestARegistryThatIsDownBeyondItsAdapterWasLastOKBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(unnamed)
		r := unwatched("r", s)
		r.WarmAll = true
		c := open(t, nil, r)
		time.Sleep(time.Minute)
		s.down.Store(1)
		time.Sleep(time.Hour)
		wantState(t, c, "down")
		if ok := c.Registries()[0].LastOK; ok == nil || time.Since(*ok) < time.Hour {
			t.Errorf("last OK at %v, and it is %v; want a time before the outage", ok, time.Now())
		}
	})
}

// A deadSource can have only names that begin with user, and fails for those.
type deadSource struct{}

func (deadSource) Can() registry.Capabilities { return registry.Capabilities{} }

func (deadSource) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	if strings.HasPrefix(name, "user") {
		return nil, io.EOF
	}
	registry.Spare(ctx)
	return nil, registry.ErrNotFound
}

type deadExcluder struct{ deadSource }

func (deadExcluder) Excludes(name string) bool { return !strings.HasPrefix(name, "user") }

func TestANameThatARegistryCannotHaveEndsNoOutage(t *testing.T) {
	for means, s := range map[string]registry.Source{"fetch": deadSource{}, "exclusion": deadExcluder{}} {
		synctest.Test(t, func(t *testing.T) {
			c := open(t, nil, unwatched("r", s))
			c.Lookup(t.Context(), query("user"))
			if means == "exclusion" { // it is absent also while the breaker is open
				for i := range 10 {
					c.Lookup(t.Context(), query(fmt.Sprint("user", i)))
				}
			}
			if _, err := c.Lookup(t.Context(), query("other")); !errors.Is(err, registry.ErrNotFound) {
				t.Fatalf("%s: got %v, want ErrNotFound", means, err)
			}
			if got := c.Explain(query("other"), "r")[0].Confirmed; got == nil || got.Means != means {
				t.Errorf("confirmed by %+v, want %s", got, means)
			}
			if got := c.Registries()[0]; got.State != "down" || got.LastOK != nil {
				t.Errorf("%s: the registry is %s, and was last OK at %v; want down and never", means, got.State, got.LastOK)
			}
		})
	}
}

// A stuckCopy answers from a copy that it can renew only while its registry is up.
type stuckCopy struct {
	confirmed time.Time
	up        atomic.Bool
}

func (*stuckCopy) Can() registry.Capabilities { return registry.Capabilities{Replica: true} }

func (s *stuckCopy) Lookup(ctx context.Context, _ string, _ *registry.Record) (*registry.Record, error) {
	switch {
	case s.up.Load():
	case registry.IsReadThrough(ctx):
		return nil, io.EOF
	default:
		registry.AgedSince(ctx, s.confirmed)
	}
	return &registry.Record{Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}, nil
}

func TestTheCopyOfASourceHidesNoFailureOfItsRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &stuckCopy{confirmed: time.Now().Add(time.Second)}
		c := open(t, nil, unwatched("r", s))
		refresh := func() { c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Registry: "r", Name: "web"}}}) }
		time.Sleep(3 * time.Second)
		lookUp := func(name string) {
			if _, err := c.Lookup(t.Context(), query(name)); err != nil {
				t.Fatal(err)
			}
			if ok := c.Registries()[0].LastOK; ok == nil || !ok.Equal(s.confirmed) {
				t.Errorf("last OK at %v, want %v", ok, s.confirmed)
			}
		}
		lookUp("web")
		wantState(t, c, "up")
		refresh()
		lookUp("db")
		wantState(t, c, "down")
		s.up.Store(true)
		refresh()
		wantState(t, c, "up")
	})
}

// A failingRelay lists web, and fails for every name.
type failingRelay struct{ *relay }

func (failingRelay) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	return nil, &registry.UpstreamError{NameOnly: true, Err: io.EOF}
}

func TestTheFailureOfANameEndsWhenTheListLacksIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := failingRelay{newRelay(registry.Capabilities{List: true, WatchList: true})}
		s.says("a", registry.Evidence{Relayed: true, Stale: true})
		r := unwatched("r", s)
		r.Watch = true
		c := open(t, nil, r)
		_, _ = c.Lookup(t.Context(), query("db"))
		wantState(t, c, "degraded")
		s.says("a", registry.Evidence{})
		time.Sleep(2 * time.Second)
		wantState(t, c, "up")
	})
}

package cache_test

import (
	"context"
	"io"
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

package cache_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestPanickingAdapterHarmsOnlyItsOwnCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := registry.SourceFunc(func(context.Context, string, *registry.Record) (*registry.Record, error) { panic("boom") })
		f := fill(registrytest.NewFake("s"))
		c := open(t, nil, cache.Registry{Name: "r", Kind: registry.KindService, Source: source}, unwatched("s", f))
		a, err := c.Lookup(t.Context(), query("web"))
		if err != nil || ids(a) != "a" || a.Details&registry.DetailPartial == 0 {
			t.Errorf("%s; want the next registry's answer, partial", describe(a, err))
		}
		q := query("web")
		q.Registry = "r"
		if _, err := c.Lookup(t.Context(), q); !errors.Is(err, registry.ErrRegistryFailed) {
			t.Errorf("%v; want the registry's failure", err)
		}
	})
}

func TestWhatASourceDoesWithItsRecordAfterwardsChangesNothing(t *testing.T) {
	list := []registry.Instance{instance("a")}
	tags := []string{"x"}
	source := registry.SourceFunc(func(context.Context, string, *registry.Record) (*registry.Record, error) {
		return &registry.Record{Instances: list, Tags: tags, Wishes: registry.NoWishes}, nil
	})
	c := open(t, nil, cache.Registry{Name: "r", Kind: registry.KindService, Source: source})
	first, err := c.Lookup(t.Context(), query("web"))
	if err != nil {
		t.Fatal(err)
	}
	list[0].ID, list[0].Endpoints[0].Address, tags[0] = "spoiled", "spoiled", "spoiled"
	again, err := c.Lookup(t.Context(), query("web"))
	if err != nil || !again.Hit || ids(again) != "a" || again.Record.Instances[0].Main().Address != "10.0.0.1" || again.Record.Tags[0] != "x" {
		t.Errorf("after the source changed its memory: %+v, %v", again.Record, err)
	}
	if first.Record.ContentHash() != first.Record.Hash() {
		t.Error("a sealed record changed")
	}
}

func TestAFailureIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetError(failWith(503))
		r := unwatched("r", f)
		r.Retries = 2
		c := open(t, nil, r)
		c.Lookup(t.Context(), query("web"))
		if got := f.Calls("web"); got != 3 {
			t.Errorf("calls = %d, want 3", got)
		}
	})
}

func TestRateLimitHoldsCallsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		r := unwatched("r", f)
		r.Rate = 10
		c := open(t, nil, r)
		start := time.Now()
		for i := range 40 {
			c.Lookup(t.Context(), query(fmt.Sprintf("n%d", i)))
		}
		if got := time.Since(start); got < 2900*time.Millisecond {
			t.Errorf("40 calls at 10 a second took %s", got)
		}
		if breaker(c) != "closed" {
			t.Error("our own limit opened the breaker")
		}
	})
}

// A listingCopy answers from a copy, unless it is told to ask the registry.
type listingCopy struct {
	registry.SourceFunc
	names []string
}

func (listingCopy) Can() registry.Capabilities { return registry.Capabilities{List: true} }

func (m listingCopy) List(ctx context.Context) ([]string, error) {
	registry.Aged(ctx, time.Hour)
	return m.names, nil
}

func TestTheAgeOfASourcesCopyCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := func(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
			if !registry.IsReadThrough(ctx) && !registry.Aged(ctx, time.Hour) {
				t.Error("the cache does not say that it takes ages into account")
			}
			if registry.IsReadThrough(ctx) && name != "other" && name != "reachable" {
				return nil, &registry.UpstreamError{Status: 403, Err: errors.New("refused")}
			}
			if name == "none" {
				return nil, registry.ErrNotFound
			}
			return &registry.Record{Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}, nil
		}
		c := open(t, nil, unwatched("r", listingCopy{source, []string{"web"}}))
		for _, row := range []struct {
			name   string
			maxAge time.Duration
			want   string
		}{
			{"web", -1, "r: a stale age=1h0m0s"},
			{"none", -1, "not found negative"},
			{"web", 2 * time.Hour, "r: a stale age=1h0m0s hit stale-if-error"}, // the source would give the same copy again
			{"other", time.Minute, "r: a age=0s"},                              // the copy is too old, so the registry is asked
			{"other", -1, "r: a age=0s hit"},
			{"reachable", -1, "r: a age=0s"}, // the copy is older than the TTL
		} {
			q := query(row.name)
			q.MaxAge = row.maxAge
			if got := describe(c.Lookup(t.Context(), q)); got != row.want {
				t.Errorf("%s with max_age %s: %s, want %s", row.name, row.maxAge, got, row.want)
			}
		}
		page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
		if err != nil || len(page.Rows) != 1 || page.Age != time.Hour || !page.Stale || !page.Complete {
			t.Errorf("the list is %+v, %v; want the whole one, an hour old", page, err)
		}
	})
}

func TestAWaitInTheAdapterIsNoFailureOfTheRegistry(t *testing.T) {
	for harmless, want := range map[bool]int{true: 0, false: 1} {
		synctest.Test(t, func(t *testing.T) {
			source := registry.SourceFunc(func(ctx context.Context, _ string, _ *registry.Record) (*registry.Record, error) {
				<-ctx.Done()
				return nil, &registry.UpstreamError{Timeout: true, Harmless: harmless, Err: ctx.Err()}
			})
			c := open(t, nil, cache.Registry{Name: "r", Kind: registry.KindService, Source: source, Timeout: time.Second})
			for i := range 20 {
				if _, err := c.Lookup(t.Context(), query(fmt.Sprint("s", i))); err == nil {
					t.Fatal("a lookup has succeeded")
				}
			}
			if _, degraded := c.Ready(); len(degraded) != want {
				t.Errorf("harmless %t: degraded is %q", harmless, degraded)
			}
		})
	}
}

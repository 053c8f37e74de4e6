package cache_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A flapping registry has, while flap is set, a state that only lookups see.
type flapping struct {
	*registrytest.Fake
	flap atomic.Pointer[registry.SourceFunc]
}

func (f *flapping) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	if flap := f.flap.Load(); flap != nil {
		return (*flap)(ctx, name, nil)
	}
	return f.Fake.Lookup(ctx, name, nil)
}

func serving(id string, order uint64) registry.SourceFunc {
	return func(context.Context, string, *registry.Record) (*registry.Record, error) {
		if id == "" {
			return nil, registry.ErrNotFound
		}
		return &registry.Record{Instances: []registry.Instance{instance(id)}, Revision: registry.Revision{Epoch: 1, Order: order}}, nil
	}
}

func TestAWatchConfirmsNoStateThatCameAndWentBetweenItsRounds(t *testing.T) {
	for name, row := range map[string]struct{ lasting, brief string }{
		"changed": {"a", "b"}, "gone": {"a", ""}, "added": {"", "b"},
	} {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, func(t *testing.T, whole bool) {
				f := &flapping{Fake: registrytest.NewFake("r")}
				f.Caps, f.Alive = registry.Capabilities{Watch: true, WatchAll: whole, PushEmpty: true}, time.Second
				f.Put("web", instance("a"))
				r := watched("r", f.Fake)
				r.Source = f
				c := open(t, func(o *cache.Options) { o.TTL = time.Minute }, r)
				gives := func(want string) {
					t.Helper()
					a, err := asked(c, "web")
					if want == "" && !errors.Is(err, registry.ErrNotFound) || want != "" && (err != nil || ids(a) != want) {
						t.Fatalf("%s, want %q", describe(a, err), want)
					}
				}
				askedTwice(c, "web")
				gives("a")
				time.Sleep(time.Second)
				if row.lasting == "" {
					f.Remove("web")
					time.Sleep(time.Second)
				}
				synctest.Wait() // the watch has a round at this very time
				f.flap.Store(new(serving(row.brief, 0)))
				c.Lookup(t.Context(), now("web"))
				gives(row.brief)
				f.flap.Store(nil)

				time.Sleep(20 * time.Second)
				if a, err := cached(c, "web"); err == nil && ids(a) == row.brief && a.Age < 20*time.Second {
					t.Errorf("age %s of what the registry had 20 s ago", a.Age)
				}
				time.Sleep(time.Minute)
				asked(c, "web")
				time.Sleep(time.Second)
				gives(row.lasting)

				calls := f.Calls("web")
				time.Sleep(3 * time.Minute)
				if gives(row.lasting); f.Calls("web") != calls {
					t.Error("the watch does not confirm the state that it has reported")
				}
			})
		})
	}
}

// The registry is restored before the owner's watch has seen its last change, so no
// source notices that revisions went back.
func TestTheOthersAreToldWhenAWatchReportsAnOlderState(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		var sources []*flapping
		flaps := func(r *cache.Registry) {
			f := &flapping{Fake: r.Source.(*registrytest.Fake)}
			r.Source, sources = f, append(sources, f)
		}
		c := newCrew(t, whole, flaps, flaps, flaps)
		for _, m := range c.mates {
			m.answers(askedTwice)
		}
		time.Sleep(20 * time.Second)
		for i, m := range c.mates {
			sources[i].flap.Store(new(serving("lost", 1000)))
			m.answers(func(c *cache.Cache, name string) (registry.Answer, error) { return c.Lookup(t.Context(), now(name)) })
			if got := m.answers(cached); got != "lost" {
				t.Fatalf("n%d has %q", m.id, got)
			}
			sources[i].flap.Store(nil)
		}
		c.put("restored")
		time.Sleep(10 * time.Millisecond)
		for _, m := range c.mates {
			if got := m.answers(cached); outdated(got, "restored") {
				t.Errorf("n%d has %q after the restore", m.id, got)
			}
		}
		time.Sleep(time.Minute)
		for _, m := range c.mates {
			if got := m.answersAgain(); got != "restored" {
				t.Errorf("n%d has %q after the grace", m.id, got)
			}
		}
	})
}

func TestTheOthersAreToldOfANameThatVanishes(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		wary := func(r *cache.Registry) { r.Source.(*registrytest.Fake).Caps.PushEmpty = false }
		c := newCrew(t, whole, wary, wary, wary)
		for _, m := range c.mates {
			m.answers(askedTwice)
		}
		time.Sleep(20 * time.Second)
		for _, m := range c.mates {
			for _, name := range crewNames {
				m.fake.Vanish(name)
			}
		}
		time.Sleep(time.Second)
		for _, m := range c.mates {
			if got := m.answers(asked); got != "1 stale" {
				t.Errorf("n%d has %q during the grace", m.id, got)
			}
		}
		time.Sleep(time.Minute)
		for _, m := range c.mates {
			if got := m.answers(asked); got != "error" {
				t.Errorf("n%d has %q after the grace", m.id, got)
			}
		}
	})
}

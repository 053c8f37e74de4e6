package cache_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// A crowdedSource has every name, and keeps the context of each watch.
type crowdedSource struct{ watches sync.Map }

func (*crowdedSource) Can() registry.Capabilities { return registry.Capabilities{Watch: true} }

func (*crowdedSource) Crowded() error { return errors.New("watches take turns") }

func (*crowdedSource) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	return &registry.Record{Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}, nil
}

func (s *crowdedSource) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	s.watches.Store(names[0], ctx)
	rec, _ := s.Lookup(ctx, names[0], nil) // it never fails
	emit(registry.Event{Kind: registry.EventUpsert, Name: names[0], Record: rec})
	emit(registry.Event{Kind: registry.EventSynced})
	<-ctx.Done()
	return ctx.Err()
}

func TestAListDoesNotCountAsUseOfItsNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &crowdedSource{}
		c := open(t, nil, cache.Registry{Name: "r", Kind: registry.KindService, Source: source, Watch: true})
		for _, step := range []struct {
			name         string
			aside, inUse bool
		}{{"web", true, false}, {"web", true, false}, {"web", false, true}, {"db", false, true}} {
			q := query(step.name)
			q.Aside = step.aside
			for range 2 {
				if _, err := c.Lookup(t.Context(), q); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Millisecond)
			}
			if ctx, _ := source.watches.Load(step.name); watch.InUse(ctx.(context.Context)) != step.inUse {
				t.Errorf("after %+v, the source is told the opposite", step)
			}
		}
		if _, got := c.Ready(); !slices.ContainsFunc(fault.Texts(got), func(why string) bool { return strings.Contains(why, "take turns") }) {
			t.Errorf("degraded: %q", got)
		}
	})
}

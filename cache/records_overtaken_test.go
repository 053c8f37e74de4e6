package cache_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestARecordThatChangesDuringEachFetchIsStillAnswered(t *testing.T) {
	for _, row := range []struct {
		registry func(string, registry.Source) cache.Registry
		absent   bool
	}{{values, false}, {values, true}, {unwatched, false}, {unwatched, true}} {
		absent := row.absent
		synctest.Test(t, func(t *testing.T) {
			var c *cache.Cache
			var calls atomic.Int64
			c = open(t, nil, row.registry("users", registry.SourceFunc(func(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
				n := calls.Add(1)
				time.Sleep(10 * time.Millisecond)
				invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: name}})
				if absent {
					return nil, registry.ErrNotFound
				}
				return &registry.Record{Key: registry.Key{Name: name}, Document: fmt.Append(nil, n), Wishes: registry.NoWishes}, nil
			})))
			for _, want := range []string{"2", "4"} { // the second lookup shows that nothing was stored
				a, err := c.Lookup(t.Context(), query("counter"))
				if absent && !errors.Is(err, registry.ErrNotFound) || !absent && (err != nil || !a.Stale || string(a.Record.Document) != want) {
					t.Errorf("absent %t: %s after %d calls", absent, describe(a, err), calls.Load())
				}
			}
		})
	}
}

func TestAfterAHardInvalidationALowerRevisionIsBelieved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id, order := "before the reset", uint64(100)
		c := open(t, nil, unwatched("r", registry.SourceFunc(func(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
			return &registry.Record{Key: registry.Key{Name: name}, Instances: []registry.Instance{instance(id)}, Revision: registry.Revision{Order: order}, Wishes: registry.NoWishes}, nil
		})))
		_, _ = c.Lookup(t.Context(), query("web"))
		id, order = "new", 5
		invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "web"}})
		if got := describe(c.Lookup(t.Context(), query("web"))); got != "r: new age=0s" {
			t.Error(got)
		}
	})
}

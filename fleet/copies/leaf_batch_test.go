package copies_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A downloadable registry counts the lookups that no download has answered.
type downloadable struct {
	*registrytest.Fake
	lookups atomic.Int64
}

func (d *downloadable) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	d.lookups.Add(1)
	return d.Fake.Lookup(ctx, name, have)
}

func (*downloadable) BreakEven() int { return 4 }

func (d *downloadable) Download(context.Context) (registry.SourceFunc, error) {
	return d.Fake.Lookup, nil
}

func TestALeafTellsItsParentOfABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := numbered(50)
		source := &downloadable{Fake: fake(names...)}
		r := polled("r", source.Fake)
		r.Source = source
		leaf := orphan(t)
		leaf.connect(member(t, nil, r))
		ctx := leaf.PrepareBatch(t.Context(), make([]registry.Key, len(names)), time.Now(), time.Minute)
		for _, name := range names {
			if _, err := leaf.Lookup(ctx, &registry.Query{Name: name, MaxAge: -1, Aside: true}); err != nil {
				t.Fatal(err)
			}
		}
		if got := source.lookups.Load(); got != 4 {
			t.Errorf("the parent makes %d lookups, want 4", got)
		}
	})
}

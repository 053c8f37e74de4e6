package etcd_test

import (
	"cmp"
	"context"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// TestAnEtcdThatLostItsDataBeginsAnEpoch looks up a service whose old record
// comes from another process, such as one from the disk of a node.
func TestAnEtcdThatLostItsDataBeginsAnEpoch(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	c := s.writer()
	defer c.Close()
	put(t, c, pairOf(micro("/micro/registry/", "web", "a", "10.0.0.1:80"))...)
	old := &registry.Record{Revision: registry.Revision{Order: 1_000_000, Token: "old"}}
	source := s.open()
	first := do(t, func(ctx context.Context) (*registry.Record, error) { return source.Lookup(ctx, "web", old) })
	if order, ok := first.Revision.Compare(old.Revision); !ok || order <= 0 {
		t.Errorf("revision %+v does not come after %+v", first.Revision, old.Revision)
	}
	again := do(t, func(ctx context.Context) (*registry.Record, error) { return source.Lookup(ctx, "web", nil) })
	if again.Revision.Epoch != first.Revision.Epoch {
		t.Errorf("epoch %d, then %d without another reset", first.Revision.Epoch, again.Revision.Epoch)
	}
}

// The nodes hold records of an epoch that began before this source existed.
func TestAWatchGoesOnInTheEpochOfHeldRecords(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	c := s.writer()
	defer c.Close()
	put(t, c, pairOf(micro("/micro/registry/", "web", "a", "10.0.0.1:80"))...)
	for name, held := range map[string]registry.Revision{
		"a later epoch":    {Epoch: 7, Order: 1, Token: "held"},
		"a later revision": {Order: 1_000_000, Token: "held"},
	} {
		source := s.open(often)
		ctx, cancel := context.WithCancel(t.Context())
		var first registry.Revision
		_ = source.Watch(ctx, held, nil, func(e registry.Event) { first = cmp.Or(first, e.Revision); cancel() })
		cancel()
		if order, _ := first.Compare(held); order <= 0 {
			t.Errorf("%s: a watch from %+v begins with %+v", name, held, first)
		}

		source = s.open(often)
		v := watch(t, source)
		ctx, _ = registry.Aging(t.Context())
		rec, err := source.Lookup(ctx, "web", &registry.Record{Revision: held})
		if err != nil {
			t.Fatal(err)
		}
		if order, _ := rec.Revision.Compare(held); order <= 0 {
			t.Errorf("%s: a lookup with %+v gets %+v", name, held, rec.Revision)
		}
		v.until("the watch has learnt the epoch from the lookup", func() bool {
			return slices.ContainsFunc(v.events, func(e registry.Event) bool { return e.Revision.Epoch == rec.Revision.Epoch })
		})
		v.stop()
	}
}

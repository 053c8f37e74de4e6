package cache_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A withholder fails each name until it is open.
type withholder struct {
	*registrytest.Fake
	isOpen atomic.Bool
}

func (w *withholder) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	if !w.isOpen.Load() {
		return nil, &registry.UpstreamError{Registry: "r", NameOnly: true, Err: errors.New("held back")}
	}
	return w.Fake.Lookup(ctx, name, have)
}

func TestAskAgainEndsTheBackOffOfAName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &withholder{Fake: registrytest.NewFake("r")}
		source.Put("a", instance("a"))
		c := open(t, nil, unwatched("r", source))
		for range 2 {
			if _, err := c.Lookup(t.Context(), query("a")); err == nil {
				t.Fatal("the name neither fails nor backs off")
			}
			source.isOpen.Store(true)
		}
		c.AskAgain("r", slices.Values([]string{"a"}))
		synctest.Wait()
		if _, err := c.Lookup(t.Context(), query("a")); err != nil {
			t.Error(err)
		}
	})
}

package cache_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestNoRegistryOfAKindIsACompleteEmptyList(t *testing.T) {
	c := open(t, nil, unwatched("r", fill(registrytest.NewFake("r"))))
	page, err := c.Names(t.Context(), &registry.NamesQuery{Kind: registry.KindAgent, Limit: 10})
	if err != nil || len(page.Rows) != 0 || !page.Complete {
		t.Errorf("Names = %+v, %v; want an empty complete list", page, err)
	}
}

// A beginner has found no name yet, because its registry is down.
type beginner struct{ servers }

func (*beginner) List(context.Context) ([]string, error) { return nil, registry.ErrIncomplete }

func TestAListOfHeldNamesIsAsOldAsTheirEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", new(beginner)))
		_, _ = c.Lookup(t.Context(), query("1"))
		time.Sleep(10 * time.Second)
		if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || len(page.Rows) != 1 || page.Age != 10*time.Second {
			t.Errorf("Names = %+v, %v; want the name that is held, 10 s old", page, err)
		}
	})
}

func TestAnIncompleteListWithoutNamesIsNoList(t *testing.T) {
	c := open(t, nil, unwatched("r", new(beginner)))
	if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); !errors.Is(err, registry.ErrNotReady) {
		t.Errorf("Names = %+v, %v; want ErrNotReady", page, err)
	}
	_, _ = c.Lookup(t.Context(), query("1"))
	if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || len(page.Rows) != 1 || page.Complete || !page.Stale {
		t.Errorf("Names = %+v, %v; want the name that is held, in a stale and incomplete list", page, err)
	}
}

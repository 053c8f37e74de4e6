package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestConfirmationsAreKeptForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", fill(registrytest.NewFake("r"))))
		inv := &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{web}}
		if err := c.Invalidate(t.Context(), inv); err != nil {
			t.Fatal(err)
		}
		time.Sleep(59 * time.Minute)
		if got, err := c.Await(t.Context(), inv.ID(), registry.LevelAll); err != nil || len(got.Confirmed) != 1 {
			t.Errorf("%+v, %v; want it confirmed by this node", got, err)
		}
		time.Sleep(2 * time.Minute)
		if _, ok := c.Confirmation(inv.ID()); ok {
			t.Error("still known after more than an hour")
		}
	})
}

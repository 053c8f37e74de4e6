package cache_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestASampleHasRecordsButNoAbsences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		c := open(t, nil, unwatched("r", f), cache.Registry{Name: "all", Type: "merge", Kind: registry.KindService, Of: []string{"r"}})
		for i := range 6 {
			if i < 5 {
				f.Put(fmt.Sprint("s", i), instance("a"))
			}
			_, _ = c.Lookup(t.Context(), query(fmt.Sprint("s", i)))
		}
		for _, row := range []struct {
			registry   string
			most, want int
		}{{"r", 3, 3}, {"r", 10, 5}, {"all", 10, 5}, {"other", 10, 0}} {
			if got := c.Sample(row.most, func(k registry.Key) bool { return k.Registry == row.registry }); len(got) != row.want {
				t.Errorf("%+v: %d records", row, len(got))
			}
		}
	})
}

func TestCallsOfOthersWaitForTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, limited(registrytest.NewFake("r"), 1))
		ctx, cancel := context.WithTimeout(t.Context(), 4500*time.Millisecond)
		defer cancel()
		turns := 0
		for range 100 {
			if _, ok := c.AwaitTurn(ctx, "r"); ok {
				turns++
			}
		}
		if turns < 4 || turns > 5 { // the list of names may take one
			t.Errorf("%d turns in 4.5 s at a rate of 1", turns)
		}
	})
}

package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestTheVersionChangesWithWhatMayChangeAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", fill(registrytest.NewFake("r"))))
		lookup := func() { _, _ = c.Lookup(t.Context(), query("web")) } // the version shows what it did
		for _, step := range []struct {
			what    string
			do      func()
			changes bool
		}{
			{"a fetch", lookup, true},
			{"a hit", lookup, false},
			{"an invalidation", func() {
				c.Apply(&registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{{Prefix: "w"}}})
			}, true},
			{"a second", func() { <-time.After(time.Second) }, true},
		} {
			synctest.Wait()
			before := c.Version()
			if step.do(); (c.Version() != before) != step.changes {
				t.Errorf("%s changes the version: %t expected", step.what, step.changes)
			}
		}
	})
}

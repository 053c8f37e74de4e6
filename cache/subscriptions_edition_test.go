package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestTheEditionChangesWithWhatMayChangeAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", fill(registrytest.NewFake("r"))))
		lookup := func() { _, _ = c.Lookup(t.Context(), query("web")) } // the edition shows what it did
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
			before := c.Edition()
			if step.do(); (c.Edition() != before) != step.changes {
				t.Errorf("%s changes the edition: %t expected", step.what, step.changes)
			}
		}
	})
}

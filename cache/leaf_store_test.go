package cache_test

import (
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

func TestAPushThatOvertakesAStaleAnswerDoesNotMakeItFresh(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, parent *cache.Cache, o *httpOrigin) {
		o.failsWith(errRefused)
		leaf, link := leafOf(t, parent)
		link.onTheWay = func(a *ask.Answer) {
			push, _, _ := parent.Held(a.Key, nil)
			push.Order = a.Order + 1
			leaf.Pushed(push)
		}
		a, err := leaf.Lookup(t.Context(), request(page))
		if err != nil || !a.Stale || a.Details&registry.DetailSIE == 0 {
			t.Errorf("stale: %t, stored: %t, details: %v, error: %v", a.Stale, a.Stored, a.Details, err)
		}
	})
}

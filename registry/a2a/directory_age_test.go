package a2a_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
)

func TestAnAgentIsNoYoungerThanItsCatalogue(t *testing.T) {
	s := newSite(t, false)
	card := cardOf("Trip", s.URL)
	catalogue := catalogueOf(embeddedItem("inside", card), agentItem("linked", s.URL+"/card"), catalogueItem(s.URL+"/more"))
	s.put("/card", card)
	s.put("/catalogue", catalogue)
	s.put("/more", catalogueOf(embeddedItem("nested", card)))
	source := open(t, a2a.Options{Catalogs: registry.Strings{s.URL + "/catalogue"}, Allow: registry.Strings{s.URL + " 127.0.0.0/8"}, Poll: 10 * time.Hour})
	ages := func(when string, hours map[string]time.Duration) {
		t.Helper()
		for name, want := range hours {
			ctx, age := registry.Aging(t.Context())
			if _, err := source.Lookup(ctx, name, nil); err != nil && !errors.Is(err, registry.ErrNotFound) || age()/time.Hour != want {
				t.Errorf("%s: %s is %s old, %v; want %d hours", when, name, age(), err, want)
			}
		}
	}
	ages("at first", map[string]time.Duration{"inside": 0})
	source.Wait(2 * time.Hour)
	ages("between two polls", map[string]time.Duration{"inside": 2, "nested": 2, "linked": 0, "nobody": 2})
	s.page("/catalogue", page{status: 503})
	source.Wait(18 * time.Hour)
	ages("in an outage", map[string]time.Duration{"inside": 20, "nested": 20, "linked": 20})
	s.put("/catalogue", catalogue)
	source.Wait(time.Minute)
	ages("after the outage", map[string]time.Duration{"inside": 0, "nested": 0, "linked": 0})
	s.page("/catalogue", page{header: http.Header{"Age": {"10800"}}, body: catalogue})
	source.Wait(11 * time.Hour)
	ages("behind another cache", map[string]time.Duration{"inside": 3, "nobody": 3})
}

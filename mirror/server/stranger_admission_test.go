package server_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestTheStrangerPassesGuardsAndFiltersLikeAnyVisitor(t *testing.T) {
	var closed atomic.Bool
	guard := &script{run: func(g guest) *web.Response {
		if strings.HasSuffix(g.URL(), "/a") && closed.Load() && g.header("Cookie") == "" {
			return refusal()
		}
		return admit(0)
	}}
	filter := registry.FilterFunc(func(a registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		if rec.Key.Name == "a" && closed.Load() && a.ClientIP().String() == mirror.DefaultStrangerAddress {
			return &registry.Deny{Status: http.StatusForbidden}
		}
		return nil
	})
	for name, control := range map[string]func(*config){"guard": guard.on("api"), "filter": func(c *config) { c.filters = []registry.NamedFilter{{Filter: filter}} }} {
		for _, story := range []string{"open", "closed", "closed later"} {
			closed.Store(story == "closed")
			s := startSite(t, personal(aPage, calledPrivate), control)
			s.view("GET /a", ann)
			if story == "closed later" {
				closed.Store(true)
				s.expect(200, "POST /a", ann)
				s.view("GET /a", ann)
			}
			if visits := s.visits("/a"); (visits == 0) != (story == "closed") || visits > 1 {
				t.Errorf("%s, %s: the origin has seen the stranger %d times", name, story, visits)
			}
			s.down.Store(true)
			if r := s.ask("GET /a", ann); (r.StatusCode == http.StatusOK) != (story == "open") {
				t.Errorf("%s, %s: the outage gives %s", name, story, r)
			}
		}
	}
}

func TestAPageThatAHandlerFetchesCostsOneVisit(t *testing.T) {
	proxy := &script{run: guest.forward}
	s := startSite(t, personal(aPage, calledPrivate), proxy.on("api"))
	s.expect(200, "GET /", ann)
	testkit.Until(t, "the visit", func() bool { return s.visits("/") > 0 }) // a handler's fetch reports it, which the mark of a view may overtake
	s.view("GET /other", ann)
	if visits := s.visits("/"); visits != 1 {
		t.Errorf("%d visits", visits)
	}
	s.down.Store(true)
	s.expectBody("for ", "GET /", ann)
}

package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
)

// readsTheClock forwards a request, and gives the response this Cache-Control.
func readsTheClock(cacheControl string) *script {
	return cacheable(func(g guest) *web.Response {
		r := text(textOf(g.forward()))
		r.Header.Set("Cache-Control", cacheControl)
		r.Header.Set(headerVolatile, "1")
		return r
	})
}

func TestAResultThatHasReadTheClockIsKeptOnlyForItsOwnSMaxAge(t *testing.T) {
	for said, kept := range map[string]bool{
		"s-maxage=600": true, "max-age=600": false, "s-maxage=0": false, "private, s-maxage=600": false, "no-cache, s-maxage=600": false,
		"immutable, s-maxage=3600": false, // the origin's
		"s-maxage=700":             false, // the client's
	} {
		n := start(t, answers("a", "Cache-Control: s-maxage=3600"), readsTheClock(said).on("api"))
		n.expect(200, "GET /a", "Cache-Control: s-maxage=700")
		if r := n.expect(200, "GET /a", "Cache-Control: s-maxage=700"); r.kept() != kept || !kept && !strings.HasSuffix(r.how(), "detail=chance") {
			t.Errorf("%s: %s", said, r)
		}
	}
}

func TestALifetimeEnds(t *testing.T) {
	t.Parallel()
	s := readsTheClock("s-maxage=1")
	n := start(t, echoesPath, s.on("api"))
	testkit.Eventually(t, "the handler runs again", func() error {
		if r := n.expect(200, "GET /a"); s.runs.Load() < 2 {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
}

func TestAResultDependsOnStalenessOnlyIfTheHandlerHasAsked(t *testing.T) {
	var origin counter
	s := cacheable(func(g guest) *web.Response {
		r := g.send(web.Request{URL: "/price", Caching: &web.Caching{TTLs: "200=0"}})
		return text(fmt.Sprint(strings.HasSuffix(g.URL(), "/asks") && r.Staleness.Stale()))
	})
	n := start(t, func(w http.ResponseWriter, _ *http.Request) {
		if origin.down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}, s.on("api"))
	n.expectText("false", "GET /asks")
	n.expectText("false", "GET /other")
	origin.down.Store(true)
	n.expectText("true", "GET /asks")
	if asks, other := n.expectText("true", "GET /asks"), n.expectText("false", "GET /other"); !asks.kept() || !other.kept() {
		t.Errorf("%s\n%s", asks, other)
	}
}

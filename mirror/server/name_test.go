package server_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func byVary(c *config) { c.mirror.Forward = []string{"*"} }

func TestEachValueOfAHeaderInVaryHasItsOwnCopy(t *testing.T) {
	for _, header := range []string{"Referer", "X-Tenant"} {
		for lifetime, calls := range map[string]int{"max-age=3600": 3, "no-cache": 6} {
			n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("If-None-Match") != "" { // all variants have one ETag
					w.WriteHeader(http.StatusNotModified)
					return
				}
				answers("for "+r.Header.Get(header), "Cache-Control: "+lifetime, `Etag: "1"`, "Vary: "+strings.ToLower(header))(w, r)
			}, byVary)
			ask := func() {
				t.Helper()
				n.expectBody("for a", "GET /a", header+": a")
				n.expectBody("for ", "GET /a")
				n.expectBody("for b", "GET /a", header+": b")
			}
			ask()
			if ask(); len(n.calls()) != calls {
				t.Errorf("%s, %s: %d calls, want %d", header, lifetime, len(n.calls()), calls)
			}
			down.Store(true)
			ask()
			n.expectBody("for b", "GET /a", header+": b", "Accept: text/plain")
			n.expect(503, "GET /a", header+": c")
			n.expect(503, "GET /a", header+": c", "Accept: text/plain")
		}
	}
}

func TestBelowAnEarlierReleaseAHeaderThatVaryLacksPassesAndIsLoggedOnce(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers("for "+r.Referer(), forAnHour, "Vary: referer")(w, r)
	}, func(c *config) { c.mirror.Former = true })
	for _, page := range []string{"a", "b"} {
		n.expectBody("for "+page, "GET /a", "Referer: "+page)
	}
	n.Close()
	if log := n.log.String(); strings.Count(log, "header=Referer") != 1 || !slices.Equal(n.Stats().Unkeyed, []string{"Referer"}) {
		t.Errorf("log %q, %+v", log, n.Stats())
	}
}

func TestTheIDsAndAddressesOfBalancersCostNoHit(t *testing.T) {
	n := start(t, answers("hello", forAnHour))
	for i, sent := range []string{
		"X-Kong-Request-Id: N|X-Forwarded-Proto: https", "Fastly-Client-IP: 192.0.2.N|Fastly-FF: N|X-Timer: N",
		"X-Azure-Ref: N|X-Azure-ClientIP: 192.0.2.N", "X-Appgw-Trace-Id: N", "X-Original-Forwarded-For: 192.0.2.N",
		"Forwarded: for=192.0.2.N", `Forwarded: For="[2001:db8::N]:80";host=a.example;proto=https, for=_N`,
		"X-Forwarded-Host: a.example|X-Forwarded-Server: proxy-N", "X-NuGet-Session-Id: N", "X-Ms-Date: N", "X-Transaction-Id: N",
	} {
		for _, number := range []string{"1", "2"} {
			lines := strings.Split(strings.ReplaceAll(strings.ReplaceAll(sent, "Nu", "nu"), "N", number), "|")
			if r := n.expect(200, fmt.Sprint("GET /", i), lines...); r.hit() != (number == "2") {
				t.Errorf("%s: %s", lines, r)
			}
		}
	}
}

func TestNoGlobSharesLinksOrCredentials(t *testing.T) {
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		answers(r.Header.Get(r.URL.Path[1:]), "Cache-Control: public, max-age=3600")(w, r)
	}, byVary, behindBalancer)
	for _, sent := range []string{"X-Forwarded-Server: a", "X-Forwarded-Host: a", "X-Forwarded-Port: 1", "X-Host: a", "Forwarded: for=b;host=a",
		`Forwarded: for="b;host=a"`, "X-Api-Key: a", "Authorization: Bearer a", "Remote-User: a", "Impersonate-Group: a", "X-JFrog-Art-Api: a", "X-SSL-Client-DN: a"} {
		name, value, _ := strings.Cut(sent, ": ")
		n.expectBody(value, "GET /"+name, sent)
		down.Store(true)
		n.expect(503, "GET /"+name)
		down.Store(false)
	}
}

func TestAcceptIsASetAndTheOriginGetsTheClientsOrder(t *testing.T) {
	n := start(t, answers("hello", forAnHour))
	n.expect(200, "GET /a", "Accept: text/plain", "Accept: a/b")
	if r := n.expect(200, "GET /a", "Accept: a/b,text/plain,  a/b"); !r.hit() || n.lastCall().Header.Get("Accept") != "text/plain, a/b" {
		t.Errorf("%s; the origin got %v", r, n.lastCall().Header)
	}
	n.expect(200, "GET /a", "Accept: a/vnd.b.v1+json, a/vnd.b.v2+json")
	if r := n.expect(200, "GET /a", "Accept: a/vnd.b.v2+json, a/vnd.b.v1+json"); r.hit() {
		t.Errorf("another order of versions: %s", r)
	}
}

func TestOnlyByVaryAnotherAcceptIsAHit(t *testing.T) {
	origin := func(w http.ResponseWriter, r *http.Request) {
		answers("hello", forAnHour, "Vary: "+r.URL.Path[1:])(w, r)
	}
	trusting, careful := start(t, origin, byVary), start(t, origin)
	for _, row := range []struct {
		*node
		request string
		hit     bool
	}{{trusting, "GET /other", true}, {trusting, "GET /accept", false}, {careful, "GET /other", false}} {
		row.expect(200, row.request)
		if r := row.expect(200, row.request, "Accept: a/b, */*"); r.hit() != row.hit {
			t.Errorf("%s: %s", row.request, r)
		}
	}
}

func TestLongQueriesAndEmptySegmentsAreStoredAndPurged(t *testing.T) {
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) { answers(r.RequestURI)(w, r) })
	for _, stem := range []string{"/long?q=" + strings.Repeat("a", 900), "/near?q=" + strings.Repeat("a", 490), "///a//b", "/link?to=http://a/"} {
		for _, purge := range []string{stem + "1", stem + "*", stem[:4] + "*"} {
			for _, outage := range []bool{false, true} {
				down.Store(outage)
				n.expectBody(stem+"1", "GET "+stem+"1", "Accept: text/plain")
				n.expectBody(stem+"2", "GET "+stem+"2", "Accept: text/plain")
			}
			n.invalidate(must(mirror.PurgeSelector("api", purge)))
			n.expect(503, "GET "+stem+"1", "Accept: text/plain")
		}
	}
}

func (n *node) invalidate(s registry.Selector) {
	n.cache.Apply(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{s}})
}

package server_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

const anHour = "200-299=3600"

// A counter is an origin that allows no caching, and numbers its answers.
type counter struct {
	answers atomic.Int64
	down    atomic.Bool
}

func (o *counter) serve(w http.ResponseWriter, r *http.Request) {
	if o.down.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Cache-Control", "no-store")
	fmt.Fprint(w, o.answers.Add(1), " ", r.URL.RequestURI(), string(body), r.Header.Get("Authorization"))
}

func withPurger(c *config) { c.http.Tokens = append(c.http.Tokens, token("p", "invalidate")) }

// forwardsWith passes each request on with a directive.
func forwardsWith(c web.Caching) func(guest) *web.Response {
	return func(g guest) *web.Response {
		return g.send(web.Request{Method: g.Method(), URL: g.URL(), Inherits: true, Body: g.Body(), Caching: &c})
	}
}

func (g guest) post(url, body string, c web.Caching) *web.Response {
	return g.send(web.Request{Method: http.MethodPost, URL: url, Body: web.BodyOf([]byte(body), false), Caching: &c})
}

func (n *node) expectText(want, request string, headers ...string) reply {
	n.t.Helper()
	r := n.expect(200, request, headers...)
	if r.body != want {
		n.t.Errorf("%s %q: %s; want %q", request, headers, r, want)
	}
	return r
}

func (n *node) postText(target, body string) string {
	n.t.Helper()
	return n.dial().send(head("POST "+target, fmt.Sprint("Content-Length: ", len(body))) + body).reply("POST").body
}

// run replaces the handlers of the node.
func (n *node) run(handlers ...web.Named) {
	n.setup.Handlers = func() []web.Named { return handlers }
	n.Server.Move(n.setup)
}

func (s *script) named(name string) web.Named {
	return web.Named{Handler: s, Name: name, Version: versions.Add(1)}
}

func TestAPostWithATTLIsAnInputLikeAnyOther(t *testing.T) {
	var origin counter
	s := cacheable(func(g guest) *web.Response {
		return text(textOf(g.post("/graphql", "{"+g.header("X-Query")+"}", web.Caching{TTLs: anHour, Tags: []string{g.header("X-Query")}})))
	})
	n := start(t, origin.serve, s.on("api"), withPurger)
	for i := range 3 {
		a, b := n.expectText("1 /graphql{a}", "GET /q", "X-Query: a"), n.expectText("2 /graphql{b}", "GET /q", "X-Query: b")
		if a.kept() != (i > 0) || b.kept() != (i > 0) {
			t.Errorf("round %d: %s\n%s", i, a, b)
		}
	}
	n.expect(200, "PURGE /", bearer("p"), "Surrogate-Key: a")
	n.expectText("3 /graphql{a}", "GET /q", "X-Query: a")
	n.expectText("2 /graphql{b}", "GET /q", "X-Query: b")
	n.expect(200, "PURGE /graphql", bearer("p"))
	n.expectText("4 /graphql{b}", "GET /q", "X-Query: b")
}

func TestAShorterTTLCountsAtOnceAndKeepsTheCopyForAnOutage(t *testing.T) {
	var origin counter
	n := start(t, origin.serve)
	n.run(cacheable(forwardsWith(web.Caching{TTLs: anHour})).named("h"))
	n.expectText("1 /a", "GET /a")
	n.expectText("1 /a", "GET /a")
	n.run(cacheable(forwardsWith(web.Caching{TTLs: "200=0"})).named("h"))
	n.expectText("2 /a", "GET /a")
	n.expectText("3 /a", "GET /a")
	origin.down.Store(true)
	n.expectText("3 /a", "GET /a")
}

func TestANegativeTTLStoresNothing(t *testing.T) {
	n := start(t, echoesPath, (&script{run: forwardsWith(web.Caching{TTLs: "200=-1"})}).on("api"))
	n.expect(200, "GET /a")
	if n.expect(200, "GET /a"); len(n.calls()) != 2 {
		t.Errorf("%d calls", len(n.calls()))
	}
}

func TestACacheDirectiveReachesNoOtherReader(t *testing.T) {
	var origin counter
	n, directive := start(t, origin.serve), web.Caching{TTLs: anHour, Key: "k"}
	n.run(cacheable(forwardsWith(directive)).named("first"))
	n.expectText("1 /a?x=1", "GET /a?x=1")
	n.expectText("1 /a?x=1", "GET /a?x=2")
	n.expectText("2 /b?x=1", "GET /b?x=1")
	n.expectText("3 /a?x=1", "GET /a?x=1", "X-Forwarded-Host: other")
	n.run(cacheable(forwardsWith(directive)).named("second"))
	n.expectText("4 /a?x=2", "GET /a?x=2")
	n.run()
	n.expectText("5 /a", "GET /a")
	n.expectText("6 /a?x=1", "GET /a?x=1")
}

func TestAKeyStandsForTheBodyAndIsPurgedByItsQuery(t *testing.T) {
	var origin counter
	s := &script{run: func(g guest) *web.Response {
		return g.post("/search?nonce=1", g.header("X-Nonce"), web.Caching{TTLs: anHour, Key: "https://any.example/search?q=lamp"})
	}}
	n := start(t, origin.serve, s.on("api"), withPurger)
	n.expectText("1 /search?nonce=1a", "GET /", "X-Nonce: a")
	n.expectText("1 /search?nonce=1a", "GET /", "X-Nonce: b")
	n.expect(200, "PURGE /search?q=lamp", bearer("p"))
	n.expectText("2 /search?nonce=1c", "GET /", "X-Nonce: c")
}

func TestAKeyNeverHidesACredential(t *testing.T) {
	for credentials, again := range map[string]string{mirror.CredentialsPass: "4 /aann", mirror.CredentialsSeparate: "1 /aann", mirror.CredentialsPrivate: "1 /aann"} {
		var origin counter
		n := start(t, origin.serve, cacheable(forwardsWith(web.Caching{TTLs: anHour, Key: "k"})).on("api"), func(c *config) { c.mirror.Credentials = credentials })
		n.expectText("1 /aann", "GET /a", "Authorization: ann")
		n.expectText("2 /abob", "GET /a", "Authorization: bob")
		n.expectText("3 /a", "GET /a")
		n.expectText(again, "GET /a", "Authorization: ann")
	}
}

func TestATTLSharesNoPrivateResponse(t *testing.T) {
	for _, header := range []string{"Cache-Control: private", "Set-Cookie: session=1"} {
		n := start(t, answers("a", header), cacheable(forwardsWith(web.Caching{TTLs: anHour})).on("api"))
		n.expect(200, "GET /a")
		if n.expect(200, "GET /a"); len(n.calls()) != 2 {
			t.Errorf("%s: %d calls", header, len(n.calls()))
		}
	}
}

func TestThePostOfAClientStaysAWriteUnlessTheHandlerSaysThatItReads(t *testing.T) {
	for reads, want := range map[bool]string{false: "2 /ab", true: "1 /aa"} {
		var origin counter
		n := start(t, origin.serve, cacheable(forwardsWith(web.Caching{TTLs: anHour, Key: "k", Post: reads})).on("api"))
		n.postText("/a", "a")
		if got := n.postText("/a", "b"); got != want {
			t.Errorf("reads: %t: %q", reads, got)
		}
	}
}

func TestAPostThatIsTooLongForANamePasses(t *testing.T) {
	var origin counter
	n, body := start(t, origin.serve, cacheable(forwardsWith(web.Caching{TTLs: anHour, Post: true})).on("api")), strings.Repeat("x", mirror.MaxContent+1)
	for _, want := range []string{"1 /a", "2 /a"} {
		if got := n.postText("/a", body); got != want+body {
			t.Errorf("%.20q with %d bytes", got, len(got))
		}
	}
}

func TestAWritePurgesItsTagsInPlaceOfItsURL(t *testing.T) {
	routes := func(g guest) *web.Response {
		if g.Method() == http.MethodGet {
			return g.post("/graphql", g.header("X-Type"), web.Caching{TTLs: anHour, Tags: []string{g.header("X-Type")}})
		}
		return g.post("/graphql", "", web.Caching{Purge: []string{"a"}})
	}
	var origin counter
	n := start(t, origin.serve, cacheable(routes).on("api"))
	n.expectText("1 /graphqla", "GET /", "X-Type: a")
	n.expectText("2 /graphqlb", "GET /", "X-Type: b")
	n.postText("/", "")
	n.expectText("4 /graphqla", "GET /", "X-Type: a")
	n.expectText("2 /graphqlb", "GET /", "X-Type: b")

	handlers := n.setup.Handlers()
	n.run(handlers[0], (&script{run: guest.forward}).named("below"))
	n.postText("/", "")
	n.run(handlers...)
	n.expectText("6 /graphqla", "GET /", "X-Type: a")
	n.expectText("2 /graphqlb", "GET /", "X-Type: b")
}

func TestACacheDirectiveThatMakesNoSenseFailsTheFetch(t *testing.T) {
	for _, wrong := range []web.Caching{{TTLs: "soon"}, {Tags: []string{""}}, {Tags: make([]string, 129)}, {Purge: []string{"a"}}} {
		n := start(t, echoesPath, cacheable(forwardsWith(wrong)).on("api"))
		if n.expect(502, "GET /a"); len(n.calls()) > 0 {
			t.Errorf("%+v has reached the origin", wrong)
		}
	}
}

func TestAWriteWithAKeyPurgesTheEntryOfThatKey(t *testing.T) {
	var origin counter
	n := start(t, origin.serve, cacheable(forwardsWith(web.Caching{TTLs: anHour, Key: "/s?q=a"})).on("api"))
	n.expectText("1 /s?q=a&t=1", "GET /s?q=a&t=1")
	n.postText("/s?q=a&t=2", "")
	n.expectText("3 /s?q=a&t=3", "GET /s?q=a&t=3")
}

func TestTheTagsOfAWriteToAnotherMirrorPurgeWhatItsHandlerHasPut(t *testing.T) {
	puts := remembers(forAnHour, "Cache-Tag: a").run
	s := cacheable(func(g guest) *web.Response {
		if g.Method() == http.MethodPost {
			return g.post("http://vendor/price", "", web.Caching{Purge: []string{"a"}})
		}
		return puts(g)
	})
	n := start(t, echoesPath, s.on("api", "vendor"), withMirror("vendor", func(*mirror.Options) {}))
	n.expectText("1", "GET "+api+"/a", "X-Text: 1")
	n.expectText("1", "GET "+api+"/a", "X-Text: 2")
	n.postText(api+"/write", "")
	n.expectText("3", "GET "+api+"/a", "X-Text: 3")
}

func TestAFetchThatWantsNoCopyGetsNoneInAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		fetch  web.Request
		stores bool
	}{
		"no-store": {web.Request{Caching: &web.Caching{Mode: web.ModeNoStore}}, false},
		"header":   {web.Request{Header: http.Header{"Cache-Control": {"no-store"}}}, false},
		"no-cache": {web.Request{Caching: &web.Caching{Mode: web.ModeNoCache}}, true},
	} {
		for _, further := range [][]web.Named{nil, {cacheable(guest.forward).named("further")}} {
			t.Run(fmt.Sprint(name, len(further)), func(t *testing.T) {
				origin := &headerEcho{cacheControl: "max-age=3600"}
				n := start(t, origin.serve)
				n.expect(200, "GET /known")
				asks := cacheable(func(g guest) *web.Response { r := c.fetch; r.URL = g.URL(); return g.send(r) })
				n.run(append([]web.Named{asks.named("asks")}, further...)...)
				for _, path := range []string{"/known", "/known", "/new"} {
					n.expect(200, "GET "+path)
				}
				if calls := len(n.calls()); calls != 4 {
					t.Errorf("%d calls", calls)
				}
				origin.down.Store(true)
				n.expect(503, "GET /known")
				n.run()
				n.expect(200, "GET /known")
				if r := n.ask("GET /new"); r.hit() != c.stores {
					t.Error(r)
				}
			})
		}
	}
}

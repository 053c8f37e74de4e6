package server_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

func TestAFetchIsAuthorisedAsTheClient(t *testing.T) {
	s := cacheable(func(g guest) *web.Response {
		return g.send(web.Request{URL: "http://vault/key", Header: http.Header{"Authorization": {"Bearer a-secret"}}})
	})
	n := start(t, echoesPath, s.on("api", "vault"), withMirror("vault", func(o *mirror.Options) { o.RequireToken = true }), func(c *config) {
		limited := token("b", "read")
		limited.Read = []string{"vault/other"}
		c.http.Tokens = append(c.http.Tokens, token("a", "read"), limited)
	})
	for range 3 {
		if r := n.expect(200, "GET "+api+"/x", bearer("a")); r.body != "/vault/key" || !strings.Contains(r.Header.Get("Cache-Control"), "private") {
			t.Error(r)
		}
		n.expect(401, "GET "+api+"/x")
		n.expect(403, "GET "+api+"/x", bearer("b"))
	}
	if s.kept.Load() != 2 || n.lastCall().Header["Authorization"] != nil {
		t.Errorf("%d kept results; the origin got %v", s.kept.Load(), n.lastCall().Header)
	}
}

func TestAHandlerReachesOnlyTheMirrorsThatItWasGranted(t *testing.T) {
	s := cacheable(func(g guest) *web.Response {
		r, err := g.Fetch(g.ctx, &web.Request{Method: "GET", URL: g.header("To")})
		if errors.Is(err, web.ErrDenied) || errors.Is(err, web.ErrInvalid) {
			return text("refused")
		}
		return r
	})
	n := start(t, echoesPath, s.on("api", "idp", "gone"), withMirror("idp"), withMirror("other"))
	for to, want := range map[string]string{
		"/a": "/a", "//idp/a": "//idp/a", "http://localhost/a": "/a", "http://api/a#b": "/a", "https://IDP:443/a": "/idp/a", "http://idp?a": "/idp/",
		"http://other/a": "refused", "http://gone/a": "refused", "http://x@idp/a": "refused", "file:///a": "refused", "a": "refused",
		"http://127.0.0.1:1": "refused", n.origin.URL + "/a": "/a", "/_mirrors/other/a": "/_mirrors/other/a",
	} {
		if r := n.ask("GET "+api+"/x", "To: "+to); r.body != want {
			t.Errorf("%s: %s", to, r)
		}
	}
}

func TestAClientsHostDoesNotPassForAMirror(t *testing.T) {
	s := cacheable(func(g guest) *web.Response { return text(textOf(g.forward()) + " " + textOf(g.get("http://idp/keys"))) })
	n := start(t, echoesPath, s.on("api", "idp"), withMirror("idp"))
	for _, host := range []string{"idp", "IDP:80", "idp:080"} {
		r := n.dial().send("GET " + api + "/x HTTP/1.1\r\nHost: " + host + "\r\n\r\n").reply("GET")
		if r.body != "/x /idp/keys" {
			t.Errorf("%s: %s", host, r)
		}
	}
}

func TestMirrorsThatFetchFromEachOtherEnd(t *testing.T) {
	asks := func(url string) *script { return cacheable(func(g guest) *web.Response { return g.get(url) }) }
	n := start(t, echoesPath, asks("http://b/x").on("api", "b"), asks("http://api/x").on("b", "api"), withMirror("b"))
	if r := n.expect(508, "GET "+api+"/x"); !strings.Contains(r.body, `fetches from mirror "api"`) {
		t.Error(r)
	}
}

func TestTheFetchesOfAllHandlersOfARequestAreBounded(t *testing.T) {
	var refused error
	many := func() *script {
		return &script{run: func(g guest) *web.Response {
			for i := range 1000 {
				if _, err := g.Fetch(g.ctx, &web.Request{Method: "GET", URL: fmt.Sprint("/", i)}); err != nil {
					refused = err
				}
			}
			return text("")
		}}
	}
	n := start(t, echoesPath, many().on("api"), many().on("api"))
	if n.expect(200, "GET /x"); len(n.calls()) >= web.MostFetches || !errors.Is(refused, web.ErrTooMany) {
		t.Errorf("%d calls, %v", len(n.calls()), refused)
	}
}

func TestAWriteStreamsThroughAHandlerAndInvalidates(t *testing.T) {
	n := start(t, echoesPath, cacheable(guest.forward).on("api"))
	large := strings.Repeat("x", 2*web.MostBytes)
	for _, request := range []string{
		head("PUT /x", fmt.Sprint("Content-Length: ", len(large)), `If-Match: "1"`) + large,
		head("PUT /x", "Transfer-Encoding: chunked", `If-Match: "1"`) + fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(large), large),
	} {
		n.expect(200, "GET /x")
		c := n.dial()
		go io.WriteString(c, request)
		if r := c.reply("PUT"); r.body != "/x"+large || n.lastCall().Header.Get("If-Match") != `"1"` {
			t.Errorf("%s, %v", r, n.lastCall().Header)
		}
		if r := c.send(head("GET /x")).reply("GET"); r.hit() {
			t.Error(r)
		}
	}
}

func TestABodyThatWasReadCanBeSentTwice(t *testing.T) {
	s := &script{run: func(g guest) *web.Response {
		read := string(must(g.Body().Load()))
		return text(read + textOf(g.forward()) + textOf(g.forward()))
	}}
	n := start(t, echoesPath, s.on("api"))
	if r := n.dial().send(head("POST /x", "Content-Length: 2") + "ab").reply("POST"); r.body != "ab/xab/xab" {
		t.Error(r)
	}
}

func TestAHandlersOwnRangeAndMethodCount(t *testing.T) {
	s := cacheable(func(g guest) *web.Response {
		part := g.send(web.Request{URL: "/whole", Header: http.Header{"Range": {"bytes=1-2"}}})
		head := g.send(web.Request{Method: "HEAD", URL: "/whole"})
		return text(fmt.Sprint(part.Status, textOf(part), head.Header["Content-Length"], textOf(head)))
	})
	n := start(t, echoesPath, s.on("api"))
	for range 2 {
		if r := n.expect(200, "GET /x"); r.body != "206wh[6]" {
			t.Error(r)
		}
	}
}

func TestASampleAsksOnlyTheCache(t *testing.T) {
	samples := make(chan web.Sample, 2)
	s := &script{run: func(g guest) *web.Response { samples <- g.Sample(); return g.forward() }}
	n := start(t, answers("a", "Cache-Control: max-age=0"), s.on("api"))
	n.expect(200, "GET /x", "X-Tenant: blue")
	n.expect(200, "DELETE /y")
	sample := <-samples
	if <-samples != nil {
		t.Error("a write was sampled")
	}
	calls, counted := len(n.calls()), fmt.Sprint(n.Stats().Requests, n.Stats().Fetches)
	again := guest{sample(t.Context()), t.Context()}
	if got := textOf(again.forward()); got != "a" || again.header("X-Tenant") != "blue" {
		t.Errorf("%q", got)
	}
	for _, r := range []web.Request{{Method: "GET", URL: "/new"}, {Method: "POST", URL: "/x"}} {
		if _, err := again.Fetch(t.Context(), &r); !errors.Is(err, web.ErrNotTried) {
			t.Errorf("%s: %v", r.Method, err)
		}
	}
	if len(n.calls()) != calls || fmt.Sprint(n.Stats().Requests, n.Stats().Fetches) != counted {
		t.Errorf("%d calls; counted: %v", len(n.calls())-calls, n.Stats().Requests)
	}
}

func TestAHitInMemoryIsAnsweredAtOnceAndIsAnInput(t *testing.T) {
	s := cacheable(func(g guest) *web.Response {
		hit, rest := web.Begin(g.Call.(*urlWatcher).Call, &web.Request{Method: http.MethodGet, URL: "/a"})
		if hit != nil {
			return text("at once " + textOf(hit))
		}
		return text("later " + textOf(must(rest(g.ctx))))
	})
	n := start(t, echoesPath, s.on("api"), withPurger)
	n.expectBody("later /a", "GET /1")
	n.expectBody("at once /a", "GET /2")
	n.expect(200, "PURGE /a", bearer("p"))
	if r := n.expect(200, "GET /2"); r.body != "later /a" || n.Stats().Fetches["hit"] != 1 {
		t.Errorf("%s after the fetches %v", r, n.Stats().Fetches)
	}
}

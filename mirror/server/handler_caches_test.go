package server_test

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

// withoutText keeps the header by which tests tell their requests apart out of the key.
var withoutText = http.Header{"X-Text": nil}

func (g guest) inCache(method string) *web.Response {
	return g.send(web.Request{Method: method, URL: g.URL(), Inherits: true, Header: withoutText, Caching: &web.Caching{Cache: "default"}})
}

func (g guest) put(body string, h http.Header) {
	g.send(web.Request{Method: http.MethodPut, URL: g.URL(), Inherits: true, Header: withoutText, Body: web.BodyOf([]byte(body), false), Caching: &web.Caching{Cache: "default", Status: 200, Header: h}})
}

// remembers answers with the first X-Text of each URL, for as long as its cache has that.
func remembers(headers ...string) *script {
	h := http.Header{}
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		h.Add(name, value)
	}
	return cacheable(func(g guest) *web.Response {
		if g.Method() == http.MethodDelete {
			return text(http.StatusText(g.inCache(http.MethodDelete).Status))
		}
		if known := g.inCache(http.MethodGet); known.Status != web.StatusNoEntry {
			return known
		}
		g.put(g.header("X-Text"), h)
		return text(g.header("X-Text"))
	})
}

func TestWhatAHandlerPutsIsPurgedLikeAnyEntry(t *testing.T) {
	n := start(t, echoesPath, remembers(forAnHour, "Cache-Tag: x, y").on("api"), withPurger)
	for i, purge := range [][]string{{"PURGE /a?b"}, {"PURGE /*"}, {"PURGE /", "Surrogate-Key: y"}, {"DELETE /a?b"}} {
		first := strings.Repeat("a", i+1)
		n.expectText(first, "GET /a?b", "X-Text: "+first)
		n.expectText(first, "GET /a?b", "X-Text: later")
		if r := n.expectText(first, "GET /a?b", "X-Text: later"); !r.kept() || !r.hit() {
			t.Error(r)
		}
		n.expect(200, purge[0], append(purge[1:], bearer("p"))...)
	}
	n.expectText("Gateway Timeout", "DELETE /a?b")
	if len(n.calls()) > 0 {
		t.Error("the origin was asked")
	}
}

func TestWhatAHandlerPutsReachesNoOtherReader(t *testing.T) {
	n := start(t, echoesPath)
	first := remembers(forAnHour).named("first")
	n.run(first)
	n.expectText("1", "GET /a", "X-Text: 1")
	n.run(remembers(forAnHour).named("second"))
	n.expectText("2", "GET /a", "X-Text: 2")
	n.expectText("No Content", "DELETE /a")
	n.run()
	n.expectText("/a", "GET /a")
	n.run(first)
	n.expectText("1", "GET /a", "X-Text: 3")
}

func TestTheKeyOfAPutHasTheCredentialTheTokenAndTheHeadersInVary(t *testing.T) {
	for name, c := range map[string]struct {
		ann, bob, again string
		change          func(*config)
	}{
		"pass":     {"Cookie: ann", "Cookie: bob", "4", func(*config) {}},
		"separate": {"Cookie: ann", "Cookie: bob", "", func(c *config) { c.mirror.Credentials = mirror.CredentialsSeparate }},
		"private":  {"X-Api-Key: ann", "X-Api-Key: bob", "", func(c *config) { c.mirror.Credentials = mirror.CredentialsPrivate }},
		"tenant":   {"X-Tenant: a", "X-Tenant: b", "", func(*config) {}},
		"vary":     {"Accept-Language: a", "Accept-Language: b", "", func(*config) {}},
		"tokens": {bearer("ann"), bearer("bob"), "", func(c *config) {
			c.mirror.RequireToken, c.http.Tokens = true, append(c.http.Tokens, token("ann", "read"), token("bob", "read"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, echoesPath, remembers(forAnHour, "Vary: accept-language").on("api"), c.change)
			n.expectText("1", "GET /a", c.ann, "X-Text: 1")
			n.expectText("2", "GET /a", c.bob, "X-Text: 2")
			if name != "tokens" {
				n.expectText("3", "GET /a", "X-Text: 3")
			}
			n.expectText(cmp.Or(c.again, "1"), "GET /a", c.ann, "X-Text: 4")
		})
	}
}

func TestAPutStoresOnlyWhatAllMayGetForSomeTime(t *testing.T) {
	for _, headers := range [][]string{nil, {"Cache-Control: private, max-age=60"}, {"Cache-Control: no-store"}, {"Cache-Control: public, max-age=60", "Set-Cookie: a=b"}, {forAnHour, "Vary: *"}} {
		n := start(t, echoesPath, remembers(headers...).on("api"), func(c *config) { c.mirror.IgnorePrivate = true })
		n.expectText("1", "GET /a", "X-Text: 1")
		n.expectText("2", "GET /a", "X-Text: 2")
	}
}

func TestWhatIsPutIsPackedIfItsInputWas(t *testing.T) {
	page := strings.Repeat("page", 1000)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	must(io.WriteString(w, page))
	w.Close()
	s := cacheable(func(g guest) *web.Response {
		if known := g.inCache(http.MethodGet); known.Status == http.StatusOK {
			return known
		}
		g.put(textOf(g.forward()), http.Header{"Cache-Control": {"max-age=3600"}})
		return text("put")
	})
	n := start(t, answers(packed.String(), "Content-Encoding: gzip"), s.on("api"))
	n.expectText("put", "GET /a", "Accept-Encoding: gzip")
	n.expectText(page, "GET /a")
	if r := n.expect(200, "GET /a", "Accept-Encoding: gzip"); r.Header.Get("Content-Encoding") != "gzip" || string(must(io.ReadAll(must(gzip.NewReader(strings.NewReader(r.body)))))) != page {
		t.Error(r)
	}
}

func TestAPutOfALargeBodySucceedsAndStoresNothing(t *testing.T) {
	s := &script{run: func(g guest) *web.Response {
		g.put(strings.Repeat("x", 2<<20+1), http.Header{"Cache-Control": {"max-age=3600"}})
		return text(http.StatusText(g.inCache(http.MethodGet).Status))
	}}
	start(t, echoesPath, s.on("api")).expectText("Gateway Timeout", "GET /a")
}

func TestAPurgeBeforeAPutDropsIt(t *testing.T) {
	for _, purged := range []string{"/a", "/input"} {
		var n *node
		s := &script{run: func(g guest) *web.Response {
			if g.inCache(http.MethodGet).Status == http.StatusOK {
				return text("stored")
			}
			old := textOf(g.get("/input"))
			if g.header("X-Race") != "" {
				n.expect(200, "PURGE "+purged, bearer("p"))
			}
			g.put(old, http.Header{"Cache-Control": {"max-age=3600"}})
			return text("made")
		}}
		n = start(t, echoesPath, s.on("api"), withPurger)
		n.expectText("made", "GET /a", "X-Race: 1")
		n.expectText("made", "GET /a")
		n.expectText("stored", "GET /a")
	}
}

func TestAPutUnderABareURLSharesNothingThatWasFetchedWithTheClientsCredential(t *testing.T) {
	for cacheControl, bobGets := range map[string]string{"max-age=600": "bob", "public, max-age=600": "ann"} {
		origin := func(w http.ResponseWriter, r *http.Request) {
			answers(r.Header.Get("Authorization"), "Cache-Control: "+cacheControl)(w, r)
		}
		s := &script{run: func(g guest) *web.Response {
			if known := g.send(web.Request{Method: http.MethodGet, URL: g.URL(), Caching: &web.Caching{Cache: "default"}}); known.Status == http.StatusOK {
				return known
			}
			page := textOf(g.forward())
			g.send(web.Request{Method: http.MethodPut, URL: g.URL(), Body: web.BodyOf([]byte(page), false),
				Caching: &web.Caching{Cache: "default", Status: 200, Header: http.Header{"Cache-Control": {"max-age=600"}}}})
			return text(page)
		}}
		n := start(t, origin, s.on("api"))
		n.expectText("ann", "GET /a", "Authorization: ann")
		n.expectText(bobGets, "GET /a", "Authorization: bob")
	}
}

func TestEachHostHasItsOwnPutAndADeleteEndsAll(t *testing.T) {
	c := start(t, echoesPath, remembers(forAnHour).on("api")).dial()
	for _, want := range []string{"1", "2"} {
		for _, host := range []string{"127.0.0.1:1", "127.0.0.1:2"} {
			if r := c.get(host, "/a", "X-Text: "+want+host); r.body != want+host {
				t.Errorf("%s: %s", host, r)
			}
		}
		c.send(headFor("127.0.0.1:1", "DELETE /a")).reply("DELETE")
	}
}

func TestACookieSharesOnlyWhatIsPublic(t *testing.T) {
	for want, headers := range map[string][]string{
		"1 1 1": {"Cache-Control: public, max-age=60"},
		"1 2 3": {forAnHour},
		"1 2 2": {"Cache-Control: public, max-age=60", "Vary: Cookie"},
	} {
		n := start(t, echoesPath, remembers(headers...).on("api"))
		got := n.ask("GET /a", "X-Text: 1").body + " " + n.ask("GET /a", "X-Text: 2", "Cookie: a").body + " " + n.ask("GET /a", "X-Text: 3", "Cookie: a").body
		if got != want {
			t.Errorf("%q: %s, want %s", headers, got, want)
		}
	}
}

func TestAKeyOfItsOwnTakesThePlaceOfTheURL(t *testing.T) {
	s := cacheable(func(g guest) *web.Response {
		said := web.Caching{Cache: "default", Key: g.header("X-Under")}
		if known := g.send(web.Request{URL: g.URL(), Caching: &said}); known.Status == http.StatusOK {
			return known
		}
		said.Status, said.Header, said.Tags = 200, http.Header{"Cache-Control": {"max-age=3600"}}, []string{"pages"}
		g.send(web.Request{Method: http.MethodPut, URL: g.URL(), Body: text(g.header("X-Text")).Body, Caching: &said})
		return text(g.header("X-Text"))
	})
	n := start(t, echoesPath, s.on("api"), withPurger)
	for _, form := range []string{"", "http://h/a?user=", "http://h/a#", "http://h/../", "http://h/a?" + strings.Repeat("x", 600)} {
		for _, user := range []string{"ann", "bob"} {
			n.expectText(user, "GET /a", "X-Under: "+form+user, "X-Text: "+user)
			n.expectText(user, "GET /b", "X-Under: "+form+user, "X-Text: later")
		}
	}
	n.expect(200, "PURGE /a?user=ann", bearer("p"))
	n.expectText("new", "GET /a", "X-Under: http://h/a?user=ann", "X-Text: new")
	n.expect(200, "PURGE /", "Surrogate-Key: pages", bearer("p"))
	n.expectText("new", "GET /a", "X-Under: bob", "X-Text: new")
}

func TestAPutThatStoresNothingSaysWhy(t *testing.T) {
	s := &script{run: func(g guest) *web.Response {
		said := &web.Caching{Cache: "default", Status: 200, Header: http.Header{"Cache-Control": g.Header("X-Control")}}
		return text("<" + g.send(web.Request{Method: http.MethodPut, URL: g.URL(), Inherits: true, Caching: said}).Warning + ">")
	}}
	n := start(t, echoesPath, s.on("api"))
	for want, headers := range map[string][]string{
		"<>":           {"X-Control: public, max-age=5", "Cookie: a"},
		"a cookie":     {"X-Control: max-age=5", "Cookie: a"},
		"a credential": {"X-Control: public, max-age=5", asAnn},
		"private":      {"X-Control: private, max-age=5"},
		"no TTL":       {"X-Control: public"},
	} {
		if got := n.ask("GET /a", headers...).body; !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", headers, got, want)
		}
	}
}

func TestACheckOfTheTokenLetsAPutUnderTheUsersKeyBeStored(t *testing.T) {
	for _, c := range []struct {
		key    string
		mode   web.Mode
		stored bool
	}{{"ann", web.ModeNoStore, true}, {"", web.ModeNoStore, false}, {"ann", web.ModeDefault, false}} {
		s := &script{run: func(g guest) *web.Response {
			g.send(web.Request{URL: "/check", Header: http.Header{"X-Ticket": g.Header("Authorization")}, Caching: &web.Caching{Mode: c.mode}})
			said := &web.Caching{Cache: "default", Key: c.key, Status: 200, Header: http.Header{"Cache-Control": {"max-age=3600"}}}
			g.send(web.Request{Method: http.MethodPut, URL: g.URL(), Caching: said})
			return g.send(web.Request{URL: g.URL(), Caching: said})
		}}
		if r := start(t, echoesPath, s.on("api")).ask("GET /a", asAnn); (r.StatusCode == http.StatusOK) != c.stored {
			t.Errorf("%+v: %s", c, r)
		}
	}
}

func TestAWriteEndsWhatAHandlerHasPutUnderAPathThatPasses(t *testing.T) {
	puts := remembers(forAnHour)
	reads := puts.run
	puts.run = func(g guest) *web.Response {
		if g.Method() == http.MethodPost {
			return g.send(web.Request{Method: http.MethodPost, URL: g.URL(), Inherits: true})
		}
		return reads(g)
	}
	n := start(t, echoesPath, puts.on("api"), func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*", Pass: true}} })
	n.expectText("old", "GET /a", "X-Text: old")
	n.expectText("old", "GET /a", "X-Text: new")
	n.expect(200, "POST /a")
	n.expectText("new", "GET /a", "X-Text: new")
}

package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

// A headerEcho is an origin that answers with a header of the request, and sends no Vary.
type headerEcho struct {
	header, cacheControl string
	down                 atomic.Bool
}

func (e *headerEcho) serve(w http.ResponseWriter, r *http.Request) {
	if e.down.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	answers(r.Header.Get(e.header), "Cache-Control: "+e.cacheControl)(w, r)
}

const ownKey = "the-handlers-key"

// setters returns handlers for each way in which one can set a header. All remove the client's credentials.
func setters(name string, value func(guest) string) map[string][]web.Named {
	header := func(g guest) http.Header {
		h := http.Header{"Authorization": nil, "Cookie": nil}
		h.Set(name, value(g))
		return h
	}
	with := func(run func(guest) *web.Response) web.Named {
		h := cacheable(run).named("sets")
		h.Settings = web.SettingsOf(map[string]any{"KEY": ownKey})
		return h
	}
	guard := with(func(g guest) *web.Response {
		verdict, h := admit(time.Hour), header(g)
		h[headerUntil], verdict.Header = verdict.Header[headerUntil], h
		return verdict
	})
	proxy := with(func(g guest) *web.Response {
		return g.send(web.Request{URL: g.URL(), Inherits: true, Header: header(g)})
	})
	fetch := with(func(g guest) *web.Response { return g.send(web.Request{URL: g.URL(), Header: header(g)}) })
	further := cacheable(guest.forward).named("further")
	return map[string][]web.Named{"guard": {guard}, "proxy": {proxy}, "fetch": {fetch}, "guard, further": {guard, further}, "proxy, further": {proxy, further}}
}

func forwarding(names ...string) func(*config) { return func(c *config) { c.mirror.Forward = names } }

func userOf(g guest) string { return strings.TrimPrefix(g.header("Authorization"), "good-") }

func TestAHeaderThatAHandlerSetsIsInTheKey(t *testing.T) {
	for name, bobGets := range map[string]string{"X-Team": "bob", "From": "bob", "X-Request-Id": "bob", "X-Real-Ip": "bob", "Traceparent": "bob", "X-Named": "ann"} {
		for way, handlers := range setters(name, userOf) {
			t.Run(name+"/"+way, func(t *testing.T) {
				n := start(t, (&headerEcho{header: name, cacheControl: "max-age=3600"}).serve, forwarding("*", "X-Named"))
				n.run(handlers...)
				for range 2 { // it makes no difference that a client sends the same value
					n.expectText("ann", "GET /a", asAnn, name+": ann")
					n.expectText(bobGets, "GET /a", asBob, name+": bob")
				}
				if calls := len(n.calls()); calls > 2 {
					t.Errorf("%d calls", calls)
				}
			})
		}
	}
}

func TestAHeaderThatAGuardSetsIsInTheKeyOfAPut(t *testing.T) {
	n := start(t, echoesPath, forwarding("*"))
	n.run(setters("X-Team", userOf)["guard"][0], remembers(forAnHour).named("remembers"))
	n.expectText("1", "GET /a", asAnn, "X-Text: 1")
	n.expectText("2", "GET /a", asBob, "X-Text: 2")
	n.expectText("1", "GET /a", asAnn, "X-Text: 3")
}

func TestCopiesOfAClientsHarmlessHeadersStayOutOfTheKey(t *testing.T) {
	n := start(t, echoesPath, cacheable(func(g guest) *web.Response { return g.send(web.Request{URL: g.URL(), Header: g.Headers()}) }).on("api"))
	n.expect(200, "GET /a", "User-Agent: a", "Referer: /a")
	if r := n.expect(200, "GET /a", "User-Agent: b", "Referer: /b"); !r.hit() {
		t.Error(r)
	}
}

func TestAHeaderThatAHandlerPicksFromTheClientsIsInTheKey(t *testing.T) {
	for way, address := range map[string]func(guest) string{
		"by name": func(g guest) string { return g.header("X-Real-Ip") },
		"of all":  func(g guest) string { return g.Headers().Get("X-Real-Ip") },
	} {
		for _, others := range [][]string{nil, {"User-Agent: a"}} {
			t.Run(way, func(t *testing.T) {
				n := start(t, (&headerEcho{header: "X-Real-Ip", cacheControl: "max-age=3600"}).serve, behindBalancer)
				n.run(setters("X-Real-Ip", address)["fetch"]...)
				n.expectText("192.0.2.1", "GET /a", append(others, "X-Real-IP: 192.0.2.1")...)
				n.expectText("192.0.2.2", "GET /a", append(others, "X-Real-IP: 192.0.2.2")...)
			})
		}
	}
}

func TestOnlyAHandlerTellsTheOriginAnotherPathOrAddress(t *testing.T) {
	for _, name := range []string{"X-Original-Url", "X-Forwarded-For"} {
		for _, passes := range []bool{false, true} {
			for way, handlers := range setters(name, userOf) {
				t.Run(fmt.Sprint(name, "/", way, "/", passes), func(t *testing.T) {
					n := start(t, (&headerEcho{header: name, cacheControl: "max-age=3600"}).serve, func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*", Pass: passes}} })
					n.run(handlers...)
					n.expectText("ann", "GET /a", asAnn, name+": forged")
					n.expectText("bob", "GET /a", asBob)
				})
			}
		}
	}
	var warning string
	n := start(t, (&headerEcho{header: "X-Original-Url"}).serve, (&script{run: func(g guest) *web.Response {
		r := g.send(web.Request{URL: g.URL(), Header: g.Headers()})
		warning = r.Warning
		return r
	}}).on("api"))
	if n.expectText("", "GET /a", "X-Original-URL: /admin"); !strings.Contains(warning, "X-Original-Url") {
		t.Errorf("the handler is told %q", warning)
	}
}

func TestAHandlersOwnLoginOutlastsAnOutage(t *testing.T) {
	var signatures atomic.Int64
	for kind, login := range map[string]func(guest) string{
		"bearer": func(guest) string { return "Bearer " + ownKey },
		"signed": func(g guest) string {
			return fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/20270101/eu/s3/aws4_request, SignedHeaders=host, Signature=%s%d", ownKey, userOf(g), signatures.Add(1))
		},
	} {
		for way, handlers := range setters("Authorization", login) {
			t.Run(kind+"/"+way, func(t *testing.T) {
				origin := &headerEcho{header: "Authorization", cacheControl: "max-age=0"}
				n := start(t, origin.serve)
				n.run(handlers...)
				sent := n.expect(200, "GET /a", asAnn).body
				origin.down.Store(true)
				n.expectText(sent, "GET /a", asBob)
				n.run()
				n.expect(503, "GET /a")
				n.expect(503, "GET /a", "Authorization: "+sent)
			})
		}
	}
}

func TestAHandlersLoginSharesWhatIsPrivateOnlyIfTheFetchHasNothingOfAClient(t *testing.T) {
	for way, handlers := range setters("X-Api-Key", func(guest) string { return ownKey }) {
		n := start(t, answers("a", "Cache-Control: private, max-age=3600"))
		n.run(handlers...)
		n.expect(200, "GET /a", asAnn)
		if r := n.expect(200, "GET /a", asBob); r.hit() != (way == "fetch") {
			t.Errorf("%s: %s", way, r)
		}
	}
}

func TestAClientsCredentialBesideAHandlersLoginPasses(t *testing.T) {
	n := start(t, echoesPath)
	n.run(setters("X-Api-Key", func(guest) string { return ownKey })["proxy"]...)
	if r := n.expect(200, "GET /a", "X-Auth-Token: ann"); !strings.Contains(r.how(), "detail=credentials") {
		t.Error(r)
	}
}

func TestAMovedCredentialStaysTheClients(t *testing.T) {
	for _, name := range []string{"X-Api-Key", "X-Ticket", "X-Request-Id"} {
		for credentials, calls := range map[string]int{mirror.CredentialsPass: 4, mirror.CredentialsPrivate: 2} {
			for way, handlers := range setters(name, func(g guest) string { return strings.TrimPrefix(g.header("Authorization"), "Bearer ") }) {
				n := start(t, (&headerEcho{header: name, cacheControl: "max-age=3600"}).serve, forwarding("*"), func(c *config) { c.mirror.Credentials = credentials })
				n.run(handlers...)
				for _, token := range []string{"t1", ownKey, "t1", ownKey} {
					n.expectText(token, "GET /a", "Authorization: Bearer "+token)
				}
				if len(n.calls()) != calls {
					t.Errorf("%s, %s, %s: %d calls, want %d", name, credentials, way, len(n.calls()), calls)
				}
			}
		}
	}
}

func TestAHeaderThatAHandlerSetsReplacesItsSpellingWithUnderscores(t *testing.T) {
	for _, handlers := range setters("X-User", userOf) {
		n := start(t, (&headerEcho{header: "X_User"}).serve)
		n.run(handlers...)
		n.expectText("", "GET /a", asAnn, "X_User: bob")
	}
}

package server_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func withTokens(c *config) {
	narrow, elsewhere := token("narrow", "read", "write"), token("elsewhere", "read", "write", "invalidate")
	narrow.Read, elsewhere.Registries = []string{"api/@team/*", "*/secret"}, []string{"other"}
	c.http.Tokens = []httpd.Token{token("reader", "read"), token("writer", "write"), token("purger", "invalidate"), narrow, elsewhere}
}

func withOwnCredential(t *testing.T) func(*config) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("for-the-origin"), 0o600); err != nil {
		t.Fatal(err)
	}
	return func(c *config) {
		withTokens(c)
		c.mirror.TokenFile = file
	}
}

func basic(login string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(login))
}

func TestWithItsOwnCredentialAMirrorAsksForTheNodesTokens(t *testing.T) {
	n := start(t, answers("hello", "Cache-Control: public, max-age=3600"), withOwnCredential(t))
	if r := n.expect(200, "GET /secret", bearer("reader")); len(r.Header["Cache-Control"]) != 2 || r.Header["Cache-Control"][1] != "private" {
		t.Errorf("other caches may share %s", r)
	}
	if r := n.expect(200, "GET /secret", basic("anybody:reader-secret")); !r.hit() {
		t.Errorf("tokens do not share entries: %s", r)
	}
	if r := n.expect(401, "GET /secret"); len(r.Header["Www-Authenticate"]) != 2 {
		t.Errorf("no challenge: %s", r)
	}
	if r := n.expect(401, "GET /v2/"); len(r.Header["Www-Authenticate"]) != 1 {
		t.Errorf("a container client would ask a realm for a token: %s", r)
	}
	for _, row := range []struct {
		status          int
		request, header string
	}{
		{401, "GET /secret", bearer("nobody")}, {401, "GET /secret", basic("reader-secret:x")}, {401, "POST /a", "Cookie: a"},
		{403, "GET /secret", bearer("writer")}, {403, "POST /a", bearer("reader")}, {403, "get /a", bearer("reader")}, {200, "POST /a", bearer("writer")},
		{403, "POST /a", bearer("elsewhere")}, {200, "GET /a", bearer("elsewhere")}, {405, "TRACE /a", bearer("writer")},
		{403, "GET /secret", bearer("narrow")}, {403, "GET /secret?/@team/a", bearer("narrow")}, {403, "PUT /secret", bearer("narrow")},
		{400, "GET /@team/%2e%2e/secret", bearer("narrow")}, {200, "GET /@team%2fa", bearer("narrow")}, {200, "PUT /@team/a", bearer("narrow")},
	} {
		n.expect(row.status, row.request, row.header)
	}
	n.expect(200, "GET //a", bearer("reader"), "X-HTTP-Method-Override: DELETE", "X-Original-URL: /secret")
	for _, call := range n.calls() {
		if text := fmt.Sprint(call.Header); call.Header.Get("Authorization") != "Bearer for-the-origin" || strings.Contains(text, "secret") || strings.Contains(text, "DELETE") {
			t.Errorf("the origin got %s", text)
		}
	}
}

func TestNoClientGetsTheSessionOfTheNodesCredential(t *testing.T) {
	n := start(t, answers("hello", "Set-Cookie: session=1"), withOwnCredential(t))
	for range 2 { // the second request passes
		if r := n.expect(200, "GET /a", bearer("reader")); r.Header["Set-Cookie"] != nil {
			t.Error(r)
		}
	}
}

func TestWithItsOwnCredentialAndNoTokensAMirrorIsClosed(t *testing.T) {
	n := start(t, answers("hello"), withOwnCredential(t), func(c *config) { c.http.Tokens = nil })
	if r := n.expect(401, "GET /a"); !strings.Contains(r.body, "http.tokens") {
		t.Error(r)
	}
}

func TestTheNodesTokensNeverReachTheOrigin(t *testing.T) {
	n := start(t, answers("hello"), withTokens)
	for _, header := range []string{bearer("reader"), basic("me:purger-secret"), basic("reader-secret:"), "Authorization: reader-secret", "Proxy-" + bearer("reader")} {
		for _, request := range []string{"GET //a", "POST /a"} {
			if n.expect(200, request, header); strings.Contains(fmt.Sprint(n.lastCall().Header), "Authorization") {
				t.Errorf("%s, %s: the origin got %v", request, header, n.lastCall().Header)
			}
		}
	}
}

func TestARequestCannotChooseAnotherOrigin(t *testing.T) {
	n, other := start(t, answers("ours")), start(t, answers("theirs"))
	host := other.origin.Listener.Addr().String()
	for request, status := range map[string]int{
		"GET http://" + host + "/a": 400, "CONNECT " + host: 405, "GET @" + host + "/a": 400, "OPTIONS *": 400,
		"GET /a/../b": 400, "GET /a/%2E%2e": 400, "GET /a#b": 400, "GET /%zz": 400, "GET //" + host + "/a": 200, "GET /@" + host: 200,
	} {
		n.expect(status, request)
	}
	for _, method := range []string{"GET", "POST"} {
		r := n.dial().send(method + " /a HTTP/1.1\r\nHost: " + host + "\r\n\r\n").reply(method)
		if r.body != "ours" || n.lastCall().Host != n.origin.Listener.Addr().String() {
			t.Errorf("%s with another Host: %s; the origin got %s", method, r, n.lastCall().Host)
		}
	}
	if calls := other.calls(); len(calls) > 0 {
		t.Errorf("the other server got %v", calls)
	}
}

func TestTheSegmentOfOneDotIsDroppedBeforeRulesAndTheOriginSeeThePath(t *testing.T) {
	n := start(t, answers("hello", forAnHour), func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "/flat/live", Pass: true}} })
	n.expect(200, "GET /flat/././demo.deb")
	if r := n.expect(200, "GET /flat/demo.deb"); !r.hit() || n.lastCall().RequestURI != "/flat/demo.deb" {
		t.Errorf("%s; the origin got %s", r, n.lastCall().RequestURI)
	}
	if r := n.expect(200, "GET /./flat/./live"); !strings.HasSuffix(r.how(), "detail=rule") {
		t.Errorf("past the rule: %s", r)
	}
	if n.expect(200, "GET /./a?b=/./"); n.lastCall().RequestURI != "/a?b=/./" {
		t.Errorf("with a query, the origin got %s", n.lastCall().RequestURI)
	}
	n.expect(400, "GET /flat/./../secret")
}

func TestARequestThatPassesKeepsTheLinesOfEachHeaderApart(t *testing.T) {
	n := start(t, answers("hello"))
	n.expect(200, "GET /a", "Authorization: a", "X-A: 1", "X-B: 2", "x-a: 3", "X-C:", "X-A: 4")
	if h := n.lastCall().Header; fmt.Sprintf("%q", [][]string{h["X-A"], h["X-B"], h["X-C"]}) != `[["1" "3" "4"] ["2"] [""]]` {
		t.Error(h)
	}
}

func TestWebPagesAreRefused(t *testing.T) {
	n := start(t, answers("hello", forAnHour, "Access-Control-Allow-Origin: *"))
	n.expect(200, "GET /a", "Sec-Fetch-Site: none")
	n.expect(403, "GET /a", "Sec-Fetch-Site: cross-site")
	n.expect(403, "POST /a", "Origin: https://page.example")
	if r := n.dial().send("GET /a HTTP/1.1\r\nHost: page.example\r\n\r\n").reply("GET"); r.StatusCode != 403 || !strings.Contains(r.body, "http.hosts") {
		t.Errorf("with a foreign Host: %s", r)
	}
}

func TestTheOperatorCanAllowWebPages(t *testing.T) {
	origin := func(w http.ResponseWriter, r *http.Request) {
		answers("hello", forAnHour, "Access-Control-Allow-Origin: "+r.Header.Get("Origin"))(w, r)
	}
	named := start(t, origin, func(c *config) { c.http.CORS = []string{"https://a.example", "https://b.example", "http://localhost"} })
	for _, page := range []string{"https://a.example", "https://b.example"} {
		for _, request := range []string{"GET /a", "OPTIONS /a", "POST /b"} {
			if r := named.expect(200, request, "Origin: "+page, "Sec-Fetch-Site: cross-site"); r.Header.Get("Access-Control-Allow-Origin") != page {
				t.Errorf("%s of %s: %s", request, page, r)
			}
		}
	}
	named.expect(200, "GET /a", "Sec-Fetch-Site: same-origin")
	named.expect(403, "GET /a", "Sec-Fetch-Site: cross-site")
	named.expect(403, "GET /a", "Origin: https://c.example")

	all := start(t, origin, func(c *config) { c.http.CORS = []string{"*"} })
	all.expect(200, "GET /a", "Origin: https://c.example")
	all.expect(403, "POST /a", "Origin: https://c.example", "Edgecache-Method: GET")
	all.expect(403, "POST /a", "Origin: *")
}

func TestFiltersJudgeEachRequestBeforeAnythingElse(t *testing.T) {
	judge := registry.FilterFunc(func(attrs registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		method, _ := attrs.Header("edgecache-method")
		role, _ := attrs.Header("x-role")
		debug, _ := attrs.Query("debug")
		if rec.Key.Name == "a/secret" || method == http.MethodDelete || role == "guest" || role == "a, b" || debug == "a b" {
			return &registry.Deny{Status: http.StatusNotFound, Reason: "not on the list"}
		}
		return nil
	})
	broken := registry.FilterFunc(func(registry.Attrs, *registry.Record, *registry.Selection) error { return errors.New("trap") })
	n := start(t, answers("hello", forAnHour), func(c *config) {
		c.filters = []registry.NamedFilter{
			{Name: "open", Filter: broken}, {Name: "judge", Filter: judge, Registries: []string{"api"}},
			{Name: "closed", Filter: broken, Services: []string{"closed"}, FailClosed: true},
			{Name: "elsewhere", Filter: broken, Registries: []string{"other"}, FailClosed: true},
		}
	})
	n.expect(200, "GET /a")
	rows := [][2]string{
		{"GET /a/secret", "A: b"}, {"GET /a/secret?b", "Cookie: a"}, {"GET //a//%73ecret", "A: b"}, {"PUT /a%2Fsecret", "A: b"},
		{"DELETE /a", "Edgecache-Method: GET"}, {"GET /a", "X-Role: guest"}, {"GET /a", "X-Role: a\r\nx-role: b"}, {"GET /a?debug=a%20b", "A: b"},
	}
	for _, row := range rows {
		if r := n.expect(404, row[0], row[1]); r.body != "edgecache: not on the list\n" {
			t.Errorf("%s: %s", row, r)
		}
	}
	n.expect(503, "GET /closed")
	if s := n.Stats(); len(n.calls()) != 1 || s.Requests["denied"] != uint64(len(rows)) {
		t.Errorf("%d calls, %+v", len(n.calls()), s)
	}
}

func TestTheRateIsThatOfTheClientBehindATrustedProxy(t *testing.T) {
	n := start(t, answers("hello"), func(c *config) { c.http.Limits.RequestsPerSecond, c.http.TrustedProxies = 1, []string{"127.0.0.1"} })
	status := 0
	for i := 0; i < 1000 && status != http.StatusTooManyRequests; i++ {
		status = n.ask("OPTIONS /a", "X-Forwarded-For: 192.0.2.1").StatusCode
	}
	n.expect(200, "OPTIONS /a", "X-Forwarded-For: 192.0.2.9, 192.0.2.2")
	if from := n.lastCall().Header.Get("X-Forwarded-For"); status != http.StatusTooManyRequests || from != "192.0.2.2" {
		t.Errorf("status %d, and then a request from %q", status, from)
	}
}

func TestRequireTokenGuardsAMirrorWithoutASecret(t *testing.T) {
	n := start(t, answers("hello", forAnHour, "CDN-Cache-Control: max-age=3600"), withTokens, func(c *config) { c.mirror.RequireToken = true })
	if r := n.expect(200, "GET /a", bearer("reader")); r.Header["Cdn-Cache-Control"] != nil {
		t.Errorf("a CDN may share %s", r)
	}
	n.expect(401, "GET /a")
	n.expect(403, "POST /a", bearer("reader"))
	if calls := n.calls(); len(calls) != 1 || calls[0].Header["Authorization"] != nil {
		t.Errorf("the origin got %v", calls)
	}
}

package server_test

import (
	"log/slog"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/server"
)

func echoTarget(w http.ResponseWriter, r *http.Request) { answers(r.RequestURI, forAnHour)(w, r) }

// sharing puts the mirror b beside api. Its origin has the base path /b.
func sharing(c *config) {
	c.mirror.ServerNames = []string{"api.example"}
	c.others = []mirror.Options{{Name: "b", Address: "/b", ServerNames: []string{"b.example", "api.example:5000"}}}
}

func headFor(host, request string, headers ...string) string {
	return strings.Replace(head(request, headers...), "Host: localhost", "Host: "+host, 1)
}

func (c *client) get(host, target string, headers ...string) reply {
	c.t.Helper()
	return c.send(headFor(host, "GET "+target, headers...)).reply("GET")
}

func TestEachRequestOfAConnectionChoosesItsMirror(t *testing.T) {
	files := start(t, echoTarget).origin.URL
	n := start(t, echoTarget, sharing, func(c *config) { c.others[0].Hosts = []string{files + "/pool"} })
	c, origin := n.dial(), n.origin.Listener.Addr().String()
	for _, row := range []struct {
		host, target string
		status       int
		want         string
	}{
		{"api.example", "/x", 200, "/x"},
		{"B.example:8081", "/x", 200, "/b/x"},
		{"api.example:5000", "/x", 200, "/b/x"},
		{"localhost", "/_mirrors/b?q", 200, "/b/?q"},
		{"localhost", "/v2/app/manifests/1?ns=b.example", 200, "/b/v2/app/manifests/1"},
		{"localhost", "/v2/app/tags/list?ns=api.example%3A5000&n=1", 200, "/b/v2/app/tags/list?n=1"},
		{"api.example", "/v2/pods?ns=b.example", 200, "/v2/pods?ns=b.example"},
		{"api.example", "/v2/app/manifests/1?ns=default", 200, "/v2/app/manifests/1?ns=default"},
		{"api.example", "http://b.example:80/b/./y", 200, "/b/y"},
		{"b.example", n.origin.URL + "/bb", 200, "/bb"},
		{"any.example", files + "/pool/a.deb", 200, "/pool/a.deb"},
		{"other.example", "/x", 421, "server_names"},
		{origin, "/x", 421, "no single mirror"},
		{"localhost", "/_mirrors/bb/x", 421, `no mirror "bb"; after /_mirrors/, you may name: api, b`},
		{"other.example", "/_mirrors/bb/x", 403, "http.hosts"},
		{"api.example", "/v2/app/manifests/1?ns=b.example:1", 421, `ns "b.example:1"`},
		{"other.example", "/_mirrors/b/x", 403, "http.hosts"},
		{"b.example", "http://b.example/x", 400, "no proxy"},
		{"b.example", "http://b.example:1/b/x", 400, "no proxy"},
		{"b.example", "http://b.example/b/../x", 400, "segments"},
		{"b.example", files + "/private", 400, "no proxy"},
	} {
		r := c.get(row.host, row.target)
		if r.StatusCode != row.status || !strings.Contains(r.body, row.want) || row.status == 200 && r.body != row.want {
			t.Errorf("%+v: %s", row, r)
		}
	}
	for host, target := range map[string]string{"b.example": "/v2/app/manifests/1", origin: n.origin.URL + "/b/x"} {
		if r := c.get(host, target, "Proxy-Connection: keep-alive"); !r.hit() {
			t.Errorf("%s has an entry for each way to choose the mirror: %s", target, r)
		}
	}
	if api, b := n.Stats(), n.others[0].Stats(); api.Requests["miss"] != 4 || api.Requests["refused"] != 0 || b.Requests["hit"] != 3 || b.Connections != 1 {
		t.Errorf("%+v\n%+v", api, b)
	}
}

func TestNoLinkLeadsFromASitesHostToAnotherMirror(t *testing.T) {
	c := start(t, echoTarget, sharing, website).dial()
	for target, want := range map[string]string{
		"/_mirrors/b/x":                    "/_mirrors/b/x",
		"/v2/app/manifests/1?ns=b.example": "/v2/app/manifests/1?ns=b.example",
		"/_mirrors/api/x":                  "/x",
	} {
		if r := c.get("api.example", target, "Cookie: session=1"); r.body != want {
			t.Errorf("%s: %s", target, r)
		}
	}
}

func TestALoneMirrorTakesOffOnlyWhatNamesIt(t *testing.T) {
	n := start(t, echoTarget, func(c *config) { c.mirror.ServerNames = []string{"api.example"} })
	for target, want := range map[string]string{
		n.origin.URL + "/a": "/a", "/_mirrors/api/a": "/a", "/_mirrors/b/a": "/_mirrors/b/a",
		"/v2/a/blobs/sha256:0?ns=api.example": "/v2/a/blobs/sha256:0", "/v2/a/manifests/1?ns=b.example": "/v2/a/manifests/1?ns=b.example",
	} {
		if r := n.expect(200, "GET "+target); r.body != want {
			t.Errorf("%s: %s", target, r)
		}
	}
}

func TestTokensAndLimitsAreThoseOfTheChosenMirror(t *testing.T) {
	n := start(t, echoTarget, sharing, func(c *config) {
		c.others[0].RequireToken, c.http.Tokens, c.http.Limits.Connections = true, []httpd.Token{token("reader", "read")}, 1
	})
	expect := func(status int, r reply) {
		t.Helper()
		if r.StatusCode != status {
			t.Errorf("%s, want %d", r, status)
		}
	}
	first := n.dial()
	expect(200, first.get("b.example", "http://b.example/b/x", "Proxy-"+bearer("reader")))
	if h := n.lastCall().Header; h["Proxy-Authorization"] != nil {
		t.Errorf("the origin got %v", h)
	}
	expect(200, first.get("api.example", "/x"))
	expect(401, first.get("b.example", "/x"))
	second := n.dial()
	expect(200, second.get("api.example", "/x"))
	expect(429, second.get("b.example", "/x", bearer("reader")))
}

func TestAnUnknownMirrorIsAnsweredWithThoseThatTheClientMayRead(t *testing.T) {
	limited := token("limited", "read")
	limited.Read = []string{"api/*"}
	n := start(t, echoTarget, sharing, func(c *config) {
		c.others[0].RequireToken, c.http.Tokens = true, []httpd.Token{token("reader", "read"), limited}
	})
	for credential, want := range map[string]string{"Accept: */*": "api", bearer("wrong"): "api", bearer("limited"): "api", bearer("reader"): "api, b"} {
		r := n.dial().get("localhost", "/_mirrors/c?q", credential)
		if _, named, _ := strings.Cut(r.body, "you may name: "); r.StatusCode != 421 || strings.TrimSpace(named) != want {
			t.Errorf("%s: %s", credential, r)
		}
	}
}

func TestOnlyItsOwnPagesMayUseAMirror(t *testing.T) {
	shared := start(t, echoTarget, sharing)
	open := start(t, echoTarget)
	alone := server.New("api", open.ports.Mirror("api", ":0"), open.setup, slog.New(slog.DiscardHandler)) // as if all could reach it
	open.Serve(alone)
	const same = "Sec-Fetch-Site: same-origin"
	for _, row := range []struct {
		n             *node
		status        int
		host, request string
		headers       []string
	}{
		{open, 200, "localhost:1", "GET /a.css", []string{same}},
		{open, 200, "localhost:1", "POST /login", []string{same, "Origin: null"}},
		{open, 200, "app.internal", "POST /login", []string{"Origin: http://app.internal"}},
		{open, 403, "localhost:1", "POST /login", []string{"Origin: http://localhost:2"}},
		{open, 403, "localhost:1", "POST /login", []string{"Origin: null"}},
		{open, 403, "localhost:1", "POST /login", []string{"Origin: https://localhost:1", "Sec-Fetch-Site: cross-site"}},
		{open, 403, "localhost:1", "GET /a.css", []string{"Sec-Fetch-Site: same-site"}},
		{open, 200, "rebound.example", "POST /login", nil},
		{open, 403, "rebound.example", "POST /login", []string{"Origin: http://rebound.example"}},
		{shared, 200, "b.example", "POST /login", []string{"Origin: http://b.example"}},
		{shared, 403, "b.example", "POST /login", []string{"Origin: http://api.example"}},
		{shared, 403, "localhost", "POST /_mirrors/b/login", []string{same, "Origin: http://localhost"}},
	} {
		if r := row.n.dial().send(headFor(row.host, row.request, row.headers...)).reply("GET"); r.StatusCode != row.status {
			t.Errorf("%s %s %q: %s", row.host, row.request, row.headers, r)
		}
	}
	if r := shared.expect(200, "GET /_mirrors/b/page"); r.Header.Get("Content-Security-Policy") != "sandbox" {
		t.Errorf("a page under a name that is not its mirror's: %s", r)
	}
}

func TestAPreservedHostReachesTheOriginAndNoOtherClient(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers(r.Host, forAnHour, "Location: http://"+r.Host+"/base/next")(w, r)
	}, func(c *config) { c.mirror.PreserveHost, c.mirror.Address = true, c.mirror.Address+"/base" })
	c := n.dial()
	for _, hit := range []bool{false, true} {
		for _, host := range []string{"one", "one:81", "two"} {
			if r := c.get(host, "/a"); r.body != host || r.hit() != hit || r.Header.Get("Location") != "/next" {
				t.Errorf("%s: %s", host, r)
			}
		}
	}
	if r := c.get("TWo", "/a"); r.body != "two" || !r.hit() {
		t.Errorf("another spelling: %s", r)
	}
	for target, want := range map[string]string{"/b": "two", "/b?X-Amz-SignedHeaders=host": "TWo"} {
		if r := c.get("TWo", target); r.body != want {
			t.Errorf("%s: %s", target, r)
		}
	}
	if r := c.send(headFor("one", "PUT /a")).reply("PUT"); r.body != "one" || c.get("Two", "/a").hit() {
		t.Errorf("a write: %s", r)
	}
	if r := c.get("a<b", "/a"); r.StatusCode != 400 {
		t.Error(r)
	}
}

func TestAHitOnASharedPortAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	if runtime.GOOS != "linux" {
		t.Skip("sockets allocate differently on each system")
	}
	n := start(t, answers(endOfBody, forAnHour), sharing, func(c *config) { c.mirror.PreserveHost = true })
	c := n.dial()
	for _, target := range []string{"/v2/a/manifests/1?ns=api.example%3A5000", "http://b.example/b/a", "/_mirrors/b/a"} {
		var counts []uint64
		for range 40 { // background work only adds to them
			counts = append(counts, n.costOf(c, headFor("API.example:1", "GET /a")).allocations+n.costOf(c, head("GET "+target)).allocations)
		}
		if least := slices.Min(counts); least > 0 {
			t.Errorf("%s: %d allocations", target, least)
		}
	}
}

package server_test

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

// website has the keys of the profile site.
func website(c *config) {
	o := &c.mirror
	o.Website, o.PreserveHost, o.Forward, o.IgnoreCookies = true, true, []string{"*"}, []string{"_ga", "_ga_*"}
}

var forgeries = []string{"X-Forwarded-For: forged", "X-Forwarded-Proto: https", "X-Forwarded-Host: forged", "X-Forwarded-Port: forged",
	"Forwarded: for=forged", "X-Real-IP: forged", "CF-Connecting-IP: forged", "Front-End-Https: forged", "X-Url-Scheme: forged", "X-Host: forged",
	"X_Forwarded_Host: forged", "X.Real.Ip: forged", "X_Original_URL: forged"}

func forwardedOf(r *http.Request) string {
	text := r.Header.Get("X-Forwarded-Proto") + "://" + r.Host + " for " + r.Header.Get("X-Forwarded-For")
	for name, lines := range r.Header {
		if strings.Contains(strings.Join(lines, ""), "forged") {
			text += ", " + name
		}
	}
	return text
}

func TestNoVisitorForgesAForwardedHeader(t *testing.T) {
	forwards := cacheable(func(g guest) *web.Response { return g.forward() })
	fetches := cacheable(func(g guest) *web.Response { return g.get("/other") })
	for name, change := range map[string]func(*config){"alone": func(*config) {}, "forwarded": forwards.on("api"), "fetched": fetches.on("api")} {
		n := start(t, answers("page"), website, change)
		for _, request := range [][]string{{"GET /fetched"}, {"GET /passed", "Cookie: session=1"}, {"POST /written"}} {
			n.expect(200, request[0], append(request[1:], forgeries...)...)
			if got, want := forwardedOf(n.lastCall()), "https://localhost for "+mirror.DefaultUnknownAddress; got != want {
				t.Errorf("%s, %s: the origin gets %s, want %s", name, request[0], got, want)
			}
		}
		n.expect(400, "GET /a", "Connection: x-forwarded-proto")
	}
}

func TestTheOriginTakesNoClientForSomebodyMoreTrusted(t *testing.T) {
	const unknown = mirror.DefaultUnknownAddress
	for name, c := range map[string]struct {
		isTrusted  bool
		sent, want string
	}{
		"an unlisted balancer":                  {false, "X-Forwarded-For: 10.0.0.11", "X-Forwarded-For: " + unknown},
		"one that appends to a forged claim":    {false, "X-Forwarded-For: 127.0.0.1, 203.0.113.9", "X-Forwarded-For: " + unknown},
		"one with another header":               {false, "X-Real-Ip: 10.0.0.11", "X-Real-Ip: " + unknown},
		"one with the standard header":          {false, "Forwarded: for=10.0.0.11;proto=https", "Forwarded: for=" + unknown + ";proto=https"},
		"a trusted one":                         {true, "X-Forwarded-For: 10.0.0.11", "X-Forwarded-For: 10.0.0.11"},
		"a public client's claim behind it":     {true, "X-Forwarded-For: 10.0.0.11, 203.0.113.9", "X-Forwarded-For: 203.0.113.9"},
		"an unlisted one behind it":             {true, "X-Forwarded-For: 203.0.113.9, 10.0.0.2", "X-Forwarded-For: " + unknown},
		"a trusted one that hides its client":   {true, "X-Forwarded-For: unknown", "X-Forwarded-For: " + unknown},
		"a trusted one that has another header": {true, "X-Real-Ip: 10.0.0.11", "X-Real-Ip: 10.0.0.11"},
	} {
		for _, profile := range []string{"", "pip", "site"} {
			n := start(t, answers("page"), withProfile(profile), func(config *config) {
				if c.isTrusted {
					behindBalancer(config)
				}
			})
			for _, request := range [][]string{{"GET /fetched"}, {"GET /passed", "Authorization: Digest a"}, {"POST /written"}} {
				n.expect(200, request[0], append(request[1:], c.sent)...)
				call := n.calls()[slices.IndexFunc(n.calls(), func(r *http.Request) bool { return r.Method+" "+r.URL.Path == request[0] })]
				header, want, _ := strings.Cut(c.want, ": ")
				if call.Header.Get(header) != want || call.Header.Get("X-Forwarded-For") == "127.0.0.1" {
					t.Errorf("%s, profile %q, %s: the origin gets %v", name, profile, request[0], call.Header)
				}
			}
		}
	}
}

func TestNoSpellingOfAnAddressGetsAClaimToTheOrigin(t *testing.T) {
	n := start(t, answers("page"), func(c *config) {
		c.mirror.Forward, c.mirror.UnknownAddress = []string{"X-Forwarded-For"}, "2001:db8::1"
	})
	n.expect(200, "GET /a", "X-Forwarded-For: forged", "X_Real_Ip: forged", "X-Remote-Addr: forged", "X-Envoy-Internal: forged", "Forwarded: for=forged")
	if call := n.lastCall(); forwardedOf(call) != "://"+call.Host+" for 2001:db8::1" || call.Header.Get("Forwarded") != `for="[2001:db8::1]"` {
		t.Errorf("the origin gets %v", call.Header)
	}
}

func TestAHandlerJudgesTheAddressThatTheOriginWould(t *testing.T) {
	var client atomic.Value
	notes := cacheable(func(g guest) *web.Response {
		client.Store(g.Client().String())
		return g.forward()
	})
	start(t, answers("page"), notes.on("api")).expect(200, "GET /a", fromOffice)
	if client.Load() != mirror.DefaultUnknownAddress {
		t.Errorf("the handler has seen %v", client.Load())
	}
}

func TestTheStrangersAddressCanBeSet(t *testing.T) {
	n := start(t, answers("page", aPage), withProfile("site"), func(c *config) { c.mirror.StrangerAddress = "198.51.100.99" })
	n.expect(200, "GET /")
	testkit.Until(t, "the stranger asks", func() bool {
		return slices.ContainsFunc(n.calls(), func(r *http.Request) bool {
			return r.Header.Get("X-Forwarded-For") == "198.51.100.99" && r.Header.Get("X-Real-Ip") == "198.51.100.99"
		})
	})
}

func TestATrustedProxyNamesTheVisitorAndEachSchemeHasItsCopy(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) { answers(forwardedOf(r), forAnHour)(w, r) },
		website, func(c *config) { c.http.TrustedProxies = []string{"127.0.0.1"} })
	for range 2 {
		n.expectBody("https://localhost for 192.0.2.1", "GET /a", "X-Forwarded-Proto: https", "X-Forwarded-For: forged, 192.0.2.1", "X_Real_Ip: forged")
		n.expectBody("http://localhost for 127.0.0.1", "GET /a")
	}
	if calls := len(n.calls()); calls != 2 {
		t.Errorf("%d calls, want 2", calls)
	}
}

func TestOtherSitesReachAWebsiteUnlessTheNodeLendsACredential(t *testing.T) {
	pair := testkit.NewAuthority(t, "origin").Issue(t, "node")
	for name, c := range map[string]struct {
		change func(*config)
		want   int
	}{
		"a site":        {func(*config) {}, 200},
		"an API":        {func(c *config) { c.mirror.Website = false }, 403},
		"a token":       {func(c *config) { c.mirror.Token = "of-the-node" }, 403},
		"its address":   {func(c *config) { c.mirror.RequireToken = true }, 403},
		"a certificate": {func(c *config) { c.mirror.TLS.Cert, c.mirror.TLS.Key = pair.CertFile, pair.KeyFile }, 403},
		"a parent's":    {func(c *config) { c.mirror.ParentAuthenticates = true }, 403},
		"a key beside it": {func(c *config) {
			c.mirror.Credentials, c.mirror.Headers = "separate", map[string]string{"X-Api-Key": "k"}
		}, 403},
	} {
		n := start(t, answers("page"), website, c.change, func(c *config) { c.http.Tokens = []httpd.Token{token("ann", "read", "write")} })
		for _, request := range []string{"GET /a", "POST /a", "OPTIONS /a"} {
			if r := n.ask(request, bearer("ann"), "Sec-Fetch-Site: cross-site", "Origin: https://other.example"); r.StatusCode != c.want {
				t.Errorf("%s, %s: %s, want %d", name, request, r, c.want)
			}
		}
	}
	rebound := start(t, answers("page"), website).dial().send("GET / HTTP/1.1\r\nHost: other.example.com\r\n\r\n").reply("GET")
	if rebound.StatusCode != http.StatusForbidden {
		t.Errorf("a foreign name for the loopback: %s", rebound)
	}
}

func TestAVisitorReachesNoOtherVirtualHost(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write([]byte(r.Host)) }, website, func(c *config) {
		c.mirror.PreserveHost, c.mirror.ServerNames = true, []string{"www.example.org", "blog.example.org"}
	})
	for host, want := range map[string]string{
		"www.example.org": "www.example.org", "blog.example.org:8443": "blog.example.org:8443",
		"localhost": "www.example.org", "10.0.0.7:7480": "www.example.org", "[::1]:7480": "www.example.org",
		"intranet": "", "wiki.internal": "",
	} {
		for _, request := range []string{"GET /a", "POST /a", "GET /_mirrors/api/b"} {
			r := n.dial().send(request + " HTTP/1.1\r\nHost: " + host + "\r\n\r\n").reply("GET")
			if refused := r.StatusCode == http.StatusMisdirectedRequest; refused != (want == "") || !refused && r.body != want {
				t.Errorf("%s for %s: %s, want %q", request, host, r, want)
			}
		}
	}
}

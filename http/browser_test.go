package http_test

import (
	"net"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/mcp"
)

func TestAdminHostMustBeLoopbackOrConfigured(t *testing.T) {
	t.Parallel()
	url := openAdmin(t, newContractNode(), func(_ *http.Options, a *http.AdminOptions) {
		a.Hosts = []string{"Edge.example.com", "10.0.0.7:7401"}
	})
	for host, ok := range map[string]bool{
		"127.0.0.1:7401": true, "127.9.9.9": true, "localhost": true, "LocalHost:7401": true, "localhost.": true, "[::1]:7401": true, "[::1]": true,
		"[::ffff:127.0.0.1]": true, "edge.example.com": true, "edge.example.com:443": true, "EDGE.example.com.": true, "10.0.0.7:7401": true,
		"evil.example": false, "127.0.0.1.evil.example": false, "localhost.evil.example": false, "10.0.0.7": false, "10.0.0.7:80": false,
		"10.0.0.8:7401": false, "0.0.0.0": false, "[::]": false, "xedge.example.com": false, "2130706433": false, "0x7f.1": false, "127.1": false,
	} {
		for _, path := range []string{"/v1/status", "/v1/services/web", "/metrics", "/debug/pprof/heap", "/healthz"} {
			resp, answer := request(t, "GET", url+path, "Host: "+host, "")
			if want := map[bool]int{true: 200, false: 403}[ok]; resp.StatusCode != want {
				t.Errorf("%s with Host %s: %d, want %d: %s", path, host, resp.StatusCode, want, answer)
			}
		}
	}
}

func TestForeignPagesAreRefusedOnTheAdminPort(t *testing.T) {
	n := newContractNode()
	url := openAdmin(t, n, func(_ *http.Options, a *http.AdminOptions) { a.Hosts = []string{"edge.example.com"} })
	own := strings.TrimPrefix(url, "http://")
	for _, c := range []struct {
		header string
		ok     bool
	}{
		{"", true},
		{"Origin: " + url, true},
		{"Host: edge.example.com\nOrigin: https://edge.example.com", true},
		{"Origin: http://" + own + "\nSec-Fetch-Site: same-origin", true},
		{"Sec-Fetch-Site: none", true},
		{"Origin: http://evil.example", false},
		{"Origin: http://localhost:3000", false},
		{"Origin: http://127.0.0.1", false},
		{"Origin: null", false},
		{"Origin: https://edge.example.com", false},
		{"Host: edge.example.com\nOrigin: https://edge.example.com.evil.example", false},
		{"Sec-Fetch-Site: cross-site", false},
		{"Sec-Fetch-Site: same-site", false},
		{"Sec-Fetch-Site: cross-site\nSec-Fetch-Mode: no-cors", false},
	} {
		want := map[bool]int{true: 200, false: 403}[c.ok]
		if resp, answer := request(t, "POST", url+invalidateURL, jsonType+"\n"+c.header, `{"all":true}`); resp.StatusCode != want {
			t.Errorf("POST with %q: %d, want %d: %s", c.header, resp.StatusCode, want, answer)
		}
		resp, answer := request(t, "GET", url+"/v1/status", c.header, "")
		if resp.StatusCode != want {
			t.Errorf("GET with %q: %d, want %d: %s", c.header, resp.StatusCode, want, answer)
		}
		for name := range resp.Header {
			if strings.HasPrefix(name, "Access-Control-") {
				t.Errorf("GET with %q: %s on the admin port", c.header, name)
			}
		}
	}
	// A user may follow a link from another site. But that site must not send a
	// form, nor show a page of this node inside its own.
	navigate := "Sec-Fetch-Site: cross-site\nSec-Fetch-Mode: navigate\nSec-Fetch-Dest: "
	if resp, _ := request(t, "GET", url+"/v1/status", navigate+"document", ""); resp.StatusCode != 200 {
		t.Errorf("a link that is followed: %d, want 200", resp.StatusCode)
	}
	if resp, _ := request(t, "POST", url+invalidateURL, jsonType+"\n"+navigate+"document", `{"all":true}`); resp.StatusCode != 403 {
		t.Errorf("a form that is sent: %d, want 403", resp.StatusCode)
	}
	for _, inside := range []string{"iframe", "frame", "embed", "object"} {
		if resp, _ := request(t, "GET", url+"/v1/status", navigate+inside, ""); resp.StatusCode != 403 {
			t.Errorf("a page within %q: %d, want 403", inside, resp.StatusCode)
		}
	}
}

func TestDataPortOfThisMachineAnswersToNoMadeUpHost(t *testing.T) {
	t.Parallel()
	addresses := []string{"127.0.0.1:7400", "localhost", "LocalHost:7400", "[::1]:7400", "10.0.0.7", "[2001:db8::7]:80", "203.0.113.9:7400"}
	private := []string{"edge", "edge:7400", "host.docker.internal", "web.default.svc.cluster.local:7400", "printer.local.", "web.localhost"}
	public := []string{"evil.example", "evil.example:7400", "EVIL.example.", "127.0.0.1.evil.example", "localhost.evil.example", "local.example", "internal.example:80"}
	hosts := func(list ...string) func(*http.Options) { return func(o *http.Options) { o.Hosts = list } }
	for name, c := range map[string]struct {
		change          func(*http.Options)
		private, public bool
	}{
		"by default":               {hosts(), true, false},
		"with hosts":               {hosts("Edge.example.com"), false, false},
		"elsewhere":                {func(o *http.Options) { o.Listen = "0.0.0.0:0" }, true, true},
		"elsewhere with hosts":     {func(o *http.Options) { o.Listen, o.Hosts = "0.0.0.0:0", []string{"edge.example.com"} }, false, false},
		"with tokens":              {func(o *http.Options) { o.Tokens = contractTokens }, true, true},
		"where any page may read":  {func(o *http.Options) { o.CORS = []string{"*"} }, true, true},
		"where one site may read":  {func(o *http.Options) { o.CORS = []string{"https://app.example.com"} }, true, false},
		"with tokens and hosts":    {func(o *http.Options) { o.Tokens, o.Hosts = contractTokens, []string{"edge.example.com"} }, false, false},
		"on the loopback, by name": {func(o *http.Options) { o.Listen = "localhost:0" }, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := openServer(t, newContractNode(), func(o *http.Options, _ *http.AdminOptions) { c.change(o) })
			_, port, err := net.SplitHostPort(s.Addr())
			if err != nil {
				t.Fatal(err)
			}
			check := func(hosts []string, ok bool) {
				for range 2 { // the second time, the gate may remember the host
					for _, host := range hosts {
						resp, answer := request(t, "GET", "http://127.0.0.1:"+port+"/v1/services/web", "Authorization: Bearer read-secret\nHost: "+host, "")
						if want := map[bool]int{true: 200, false: 403}[ok]; resp.StatusCode != want || !ok && !strings.Contains(answer, "add it to http.hosts") {
							t.Errorf("Host %s: %d, want %d: %s", host, resp.StatusCode, want, answer)
						}
					}
				}
			}
			check(addresses, true)
			check([]string{"edge.example.com", "EDGE.example.com:7400"}, c.public || strings.Contains(name, "hosts"))
			check(private, c.private)
			check(public, c.public)
		})
	}
	// A request without the header Host does not come from a browser.
	s := openServer(t, newContractNode(), func(*http.Options, *http.AdminOptions) {})
	w := dial(t, s.Addr())
	defer w.Close()
	w.send(t, "GET /readyz HTTP/1.0\r\n\r\n")
	if r, err := w.read(); err != nil || r.status != 200 {
		t.Errorf("HTTP/1.0 without Host: %d, %v, want 200", r.status, err)
	}
}

func TestAdminPortAnswersNoPreflight(t *testing.T) {
	url := openAdmin(t, newContractNode(), func(o *http.Options, _ *http.AdminOptions) { o.CORS = []string{"*"} })
	resp, _ := request(t, "OPTIONS", url+invalidateURL, "Origin: http://evil.example\nAccess-Control-Request-Method: POST", "")
	if resp.StatusCode != 403 || resp.Header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("%d %v, want 403 without CORS headers", resp.StatusCode, resp.Header)
	}
}

func TestAnAnonymousFaceAnswersToNoMadeUpHost(t *testing.T) {
	t.Parallel()
	n := openLive(t, func(o *http.Options, _ *http.Deps) {
		o.Tokens, o.Anonymous = []http.Token{readToken("reader")}, []string{"consul"}
	})
	for headers, want := range map[string]int{
		"Host: localhost": 200, "Host: page.example": 403,
		"Host: page.example\n" + bearer + "wrong": 403, "Host: page.example\n" + bearer + "reader": 200,
	} {
		if resp, answer := request(t, "GET", "http://"+n.Addr()+"/v1/health/service/web", headers, ""); resp.StatusCode != want {
			t.Errorf("%q: %d %s, want %d", headers, resp.StatusCode, answer, want)
		}
	}
}

const editor = "vscode-file://vscode-app"

func TestAnEditorReadsThePublicFacesAndNoWebPageDoes(t *testing.T) {
	t.Parallel()
	n := openLive(t, func(_ *http.Options, d *http.Deps) { d.Faces = []face.Face{mcp.New("1")} })
	for _, cors := range [][]string{nil, {"none"}} {
		n.options.CORS = cors
		n.reload(t)
		for _, method := range []string{"GET", "OPTIONS"} {
			for _, origin := range []string{editor, "https://page.example", "HTTP://localhost:3000", "ipfs://page", "file://", "null", "none"} {
				r := ask(t, n.Addr(), method, "/v0.1/servers", "", "Origin: "+origin, "Access-Control-Request-Method: GET")
				want := ""
				if origin == editor && cors == nil {
					want = editor
				}
				if allowed := r.header["access-control-allow-origin"]; allowed != want {
					t.Errorf("cors %v: %s from %s is allowed for %q", cors, method, origin, allowed)
				}
			}
		}
	}
	n.options.CORS = []string{"none", "*"}
	if err := n.options.Validate(); err == nil || !strings.Contains(err.Error(), "cors[0]: none must be the only entry") {
		t.Errorf("none beside another entry: %v", err)
	}
}

package node

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/node/config"
)

// A storeOrigin answers each GET with what was last PUT, and with the request's Accept-Language
// and Authorization. The query is the response's Cache-Control. It refuses the path /refused.
type storeOrigin struct {
	*httptest.Server
	mu    sync.Mutex // protects the fields below
	value string
	reads int
}

func newStoreOrigin(t *testing.T) *storeOrigin {
	o := &storeOrigin{value: "one"}
	o.Server = testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		o.mu.Lock()
		defer o.mu.Unlock()
		if r.Method == http.MethodPut {
			o.value = string(body)
			return
		}
		if strings.HasPrefix(r.URL.Path, "/forbidden/") {
			http.Error(w, "forbidden", http.StatusForbidden)
			return
		}
		if r.URL.Path == "/refused" {
			http.Error(w, "the token has ended", http.StatusUnauthorized)
			return
		}
		o.reads++
		w.Header().Set("Cache-Control", r.URL.RawQuery)
		io.WriteString(w, strings.Join(strings.Fields(o.value+" "+r.Header.Get("Accept-Language")+" "+r.Header.Get("Authorization")), " "))
	}))
	return o
}

func (o *storeOrigin) set(value string) (reads int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	reads, o.reads, o.value = o.reads, 0, value
	return reads
}

// exchange returns the status and the body of the answer to a request such as "PUT /a body".
// header has names and values in turn.
func exchange(address, request string, header ...string) (string, http.Header) {
	words := append(strings.SplitN(request, " ", 3), "")
	req, err := http.NewRequest(words[0], "http://"+address+words[1], strings.NewReader(words[2]))
	if err != nil {
		return err.Error(), nil
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err.Error(), nil
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", string(body))), resp.Header
}

// answers returns an error unless the answer of the node's mirror is want, or has it if it is an error.
func (f fleetNode) answers(want, request string, header ...string) error {
	got, _ := exchange(f.Status().Mirrors[0].Listen, request, header...)
	if got != want && (want[0] == '2' || !strings.HasPrefix(got, want[:4]) || !strings.Contains(got, want[4:])) {
		return fmt.Errorf("%s on %s: got %q, want %q", request, f.options.Name, got, want)
	}
	return nil
}

func (f fleetNode) mustAnswer(t *testing.T, want, request string, header ...string) {
	t.Helper()
	if err := f.answers(want, request, header...); err != nil {
		t.Fatal(err)
	}
}

func (f fleetNode) willAnswer(t *testing.T, want, request string, header ...string) {
	t.Helper()
	testkit.Eventually(t, want, func() error { return f.answers(want, request, header...) })
}

func TestALeafServesTheMirrorOfItsParent(t *testing.T) {
	t.Parallel()
	origin, ca, dir := newStoreOrigin(t), testkit.NewAuthority(t, "fleet"), t.TempDir()
	cert := ca.Issue(t, "node")
	token := func(name, keys string) string {
		testkit.WriteFile(t, filepath.Join(dir, name), "the-token-of-"+name)
		return fmt.Sprintf("{name: %s, sha256: %x, %s}", name, sha256.Sum256([]byte("the-token-of-"+name)), keys)
	}
	all := token("all", "scopes: [read, write, invalidate]")
	ports := func(tokens ...string) string {
		return fmt.Sprintf("http: {listen: \"127.0.0.1:0\", drain: 0s, tokens: [%s]}\n", strings.Join(tokens, ", "))
	}
	peer := testkit.Address(t)
	member := func(keys string) string {
		return ports(all, token("reader", "scopes: [read], read: [api]"), token("narrow", "scopes: [read], read: [\"api/a*\"]")) + "leaves: {tokens: [all, reader, narrow]}\n" +
			fmt.Sprintf("gossip: {peer_listen: %q, tls: {cert: %s, key: %s, ca: %s}}\n", peer, cert.CertFile, cert.KeyFile, ca.CertFile) +
			fmt.Sprintf("registries: [{name: other, type: httpjson, address: %q, path: \"/{name}\"}, {name: api, type: http, address: %[1]q, listen: \"127.0.0.1:0\", vary: [Accept-Language], %s}]\n", origin.URL, keys)
	}
	hub := openFleetNode(t, "hub", member(`credentials: separate, rules: [{path: "/a", invalidate: [/b]}]`))
	leaf := func(token, address string, tokens ...string) string {
		return ports(tokens...) + fmt.Sprintf("parent: {address: [%q], token_file: %s, ca: %s}\nmirrors: [{name: api, listen: \"127.0.0.1:0\", address: %q}]\n",
			hub.Addrs().Peer, filepath.Join(dir, token), ca.CertFile, address)
	}
	shop, kiosk := openFleetNode(t, "shop", leaf("all", origin.URL, all)), openFleetNode(t, "kiosk", leaf("reader", ""))
	stranger := openFleetNode(t, "stranger", leaf("narrow", origin.URL))
	for _, l := range []fleetNode{shop, kiosk} {
		testkit.Until(t, "a synced leaf", func() bool { return l.Status().Ready && l.synced() })
		l.willAnswer(t, "200 one", "GET /ready")
	}
	const long, other = "GET /b?max-age=3600", "GET /c?max-age=3600"

	stranger.awaitProblem(t, "the leaf's token must be allowed to read all of it")
	stranger.mustAnswer(t, "502 has not learned the mirror api", "GET /a")

	origin.set("one")
	for _, n := range []fleetNode{shop, kiosk, hub, shop} {
		n.mustAnswer(t, "200 one", long)
		n.mustAnswer(t, "200 one", other)
		n.mustAnswer(t, "200 one de", long, "Accept-Language", "de")
	}
	if reads := origin.set("two"); reads != 3 {
		t.Errorf("%d reads at the origin for 3 responses", reads)
	}
	for _, value := range []string{"two", "three", "two"} { // without a TTL
		origin.set(value)
		kiosk.mustAnswer(t, "200 "+value, "GET /a")
	}
	kiosk.mustAnswer(t, "200 two", long, "Cache-Control", "no-cache")
	if _, h := exchange(kiosk.Status().Mirrors[0].Listen, "GET /a"); strings.Contains(h.Get("Cache-Status"), "fwd-status") {
		t.Errorf("a leaf does not know the origin's status, but says %q", h.Get("Cache-Status"))
	}

	shop.mustAnswer(t, "200 two Bearer alice", long, "Authorization", "Bearer alice")
	shop.mustAnswer(t, "200 two", "GET /a?private")
	for range 2 { // both nodes know by then that the response is not shared
		kiosk.mustAnswer(t, "200 two", "GET /a?private")
	}
	kiosk.mustAnswer(t, "502 set mirrors.api.address", "PUT /a lost")
	if kiosk.mustAnswer(t, "401 has ended", "GET /refused"); kiosk.mirrors.refusal("api") != nil {
		t.Error("a refusal counts as a fault, although the members have no credential")
	}

	shop.mustAnswer(t, "200", "PUT /a four")
	shop.mustAnswer(t, "200 four", long)
	hub.mustAnswer(t, "200 four", long)
	kiosk.willAnswer(t, "200 four", long)
	kiosk.mustAnswer(t, "200 one", other)
	shop.mustAnswer(t, "200 edgecache: purged, and no member calls the old answer fresh", "PURGE /c?max-age=3600", "Authorization", "Bearer the-token-of-all")
	hub.mustAnswer(t, "200 four", other)
	kiosk.willAnswer(t, "200 four", other)

	till := openFleetNode(t, "till", leaf("reader", origin.URL)) // its invalidations do not reach the parent
	testkit.Until(t, "a synced leaf", func() bool { return till.Status().Ready && till.synced() })
	till.willAnswer(t, "200 four", other)
	till.mustAnswer(t, "200", "PUT /c?max-age=3600 four")
	till.mustAnswer(t, "200 four", other)

	testkit.WriteFile(t, hub.file, hub.head+member("token_file: "+filepath.Join(dir, "narrow")))
	if err := hub.reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	kiosk.awaitProblem(t, "each client needs a token")
	kiosk.willAnswer(t, "401 http.tokens", long)
	shop.willAnswer(t, "401 token", long)
	const privileged = "200 four Bearer the-token-of-narrow"
	shop.mustAnswer(t, privileged, long, "Authorization", "Bearer the-token-of-all")

	refusals := 0
	testkit.Until(t, "the leaf tells of the refusal", func() bool {
		refusals++
		shop.mustAnswer(t, "401 has ended", fmt.Sprint("GET /refused?", refusals), "Authorization", "Bearer the-token-of-all")
		o := shop.Status().Outages
		return len(o) == 1 && strings.HasSuffix(o[0].What, "refuses the members' credential.") && strings.HasPrefix(o[0].Remedy, "On the members")
	})
	testkit.Until(t, "the refusal ends", func() bool {
		shop.mustAnswer(t, privileged, "GET /d", "Authorization", "Bearer the-token-of-all")
		return len(shop.Status().Outages) == 0
	})

	testkit.Until(t, "the leaf tells of 403 for one path after another", func() bool {
		refusals++
		shop.mustAnswer(t, "403 forbidden", fmt.Sprint("GET /forbidden/", refusals), "Authorization", "Bearer the-token-of-all")
		return shop.mirrors.refusal("api") != nil
	})
	testkit.Until(t, "that refusal ends", func() bool {
		shop.mustAnswer(t, privileged, "GET /d", "Authorization", "Bearer the-token-of-all")
		return len(shop.Status().Outages) == 0
	})

	stale := func() uint64 { return shop.mirrors.list()[0].server.Stats().Requests["stale"] }
	before := stale()
	origin.Close()
	if shop.mustAnswer(t, privileged, "GET /d", "Authorization", "Bearer the-token-of-all"); stale() != before+1 {
		t.Error("the parent's copy in an outage does not count as stale")
	}
	testkit.Until(t, "the leaf tells of the outage", func() bool {
		shop.mustAnswer(t, privileged, "GET /d", "Authorization", "Bearer the-token-of-all")
		return strings.Contains(strings.Join(shop.Status().Degraded, "\n"), "registry api: its answers are already stale")
	})
	testkit.Until(t, "the leaf tells of a request without a copy", func() bool {
		shop.mustAnswer(t, "502 no answer from its origin", "GET /new", "Authorization", "Bearer the-token-of-all")
		shop.mustAnswer(t, privileged, "GET /d", "Authorization", "Bearer the-token-of-all") // a copy ends nothing
		o := shop.Status().Outages
		return len(o) == 1 && strings.HasSuffix(o[0].What, "has not answered the last request.") && strings.Contains(o[0].Remedy, "on a member")
	})

	hub.Close()
	shop.Close()
	cfg, _, err := shop.source.Load()
	if err == nil {
		shop.Node, err = New(cfg, Options{Source: shop.source})
	}
	if err != nil {
		t.Fatal(err)
	}
	defer shop.Close()
	if err := shop.Open(); err != nil {
		t.Fatal(err)
	}
	shop.mustAnswer(t, "401 token", long)
	shop.mustAnswer(t, privileged, long, "Authorization", "Bearer the-token-of-all")
}

func TestALeafLearnsTheNamesOfMirrorsAndPreservesHost(t *testing.T) {
	t.Parallel()
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Host+r.RequestURI) }))
	ca, token, blue := testkit.NewAuthority(t, "fleet"), filepath.Join(t.TempDir(), "token"), originOf(t, "blue")
	cert, onHub, onLeaf := ca.Issue(t, "node"), testkit.Address(t), testkit.Address(t)
	testkit.WriteFile(t, token, "the-token-of-leaves")
	hub := openFleetNode(t, "hub", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [read]}]}
gossip: {peer_listen: %q, tls: {cert: %s, key: %s, ca: %s}}
registries:
  - {name: app, type: http, address: %q, listen: %q, server_names: [app.example], preserve_host: true, rules: [{path: /passed, pass: true}]}
  - {name: blue, type: http, address: %q, listen: %[7]q}
`, sha256.Sum256([]byte("the-token-of-leaves")), testkit.Address(t), cert.CertFile, cert.KeyFile, ca.CertFile, origin.URL, onHub, blue))
	leaf := openFleetNode(t, "shop", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
parent: {address: [%q], token_file: %s, ca: %s}
mirrors: [{name: app, listen: %q, address: "http://%s/_mirrors/app", server_names: [shop]}, {name: blue, listen: %[4]q}]
`, hub.Addrs().Peer, token, ca.CertFile, onLeaf, onHub))
	testkit.Until(t, "a synced leaf", func() bool { return leaf.Status().Ready && leaf.synced() })
	leaf.willAnswer(t, "200 blue", "GET /_mirrors/blue/a")
	c := dialMirror(t, onLeaf)
	expectBodyAt(t, c, blue+"/a", "blue")
	for _, url := range []string{"app.example/a", "shop/a", "app.example/passed"} {
		expectBodyAt(t, c, "http://"+url, url)
	}
	if n := leaf.Status().Mirrors[0].Requests; n["miss"] != 2 || n["pass"] != 1 {
		t.Errorf("the leaf counts %v", n)
	}
}

func TestALeafServesAWebsiteAsItsParentDoes(t *testing.T) {
	t.Parallel()
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, r.Header.Get("X-Forwarded-Proto"), " ", r.Header.Get("X-Forwarded-For"), " ", r.Header.Get("Cookie"))
	}))
	ca, token := testkit.NewAuthority(t, "fleet"), filepath.Join(t.TempDir(), "token")
	cert := ca.Issue(t, "node")
	testkit.WriteFile(t, token, "the-token-of-leaves")
	hub := openFleetNode(t, "hub", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [read]}]}
gossip: {peer_listen: %q, tls: {cert: %s, key: %s, ca: %s}}
registries:
  - {name: open, type: http, address: %q, listen: "127.0.0.1:0", profile: site}
  - {name: lent, type: http, address: %[6]q, listen: "127.0.0.1:0", profile: site, credentials: separate, tls: {cert: %[3]s, key: %[4]s}}
`, sha256.Sum256([]byte("the-token-of-leaves")), testkit.Address(t), cert.CertFile, cert.KeyFile, ca.CertFile, origin.URL))
	leafOf := func(mirror string) fleetNode {
		leaf := openFleetNode(t, mirror, fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
parent: {address: [%q], token_file: %s, ca: %s}
mirrors: [{name: %s, listen: "127.0.0.1:0"}]
`, hub.Addrs().Peer, token, ca.CertFile, mirror))
		leaf.willAnswer(t, "200 http 127.0.0.1", "GET /a")
		return leaf
	}
	open := leafOf("open")
	open.mustAnswer(t, "200 https "+mirror.DefaultUnknownAddress, "GET /a", "Sec-Fetch-Site", "cross-site", "Cookie", "_ga=1", "X-Forwarded-Proto", "https", "X-Forwarded-For", "10.0.0.11")
	open.mustAnswer(t, "502 temporarily unavailable", "GET /a", "Cookie", "user=ann")
	leafOf("lent").mustAnswer(t, "403 http.cors", "GET /a", "Sec-Fetch-Site", "cross-site")
}

func TestNoClientWithoutATokenUsesACertificateOfTheNode(t *testing.T) {
	t.Parallel()
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "as ", r.Header.Get("Authorization")) }))
	cert := testkit.NewAuthority(t, "origin").Issue(t, "node")
	lends := fmt.Sprintf("address: %q, tls: {cert: %s, key: %s}", origin.URL, cert.CertFile, cert.KeyFile)
	withCertificate := "registries: [{name: m, type: http, listen: \"127.0.0.1:0\", " + lends + "}]\n"
	if _, _, err := (config.Source{File: "edgecache.yaml"}).Parse([]byte(withCertificate)); err == nil || !strings.Contains(err.Error(), "tls.cert: all clients") {
		t.Errorf("on a node without tokens: %v", err)
	}
	member := openFleetNode(t, "member", withToken+withCertificate)
	member.mustAnswer(t, "401 token", "GET /a")
	member.mustAnswer(t, "401 token", "DELETE /a")

	hub := openFleetNode(t, "hub", openPort+asParent+fmt.Sprintf(`registries:
  - {name: plain, type: http, address: %q, listen: "127.0.0.1:0"}
  - {name: separate, type: http, address: %[1]q, listen: "127.0.0.1:0", credentials: separate}
`, origin.URL))
	leafOf := func(mirror string) fleetNode {
		return openFleetNode(t, mirror, openPort+fmt.Sprintf("parent: {address: [%q]}\nmirrors: [{name: %s, listen: \"127.0.0.1:0\", %s}]\n", hub.Addrs().Peer, mirror, lends))
	}
	leafOf("separate").willAnswer(t, "200 as Bearer ann", "GET /a", "Authorization", "Bearer ann")
	plain := leafOf("plain")
	testkit.Eventually(t, "the leaf says what it lacks", func() error {
		if faults := fmt.Sprint(plain.mirrorFaults()); !strings.Contains(faults, "its certificate") {
			return fmt.Errorf("its faults are %s", faults)
		}
		return nil
	})
	plain.mustAnswer(t, "401 token", "DELETE /a")
}

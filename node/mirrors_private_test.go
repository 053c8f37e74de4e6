package node

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A mirroredFleet has two members and a leaf with the mirror api.
type mirroredFleet struct {
	first, second, leaf fleetNode
	member              func(peer, keys string) string // returns a member's configuration
}

// openMirroredFleet gives the leaf no way to the origin but its parent, which is the first member.
func openMirroredFleet(t *testing.T, keys string) (f mirroredFleet) {
	ca, token, seed := testkit.NewAuthority(t, "fleet"), filepath.Join(t.TempDir(), "token"), testkit.Address(t)
	cert := ca.Issue(t, "node")
	testkit.WriteFile(t, token, "the-token-of-leaves")
	f.member = func(peer, keys string) string {
		return fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [read]}]}
gossip: {peer_listen: %q, listen: "127.0.0.1:0", join: [%q], tls: {cert: %s, key: %s, ca: %s}}
registries: [{name: api, type: http, listen: "127.0.0.1:0", %s}]
`, sha256.Sum256([]byte("the-token-of-leaves")), peer, seed, cert.CertFile, cert.KeyFile, ca.CertFile, keys)
	}
	f.first, f.second = openFleetNode(t, "first", f.member(seed, keys)), openFleetNode(t, "second", f.member(testkit.Address(t), keys))
	f.leaf = openFleetNode(t, "leaf", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
parent: {address: [%q], token_file: %s, ca: %s}
mirrors: [{name: api, listen: "127.0.0.1:0"}]
`, seed, token, ca.CertFile))
	for _, n := range []fleetNode{f.first, f.second, f.leaf} {
		testkit.Until(t, "a synced node", func() bool { return n.Status().Ready && n.synced() })
		n.willAnswer(t, "200 ready", "GET /ready")
	}
	return f
}

// echoingOrigin answers privately with the user and the body of a request, unless that user is revoked.
func echoingOrigin(t *testing.T, revoked *atomic.Value) *httptest.Server {
	return testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user := r.Header.Get("Authorization"); {
		case r.URL.Path == "/ready":
			io.WriteString(w, "ready")
		case user == revoked.Load():
			http.Error(w, "revoked", http.StatusUnauthorized)
		default:
			body, _ := io.ReadAll(r.Body)
			w.Header().Set("Cache-Control", "private")
			fmt.Fprintf(w, "%s %s", user, body)
		}
	}))
}

func TestEachNodeServesACredentialItsOwnCopiesAndNoOthers(t *testing.T) {
	t.Parallel()
	var revoked atomic.Value
	origin := echoingOrigin(t, &revoked)
	f := openMirroredFleet(t, fmt.Sprintf("address: %q, profile: api, rules: [{path: /search, cache_post: true}]", origin.URL))
	const user = "Authorization"
	reads := func(n fleetNode, answer func(fleetNode, *testing.T, string, string, ...string)) {
		t.Helper()
		answer(n, t, "200 ann", "GET /me", user, "ann")
		answer(n, t, "200 bob", "GET /me", user, "bob")
		answer(n, t, "200 ann one", "POST /search one", user, "ann")
		answer(n, t, "200 ann two", "POST /search two", user, "ann")
	}
	reads(f.leaf, fleetNode.mustAnswer)
	f.leaf.mustAnswer(t, "200", "GET /me")
	f.first.mustAnswer(t, "200 eve", "GET /me", user, "eve")
	revoked.Store("eve")
	f.second.mustAnswer(t, "401 revoked", "GET /me", user, "eve")

	origin.Close()
	reads(f.second, fleetNode.willAnswer) // a member waits only briefly for another's copy
	f.first.willAnswer(t, "502 no answer", "GET /me", user, "eve")
	strangers := func(n fleetNode) {
		t.Helper()
		n.mustAnswer(t, "502 no answer", "GET /me", user, "mallory")
		n.mustAnswer(t, "502 no answer", "GET /me")
		n.mustAnswer(t, "502 no answer", "POST /search one", user, "bob")
		n.mustAnswer(t, "502 no answer", "POST /search three", user, "ann")
	}
	strangers(f.second)
	f.first.Close()
	f.second.Close()
	reads(f.leaf, fleetNode.mustAnswer)
	strangers(f.leaf)
}

func TestALeafGetsACredentialsCopyOnlyWithThatCredential(t *testing.T) {
	t.Parallel()
	origin := echoingOrigin(t, new(atomic.Value))
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", profile: api, ttl: 1h}]`, origin.URL))
	n.mustAnswer(t, "200 ann", "GET /me", "Authorization", "ann")
	o, ann := n.mirrors.naming("api"), mirror.Fields{{Name: "Authorization", Value: "ann"}}
	name := string(o.Signer.Append(o.AppendName(nil, "/me", nil), o, ann))
	if shown := mirror.Shown(name); strings.Contains(shown, name[len(name)-8:]) || mirror.BeforeOpenSecret(name[:len(name)-1]) != name[:len(name)-32] {
		t.Errorf("people see %s", shown)
	}
	all, _ := registry.ParseReads([]string{"api"})
	for sent, gets := range map[string]bool{"ann": true, "bob": false, "": false} {
		ctx, _ := o.NewTicket(t.Context(), name, mirror.Fields{{Name: "Authorization", Value: sent}})
		q := ask.Question{Key: registry.Key{Registry: "api", Name: name}, Shape: n.cache.Bequeath(all)[0].Shape, Timeout: testkit.Patience, Headers: mirror.RelayedToParent(ctx, name)}
		if a := n.cache.Prepare(t.Context(), q, all, true)(); a.Record != nil != gets {
			t.Errorf("with the credential %q: %+v", sent, a)
		}
		if strings.Contains(mirror.Relayed(ctx, name), "Authorization") {
			t.Errorf("another member would get %q", mirror.Relayed(ctx, name))
		}
	}
	if _, pushed, _ := n.cache.Held(registry.Key{Registry: "api", Name: name}, all); pushed {
		t.Error("the copy would be pushed to a leaf")
	}
}

func TestAFailingOriginIsAskedOnceForEachReadOfAMember(t *testing.T) {
	t.Parallel()
	var failing atomic.Bool
	var failed atomic.Int32
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Set("Cache-Control", "max-age=3600"); failing.Load() {
			failed.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		io.WriteString(w, r.URL.Path[1:])
	}))
	f := openMirroredFleet(t, fmt.Sprintf("address: %q", origin.URL))
	const urls = 24 // the other member owns about half
	for _, down := range []bool{false, true} {
		failing.Store(down)
		for i := range urls {
			f.first.mustAnswer(t, fmt.Sprint("200 ", i), fmt.Sprint("GET /", i), "Cache-Control", "no-cache")
		}
	}
	if got := failed.Load(); got > urls+2 { // on a busy machine, an owner may be too late
		t.Errorf("%d calls for %d reads", got, urls)
	}
	f.first.mustAnswer(t, "503 new", "GET /new")
}

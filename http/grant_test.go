package http_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	nethttp "net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/oidc"
	"github.com/edgecache/edgecache/http/oidc/oidctest"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestOpenRequestsEndWithTheirToken(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		now    []http.Token
		status int
	}{
		"removed":        {nil, 401},
		"another secret": {[]http.Token{hashed("leaked", "new", nil, "read")}, 401},
		"another scope":  {[]http.Token{hashed("leaked", "leaked", nil, "metrics")}, 403},
	} {
		t.Run(name, func(t *testing.T) {
			n := openLive(t, func(o *http.Options, _ *http.Deps) { o.Tokens = []http.Token{readToken("leaked"), readToken("other")} })
			leaked, other := n.openAll(t, "X-Consul-Token: leaked"), n.openAll(t, bearer+"other")
			n.options.Tokens = append(c.now, hashed("other", "other", nil, "read", "metrics"))
			n.reload(t)
			leaked.refused(t, c.status)
			n.goesOn(t, other)
		})
	}
}

func TestTheFirstTokenEndsRequestsWithoutOne(t *testing.T) {
	t.Parallel()
	n := openLive(t, func(*http.Options, *http.Deps) {})
	all := n.openAll(t, "Accept: */*")
	n.options.Tokens = []http.Token{readToken("first")}
	n.reload(t)
	all.refused(t, 401)
}

func TestChangedRulesHoldForOpenAndForNewRequests(t *testing.T) {
	t.Parallel()
	n := openLive(t, func(o *http.Options, _ *http.Deps) { o.Tokens = []http.Token{readToken("team", "file/web")} })
	all := n.openAll(t, bearer+"team")
	last := follow(t, n.Addr(), "/v1/watch?prefix=", bearer+"team").expect("reset", "upsert web", "synced")
	n.options.Tokens = []http.Token{readToken("team", "file/db")}
	n.reload(t)
	after := follow(t, n.Addr(), "/v1/watch?prefix=", bearer+"team", "Last-Event-ID: "+last.id)
	after.expect("reset", "upsert db", "synced")
	for name, r := range all.ended(t) {
		if lookup := strings.HasPrefix(name, "/v1/services/web"); lookup != (r.status == 404) || strings.Contains(r.body, "10.0.0.") {
			t.Errorf("%s: %d %s, want an answer under the new rules", name, r.status, r.body)
		}
	}
	n.engine.set("db", "later")
	after.expect("upsert db")
}

func TestAnAdminRequestThatTakesLongEndsWithItsToken(t *testing.T) {
	n := openLive(t, func(*http.Options, *http.Deps) {})
	for _, path := range []string{"/v1/readers?service=web&for=10s", "/debug/pprof/mutex?seconds=120"} {
		n.admin.Tokens = []http.Token{hashed("root", "root", nil, "admin")}
		n.reload(t)
		w := begin(t, n.AdminAddr(), path, bearer+"root")
		testkit.Until(t, "the request has begun", func() bool { return n.Grants() == 1 })
		n.admin.Tokens[0].Read = []string{"file/db"}
		n.reload(t)
		if r, err := w.read(); err != nil || r.status != 403 {
			t.Errorf("%s: %d %v, want 403", path, r.status, err)
		}
	}
}

func TestABatchUnderWayEndsWithItsToken(t *testing.T) {
	t.Parallel()
	n := openLive(t, func(o *http.Options, _ *http.Deps) {
		o.Tokens, o.Timeout = []http.Token{readToken("leaked")}, testkit.Patience
	})
	release := n.engine.holdLookups()
	defer release()
	const body = `{"services":[{"name":"web"}]}`
	w := dial(t, n.Addr())
	w.send(t, fmt.Sprintf("POST /v1/lookup HTTP/1.1\r\nHost: localhost\r\n%sleaked\r\n%s\r\nContent-Length: %d\r\n\r\n%s", bearer, jsonType, len(body), body))
	testkit.Until(t, "the batch has begun", func() bool { return n.Grants() == 1 })
	n.options.Tokens = nil
	n.reload(t)
	if r, err := w.read(); err != nil || !strings.Contains(r.body, `"status":403`) {
		t.Errorf("%d %s %v, want an item with 403", r.status, r.body, err)
	}
}

func TestAPortStaysClosedWithoutItsLastToken(t *testing.T) {
	t.Parallel()
	n := openLive(t, func(*http.Options, *http.Deps) {})
	for _, tokens := range [][]http.Token{{readToken("leaked")}, nil, nil, {readToken("leaked")}} {
		n.options.Tokens, n.admin.Tokens = tokens, tokens
		n.reload(t)
		for _, addr := range []string{n.Addr(), n.AdminAddr()} {
			with, without := get(t, addr, "/v1/services/web", bearer+"leaked"), get(t, addr, "/v1/services/web")
			if without.status != 401 || (with.status == 200) != (tokens != nil) || strings.Contains(with.body, "without_tokens") != (tokens == nil) {
				t.Errorf("%d tokens: %d without one; with one %d %s", len(tokens), without.status, with.status, with.body)
			}
		}
	}
	for _, key := range []string{"http.tokens", "admin.tokens"} {
		if !strings.Contains(n.log.String(), `WARN msg="`+key+": the port has no token left") {
			t.Errorf("the log does not warn of %s:\n%s", key, n.log.String())
		}
	}
}

func anyReader() *http.Claims {
	return &http.Claims{Name: "sub", Roles: []http.Role{{Claim: "sub", Value: "*", Scopes: []string{"read"}}}}
}

func TestAWithdrawnKeyEndsItsTokens(t *testing.T) {
	t.Parallel()
	issuer := oidctest.New(t)
	var n *liveNode
	o := oidc.Defaults()
	o.Issuer, o.Withdrawn = issuer.URL, func() { n.KeysWithdrawn() }
	v, err := oidc.New(o)
	if err != nil {
		t.Fatal(err)
	}
	n = openLive(t, func(o *http.Options, d *http.Deps) {
		o.Issued, d.Verify, d.Reverify = anyReader(), v.Verify, v.Reverify
	})
	v.Open()
	t.Cleanup(v.Close)
	accepted := func(header string) string {
		testkit.Until(t, "the node has the key", func() bool { return get(t, n.Addr(), "/v1/services/web", header).status == 200 })
		return header
	}
	old := accepted(bearer + issuer.Sign(t, nil))
	all := n.openAll(t, old)
	issuer.Rotate(t)
	fresh := accepted(bearer + issuer.Sign(t, nil))
	all.refused(t, 401)
	if r := get(t, n.Addr(), "/v1/services/web", old); r.status != 401 {
		t.Errorf("a remembered token of the old key: %d, want 401", r.status)
	}
	n.awaitWaiters(t, 0)
	all = n.openAll(t, fresh)
	n.KeysWithdrawn() // some other key
	n.goesOn(t, all)
}

// expiring returns a node with an issuer whose token a.b.c expires when expire is
// called. It is never remembered, because its time has passed already.
func expiring(t *testing.T) (n *liveNode, expire func()) {
	var expired atomic.Bool
	claims := map[string]any{"sub": "jo"}
	n = openLive(t, func(o *http.Options, d *http.Deps) {
		o.Issued = anyReader()
		d.Reverify = func(string) (map[string]any, error) { return claims, nil }
		d.Verify = func(string) (map[string]any, time.Time, error) {
			if expired.Load() {
				return nil, time.Time{}, errors.New("token expired")
			}
			return claims, time.Unix(1, 0), nil
		}
	})
	return n, func() { expired.Store(true) }
}

func TestWithoutEndAtExpiryOpenRequestsStillEndWithTheRole(t *testing.T) {
	t.Parallel()
	n, expire := expiring(t)
	first := n.openAll(t, bearer+"a.b.c")
	leaves := n.block(t, "/v1/services/db", bearer+"a.b.c")
	n.awaitWaiters(t, len(first.watches)+len(first.blocked)+1)
	expire()
	if err := leaves.Conn.(*net.TCPConn).CloseWrite(); err != nil { // this ends its wait, as its time would
		t.Fatal(err)
	}
	if r, err := leaves.read(); err != nil || r.status != 200 {
		t.Errorf("at the end of its wait: %d %s %v, want 200", r.status, r.body, err)
	}
	n.options.Issued = anyReader()
	n.options.Issued.Roles[0].Value = "jo"
	n.reload(t)
	n.goesOn(t, first)
	first.watches[1].expect("upsert web")
	n.options.Issued = anyReader()
	n.options.Issued.Roles[0].Value = "sam"
	n.reload(t)
	open{first.watches, map[string]*wire{"list": first.blocked["/v1/services"]}}.refused(t, 401)
}

func TestOpenRequestsEndAtTheExpiry(t *testing.T) {
	t.Parallel()
	var expired atomic.Bool
	n := openLive(t, func(o *http.Options, d *http.Deps) {
		o.Issued = new(http.ClaimsDefaults())
		o.Issued.Roles = anyReader().Roles
		d.Verify = func(string) (map[string]any, time.Time, error) {
			if expired.Swap(true) {
				return nil, time.Time{}, errors.New("token expired")
			}
			return map[string]any{"sub": "jo"}, time.Now().Add(50 * time.Millisecond), nil
		}
	})
	f := follow(t, n.Addr(), "/v1/watch?service=web", bearer+"a.b.c")
	if _, err := io.ReadAll(f.lines); isTimeout(err) {
		t.Error("the watch goes on")
	}
}

func TestARequestThatAFacePassesOnEndsWithItsToken(t *testing.T) {
	t.Parallel()
	hangs := func(r *nethttp.Request) (*nethttp.Response, error) {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	n := openLive(t, func(o *http.Options, d *http.Deps) {
		o.Tokens = []http.Token{readToken("leaked")}
		d.Faces = []face.Face{{Name: "consul", Routes: []face.Route{{Method: "GET", Pattern: "/behind", Serve: func(c face.Call) error { return c.Forward(hangs) }}}}}
	})
	w := begin(t, n.Addr(), "/behind", bearer+"leaked")
	testkit.Until(t, "the request has begun", func() bool { return n.Grants() == 1 })
	n.options.Tokens = nil
	n.reload(t)
	if r, err := w.read(); err != nil || r.status != 401 {
		t.Errorf("%d %s %v, want 401", r.status, r.body, err)
	}
}

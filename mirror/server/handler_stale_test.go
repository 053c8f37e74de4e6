package server_test

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const sesame = "Authorization: Bearer sesame"

// An authoriser is the origin of the mirrors api and auth. It lets the node store each answer, but not reuse it while it works.
type authoriser struct {
	down   atomic.Bool // for paths that end in check
	writes atomic.Int32
}

func (a *authoriser) serve(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		a.writes.Add(1)
	}
	if a.down.Load() && strings.HasSuffix(r.URL.Path, "check") {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	answers("valid", "Cache-Control: max-age=0", `Etag: "1"`)(w, r)
}

func keysByCredential(o *mirror.Options) { o.Credentials = mirror.CredentialsPrivate }

func (g guest) checksToken() *web.Response {
	return g.send(web.Request{URL: "http://auth/check", Header: http.Header{"Authorization": g.Header("Authorization")}})
}

func TestAStaleCheckLetsNobodyInUnlessTheOperatorHasAllowedIt(t *testing.T) {
	then := func(check, next func(guest) *web.Response) func(guest) *web.Response {
		return func(g guest) *web.Response {
			if check(g).Status != http.StatusOK {
				return refusal()
			}
			return next(g)
		}
	}
	admits, makes := func(guest) *web.Response { return admit(time.Hour) }, func(guest) *web.Response { return text("secret") }
	anonymous := func(g guest) *web.Response { return g.get("http://auth/check") }
	inherits := func(g guest) *web.Response { return g.send(web.Request{URL: "http://auth/check", Inherits: true}) }
	inQuery := func(g guest) *web.Response {
		return g.get("http://auth/check?t=" + strings.TrimPrefix(g.header("Authorization"), "Bearer "))
	}
	for name, c := range map[string]struct {
		run      func(guest) *web.Response
		inOutage int
	}{
		"a guard":                        {then(anonymous, admits), 503},
		"a guard with the token":         {then(guest.checksToken, admits), 503},
		"a check, and an own response":   {then(guest.checksToken, makes), 503},
		"a check, and a fetch":           {then(guest.checksToken, func(g guest) *web.Response { return g.get("/page") }), 503},
		"a check with inherited headers": {then(inherits, makes), 503},
		"a check in the query":           {then(inQuery, makes), 503},
		"a page of a public input":       {then(anonymous, makes), 200},
		"the credential's own entry":     {inherits, 200},
		"an edit of the own URL":         {then(guest.forward, makes), 200},
	} {
		for _, written := range []bool{false, true} {
			origin, want := &authoriser{}, c.inOutage
			n := start(t, origin.serve, func(c *config) { keysByCredential(&c.mirror) }, cacheable(c.run).on("api", "auth"), withMirror("auth", keysByCredential, func(o *mirror.Options) {
				if written {
					o.Rules, want = []mirror.Rule{{Path: "/check", StaleIfError: new(time.Hour)}}, 200
				}
			}))
			request := "GET " + api + "/page"
			if name == "an edit of the own URL" {
				request = "GET " + api + "/check"
			}
			n.expect(200, request, sesame)
			origin.down.Store(true)
			for range 2 {
				if r := n.ask(request, sesame); r.StatusCode != want {
					t.Errorf("%s, stale_if_error written: %t: %s; want %d", name, written, r, want)
				}
			}
		}
	}
}

func TestAStaleCheckOfATokenFromTheQueryLetsNobodyIn(t *testing.T) {
	for name, check := range map[string]web.Request{
		"in the query": {URL: "/check?t=open%2Fsesame"},
		"in a header":  {URL: "/check", Header: http.Header{"X-Visitor": {"open/sesame"}}},
	} {
		origin := &authoriser{}
		checks := &script{run: func(g guest) *web.Response {
			if g.send(check).Status != http.StatusOK {
				return refusal()
			}
			return text("secret")
		}}
		n := start(t, origin.serve, checks.on("api"))
		n.expect(200, "GET /page?access_token=open%2Fsesame")
		origin.down.Store(true)
		for target, want := range map[string]int{"/page?access_token=open%2Fsesame": 503, "/page?word=open%2Fsesame": 200} {
			if r := n.ask("GET " + target); r.StatusCode != want {
				t.Errorf("%s, %s: %s; want %d", name, target, r, want)
			}
		}
	}
}

func TestAGuardThatOverlooksAFailedReadAdmitsNobody(t *testing.T) {
	origin := &authoriser{}
	careless := &script{run: func(g guest) *web.Response {
		g.get("/" + g.header("X-User") + "/check")
		return admit(time.Hour)
	}}
	n := start(t, origin.serve, careless.on("api"))
	n.expect(200, "GET /page", "X-User: ann")
	origin.down.Store(true)
	n.expect(503, "GET /page", "X-User: bob")
}

func TestNoWriteFollowsAStaleCheck(t *testing.T) {
	origin := &authoriser{}
	writes := &script{run: func(g guest) *web.Response {
		g.checksToken()
		return g.send(web.Request{Method: http.MethodPost, URL: "/orders"})
	}}
	n := start(t, origin.serve, writes.on("api", "auth"), withMirror("auth", keysByCredential))
	n.expect(200, "GET "+api+"/page", sesame)
	origin.down.Store(true)
	if r := n.ask("GET "+api+"/page", sesame); r.StatusCode < 500 || origin.writes.Load() != 1 {
		t.Errorf("%s after %d writes, want an error after 1", r, origin.writes.Load())
	}
}

func TestAStaleBindingLetsNobodyInUnlessTheOperatorHasAllowedIt(t *testing.T) {
	admits, makes := func() *web.Response { return admit(time.Hour) }, func() *web.Response { return text("made") }
	for name, c := range map[string]struct {
		key       string
		next      func() *web.Response
		overrides cache.Overrides
		inOutage  int
	}{
		"a guard":                {key: "flag", next: admits, inOutage: 503},
		"a written setting":      {key: "flag", next: admits, overrides: cache.Overrides{StaleIfError: new(time.Hour)}, inOutage: 200},
		"a setting of a profile": {key: "flag", next: admits, overrides: cache.Overrides{StaleIfError: new(time.Hour), StaleIfErrorImplied: true}, inOutage: 503},
		"a page with a flag":     {key: "flag", next: makes, inOutage: 200},
		"a page for a session":   {key: "session:sesame", next: makes, inOutage: 401},
	} {
		values := registrytest.NewFake("values")
		values.Caps = registry.Capabilities{}
		putValue(values, c.key, "valid")
		reads := cacheable(func(g guest) *web.Response {
			if g.read("B", c.key) != "200 valid" {
				return refusal()
			}
			return c.next()
		})
		n := start(t, echoesPath, reads.on("api"), bindsTo(values, registry.KindValue, "values"), func(all *config) { all.registries[0].Overrides = c.overrides })
		n.expect(200, "GET /page", sesame)
		values.SetError(errors.New("down"))
		n.invalidateName(registry.ModeVerify, "values", c.key)
		if r := n.ask("GET /page", sesame); r.StatusCode != c.inOutage {
			t.Errorf("%s: %s; want %d", name, r, c.inOutage)
		}
	}
}

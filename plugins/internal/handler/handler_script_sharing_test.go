package handler_test

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

const scriptsWithLibraries = "../../../plugins/script/testdata/libraries/"

// overlap asks for ann, and while her fetch of /first is under way, for bob. It answers that
// fetch once bob has fetched /here. leave makes ann leave instead.
func overlap(t *testing.T, h *handler.Handler, leave bool) (ann, bob string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first, here, done := make(chan struct{}), make(chan struct{}), make(chan string)
	go func() {
		done <- (&scriptClient{name: "ann:", path: "/ann", answer: func(ctx context.Context, r *web.Request) *web.Response {
			if r.URL == "/first" {
				close(first)
				if <-here; leave {
					cancel()
					<-ctx.Done()
					return &web.Response{Status: http.StatusOK, Body: web.StreamOf(neverEnding{t.Context()}, -1, false)}
				}
			}
			return nil
		}}).ask(ctx, h)
	}()
	<-first
	isHere := sync.OnceFunc(func() { close(here) })
	bob = (&scriptClient{name: "bob:", path: "/bob", answer: func(_ context.Context, r *web.Request) *web.Response {
		if r.URL == "/here" {
			isHere()
		}
		return nil
	}}).ask(t.Context(), h)
	isHere()
	return <-done, bob
}

type neverEnding struct{ ctx context.Context } //nolint:containedctx // Read has no parameter for it

func (n neverEnding) Read([]byte) (int, error) { <-n.ctx.Done(); return 0, n.ctx.Err() }
func (neverEnding) Close() error               { return nil }

// sharing returns a script in which all requests await the promise that the first has made, and then evaluate an expression.
func sharing(promise, then string) string {
	return `let shared; export default {async fetch(r) { const [it] = await Promise.all([shared ??= ` + promise + `, fetch("/here")]); return ` + then + ` }}`
}

func TestAScriptGoesOnForItsOwnClientAfterASharedPromise(t *testing.T) {
	h := mustScript(t, sharing(`fetch("/first").then((s) => s.status)`, `fetch("/me")`))
	ann, bob := overlap(t, h, false)
	late := (&scriptClient{name: "cy:", path: "/cy"}).ask(t.Context(), h)
	for got, want := range map[string]string{
		ann:  "<~ann:GET /me inherits=false > reads=[] kept=true",
		bob:  "<~bob:GET /me inherits=false > reads=[] kept=false",
		late: "<~cy:GET /me inherits=false > reads=[] kept=false",
	} {
		if !strings.HasSuffix(got, want) {
			t.Errorf("the result is %s, want %s", got, want)
		}
	}
}

func TestAScriptCannotUseWhatBelongsToAnotherClient(t *testing.T) {
	for _, c := range [][2]string{
		{`s`, `it`},
		{`s`, `it.clone()`},
		{`s`, `new Response(await it.text())`},
		{`s.body`, `new Response(it)`},
		{`s.body`, `new Response((await it.getReader().read()).value)`},
		{`s.headers`, `new Response(it.get("set-cookie"))`},
		{`new Headers(r.headers)`, `fetch("/", {headers: it})`},
		{`r`, `fetch(it)`},
		{`r`, `fetch("/", it)`},
		{`new Response("ann's")`, `it.clone()`},
	} {
		ann, bob := overlap(t, mustScript(t, sharing(`fetch("/first").then((s) => `+c[0]+`)`, c[1])), false)
		if !strings.HasPrefix(ann, "200") || !strings.Contains(bob, "belongs to another client's request") {
			t.Errorf("with %s in %s, ann gets %s, and bob %s", c[0], c[1], ann, bob)
		}
	}
}

func TestWhatAClientLeavesBehindFetchesForNobody(t *testing.T) {
	retries := `(async () => { for (let n = 0; n < 3; n++) try { return await (await fetch(n ? "/again" : "/first")).text() } catch {} return "given up" })()`
	if _, bob := overlap(t, mustScript(t, sharing(retries, `new Response(it)`)), true); !strings.Contains(bob, "<given up>") {
		t.Error(bob)
	}
}

func TestAClientThatLeavesSpoilsNoSharedPromise(t *testing.T) {
	for _, promise := range []string{`fetch("/first").then((s) => s.text())`, `fetch("/first").then((s) => s.text()).catch(() => "")`} {
		h := mustScript(t, sharing(promise, `new Response("well", {status: it ? 200 : 500})`))
		_, bob := overlap(t, h, true)
		for _, got := range []string{bob, (&scriptClient{name: "cy:", path: "/cy"}).ask(t.Context(), h)} {
			if !strings.HasPrefix(got, "200") {
				t.Errorf("%s: %s", promise, got)
			}
		}
	}
}

func TestHonoAndIttyRouterRunUnchanged(t *testing.T) {
	libraries := testkit.Installed(t, "script-libraries")
	for _, name := range []string{"hono", "itty"} {
		fixture, err := handler.ReadFixture(scriptsWithLibraries + name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		for _, err := range fixture.Run(loadScript(t, testkit.Bundle(t, libraries, scriptsWithLibraries+name+".js")), slog.New(slog.NewTextHandler(t.Output(), nil))) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRequestsShareTheRemoteKeysOfJose(t *testing.T) {
	libraries := testkit.Installed(t, "script-libraries")
	h, err := newScriptAt(t, testkit.Bundle(t, libraries, scriptsWithLibraries+"jose.js"))
	if err != nil {
		t.Fatal(err)
	}
	key, text := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), base64.RawURLEncoding.EncodeToString
	keys := fmt.Appendf(nil, `{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": %q}]}`, text(key[ed25519.SeedSize:]))
	const count = 8
	results, clients := make(chan [2]string), make([]*scriptClient, count)
	allHaveBegun := func() bool {
		for _, c := range clients {
			if !c.hasRead() {
				return false
			}
		}
		return true
	}
	for n := range clients {
		signed := text([]byte(`{"alg": "EdDSA"}`)) + "." + text(fmt.Appendf(nil, `{"sub": "%d"}`, n))
		clients[n] = &scriptClient{name: fmt.Sprint(n, ":"), path: "/", header: http.Header{"Token": {signed + "." + text(ed25519.Sign(key, []byte(signed)))}}}
	}
	release := make(chan struct{})
	for n, c := range clients {
		c.answer = func(_ context.Context, r *web.Request) *web.Response {
			if r.URL != "http://idp/keys" {
				return nil
			}
			<-release
			return &web.Response{Status: http.StatusOK, Body: web.BodyOf(keys, false)}
		}
		go func() {
			results <- [2]string{c.ask(t.Context(), h), fmt.Sprintf("<~%d:GET /users/%d inherits=false > reads=[Token] kept=false", n, n)}
		}()
	}
	testkit.Until(t, "all requests have begun", allHaveBegun)
	close(release)
	for range count {
		if r := <-results; !strings.HasSuffix(r[0], r[1]) {
			t.Errorf("the result is %s, want %s", r[0], r[1])
		}
	}
}

func (c *scriptClient) hasRead() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.reads) > 0
}

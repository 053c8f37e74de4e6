package handler_test

import (
	"context"
	"log/slog"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

// staleness counts how often a script asks.
type staleness struct{ asked int }

func (s *staleness) Stale() bool {
	s.asked++
	return true
}

// evaluate runs an expression in a script with the binding B. Each fetch gets this status, the body [1], and a stale copy.
func evaluate(t *testing.T, expression string, status int) (value string, last *web.Request, asked int) {
	t.Helper()
	code := "/* edgecache {name: mine, kind: handler} */ export default { async fetch(request, env) { try { return Response.json(await (" + expression +
		") ?? null) } catch (error) { return new Response(`${error}`) } } }"
	h, err := handler.New(loadScript(t, testkit.Files(t, "mine.js", code)), handler.Options{Name: "mine", Bindings: []string{"B"}, Pool: 1, Logger: slog.New(slog.DiscardHandler), Stats: new(guest.Stats)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { h.Close(); <-h.Done() }()
	var stale staleness
	result, err := h.Handle(t.Context(), &scriptClient{path: "/", answer: func(_ context.Context, r *web.Request) *web.Response {
		last = r
		return &web.Response{Status: status, Header: http.Header{"A": {"1"}}, Body: web.BodyOf([]byte("[1]"), false), Staleness: &stale}
	}})
	if err != nil {
		t.Fatal(err)
	}
	body, _ := result.Body.Load()
	return string(body), last, stale.asked
}

func TestAScriptSaysWhatToCacheAsAWorkerDoes(t *testing.T) {
	for _, c := range []struct {
		expression string
		status     int
		value, url string
		said       *web.Caching
	}{
		{`fetch("/a", {cf: {cacheEverything: true}}).then(r => r.status)`, 200, "200", "/a", nil},
		{`fetch(new Request("/a", {cf: {cacheTtl: 1.5, cacheTtlByStatus: {404: -9}, cacheKey: "a\n:tag: b%", cacheTags: ["ü", "b c"], cachePost: true}}).clone()).then(r => r.status)`, 200, "200", "/a",
			&web.Caching{TTLs: "404=-1 200-299=1", Key: "a\n:tag: b%", Tags: []string{"ü", "b c"}, Post: true}},
		{`fetch(request, {method: "PUT", cf: {purgeTags: ["a"]}}).then(r => r.status)`, 200, "200", "http://mirror.test/", &web.Caching{Purge: []string{"a"}}},
		{`caches.default.match("https://a.test/b")`, web.StatusNoEntry, "null", "https://a.test/b", &web.Caching{Cache: "default"}},
		{`caches.open("default").then(c => c.match(request)).then(r => r.json())`, 200, "[1]", "http://mirror.test/", &web.Caching{Cache: "named default"}},
		{`caches.default.put("/a", new Response(null, {status: 404, headers: {b: "c: d"}}))`, 204, "null", "/a", &web.Caching{Cache: "default", Status: 404, Header: http.Header{"B": {"c: d"}}}},
		{`caches.default.match(new Request("/a", {cf: {cacheKey: "ann"}}))`, web.StatusNoEntry, "null", "/a", &web.Caching{Cache: "default", Key: "ann"}},
		{`fetch(new Request("/a", {cache: "no-store"})).then(r => r.status)`, 200, "200", "/a", &web.Caching{Mode: web.ModeNoStore}},
		{`fetch(request, {cache: "reload"}).then(r => r.status)`, 200, "200", "http://mirror.test/", &web.Caching{Mode: web.ModeNoCache}},
		{`env.B.fetch("/a", {cache: "no-cache"}).then(r => r.status)`, 200, "200", "/a", &web.Caching{Binding: "B", Mode: web.ModeNoCache}},
		{`env.B.fetch("/a", {redirect: "error"}).catch(e => e.name)`, 302, `"TypeError"`, "/a", &web.Caching{Binding: "B"}},
		{`env.B.getWithMetadata(["a"], {type: "json", cacheTtl: 60}).then(all => all.get("a").value)`, 200, "[1]", "/?a", &web.Caching{Binding: "B"}},
		{`caches.default.delete("/a")`, 204, "true", "/a", &web.Caching{Cache: "default"}},
		{`env.B.get("..")`, 200, `"[1]"`, "/?..", &web.Caching{Binding: "B"}},
		{`env.B.get("a/#", {type: "json"})`, 404, "null", "/?a%2F%23", &web.Caching{Binding: "B"}},
		{`env.B.get("a")`, 502, "Error: B.get: [1]", "/?a", &web.Caching{Binding: "B"}},
		{`env.B.instances()`, 200, "[1]", "/?", &web.Caching{Binding: "B"}},
		{`env.B.fetch("https://a.test/b", {cf: {cacheTtl: 5}}).then(r => r.status)`, 302, "302", "https://a.test/b", &web.Caching{Binding: "B", TTLs: "200-299=5"}},
	} {
		value, r, asked := evaluate(t, c.expression, c.status)
		if r == nil || value != c.value || r.URL != c.url || !reflect.DeepEqual(r.Caching, c.said) || asked > 0 {
			t.Errorf("%s gives %s after %+v, and asks %d times whether that is stale", c.expression, value, r, asked)
		}
	}
}

func TestWhatTheNodeCannotCacheThrows(t *testing.T) {
	for expression, want := range map[string]string{
		`fetch("/", {cf: {cacheTtl: "soon"}})`:                                     "cf.cacheTtl: a number",
		`fetch("/", {cf: {cacheTtlByStatus: {"200\n:post": 1}}})`:                  "statuses such as",
		`fetch("/", {cf: {cacheTags: "a"}})`:                                       "cf.cacheTags: a list",
		`caches.default.put(new Request("/", {method: "POST"}), Response.json(1))`: "non-GET",
		`fetch("/", {cf: {cacheKey: Promise.resolve("ann")}})`:                     "cf.cacheKey: a string",
		`fetch("/", {cf: {image: {}}})`:                                            "cf.image is not supported",
		`fetch("/", {fetcher: env.B})`:                                             "fetcher is not supported",
		`env.B.put("a", "b")`:                                                      "B.put is not supported",
	} {
		if got, r, _ := evaluate(t, expression, 200); !strings.Contains(got, want) || r != nil {
			t.Errorf("%s: %s", expression, got)
		}
	}
}

func TestAScriptSeesThatAnInputIsStale(t *testing.T) {
	for expression, want := range map[string]string{
		`fetch("/").then(r => r.headers.get("edgecache-stale"))`: `"true"`,
		`fetch("/").then(r => r.headers)`:                        `{"a":"1","edgecache-stale":"true"}`,
		`env.B.getWithMetadata("a")`:                             `{"value":"[1]","metadata":null,"stale":true}`,
	} {
		if got, _, asked := evaluate(t, expression, 200); got != want || asked == 0 {
			t.Errorf("%s: %s", expression, got)
		}
	}
}

func TestWhatHasNoEffectIsLoggedOnce(t *testing.T) {
	const code = `export default {fetch: (r, env) => fetch("/", {cf: {cacheTTL: env["T" + "TL"] ?? 5, polish: "off", stripEtags: true}})}
//# edgecacheEnv={"listed": true}`
	var log strings.Builder
	h, err := handler.New(loadScript(t, testkit.Files(t, "mine.js", code)), handler.Options{Name: "mine", Pool: 1, Logger: slog.New(slog.NewTextHandler(&log, nil)), Stats: new(guest.Stats)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { h.Close(); <-h.Done() }()
	for range 3 {
		result, err := h.Handle(t.Context(), &scriptClient{path: "/", answer: func(context.Context, *web.Request) *web.Response {
			return &web.Response{Status: 200, Header: http.Header{"Etag": {`"1"`}}, Body: web.BodyOf(nil, false), Warning: "of the mirror"}
		}})
		if err != nil || result.Header["Etag"] != nil {
			t.Fatal(result, err)
		}
	}
	for words, times := range map[string]int{"of the mirror": 1, "cf.cacheTTL is unknown": 1, "env.TTL is undefined": 1, "polish": 0} {
		if strings.Count(log.String(), words) != times {
			t.Errorf("%q expected %d times in %s", words, times, &log)
		}
	}
}

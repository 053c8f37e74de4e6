package handler_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

// admitEach runs each statement for a request r, and compares a description of the verdict v that follows it.
func admitEach(t *testing.T, cases [][2]string) {
	t.Helper()
	code := `export default {fetch: (r, env, ctx) => all[r.headers.get("n")](r, ctx)}; const all = [`
	for _, c := range cases {
		code += "\nasync (r, ctx) => { let v = ctx.admit({until: 7}); " + c[0] + "; return v; },"
	}
	h := mustScript(t, code+"];")
	for n, c := range cases {
		client := &scriptClient{path: "/a?b", header: http.Header{"N": {fmt.Sprint(n)}}, body: web.StreamOf(io.NopCloser(strings.NewReader("body")), -1, false)}
		r, err := h.Handle(t.Context(), client)
		got := fmt.Sprint("error: ", err)
		if err == nil && r.Verdict != nil {
			slices.Sort(client.reads)
			got = fmt.Sprintf("until=%d%s all=%t chance=%t body=%t reads=%v", max(r.Verdict.Until.UnixMilli(), -1), headerText(r.Header), r.Verdict.AllURLs, r.Volatile, client.body.Touched(), slices.Compact(client.reads))
		}
		if !strings.Contains(got, c[1]) {
			t.Errorf("%s gives %s, want %s", c[0], got, c[1])
		}
	}
}

func TestAVerdictHoldsForAllURLsOnlyIfTheScriptCannotKnowOne(t *testing.T) {
	var cases [][2]string
	for _, blind := range []string{``, `r.method`, `[...r.headers]`, `r.clone().headers.get("a")`, `r.signal`, `await fetch("/keys")`, `await fetch("/check", {headers: r.headers})`} {
		cases = append(cases, [2]string{blind, "all=true"})
	}
	for _, sees := range []string{
		`r.url`, `const {url} = r`, `new Proxy(r, {get: (of, name) => of[name]}).url`, `r.clone().url`, `new Request(r).url`, `new Request(r, {method: "PUT"}).url`, `await fetch(r)`, `await fetch(r.clone())`,
		`await fetch(r, {headers: {}})`, `await caches.default.match(r, {ignoreMethod: true})`, `await null; r.url`,
	} {
		cases = append(cases, [2]string{sees, "all=false"}, [2]string{``, "all=true"})
	}
	admitEach(t, cases)
}

func TestAVerdictTellsOfChanceAndOfTheBodyButNotOfTheClock(t *testing.T) {
	admitEach(t, [][2]string{
		{`Date.now(); new Date(); performance.now()`, "until=7 all=true chance=false body=false reads=[N]"},
		{`Math.random()`, "chance=true"},
		{`crypto.randomUUID()`, "chance=true"},
		{`crypto.getRandomValues(new Uint8Array(1))`, "chance=true"},
		{`await r.text()`, "chance=false body=true"},
		{`await r.body.getReader().read()`, "body=true"},
		{`r.headers.get("edgecache-client")`, "reads=[Edgecache-Client N]"},
	})
}

func TestAdmitChecksItsOptions(t *testing.T) {
	admitEach(t, [][2]string{
		{`v = ctx.admit()`, "until=-1 all"},
		{`v = ctx.admit({until: new Date(9), headers: {authorization: null, a: undefined, "x-user": "ann"}})`, "until=9 A= Authorization= X-User=ann all"},
		{`v = ctx.admit({until: Infinity})`, "until=9007199254740991 "},
		{`v = ctx.admit({until: -1.5})`, "until=0 "},
		{`v = ctx.admit({until: undefined})`, "until: a Date, or milliseconds"},
		{`v = ctx.admit({until: NaN})`, "until: a Date, or milliseconds"},
		{`v = ctx.admit({until: "9"})`, "until: a Date, or milliseconds"},
		{`v = ctx.admit(r)`, "an object such as { until, headers }"},
		{`v = ctx.admit({header: {}})`, "no option header"},
		{`v = ctx.admit({headers: r.headers})`, "headers: an object such as"},
		{`v = ctx.admit({headers: {a: "b\n:urls: all"}})`, "line break"},
		{`v = ctx.admit({headers: {"a\n:urls: all": null}})`, "not the name of a header"},
		{`v = new Response(v.body, v)`, "is no Response"},
		{`v = {}`, "a Response expected"},
	})
}

func TestEditsOfTheRequestGoOnOrThrow(t *testing.T) {
	const lost = "x-user was changed only in a copy"
	admitEach(t, [][2]string{
		{`r.headers.delete("x-user"); r.headers.set("x-team", "red")`, "until=7 X-Team=red X-User= all=true chance=false body=false reads=[N]"},
		{`r.headers.set("a", "1"); r.headers.set("b", "1"); v = ctx.admit({headers: {A: null}})`, "until=-1 A= B=1 all"},
		{`r.headers.set("a", "1"); r.clone()`, "until=7 A=1 all"},
		{`r.clone().headers.delete("x-user")`, lost},
		{`const h = new Headers(r.headers); h.set("x-user", "ann"); r = new Request(r, {headers: h})`, lost},
		{`const h = new Headers(r.headers); h.set("x-user", "ann"); await fetch("/check", {headers: h})`, "until=7 all"},
		{`r.clone().headers.delete("x-user"); v = ctx.admit({headers: {"x-user": null}})`, "X-User= all"},
		{`v = ctx.admit({headers: {host: "a"}})`, "cannot change host"},
	})
}

func TestAFixtureJudgesAVerdict(t *testing.T) {
	m := loadScript(t, testkit.Files(t, "mine.js", `/* edgecache {name: mine, kind: handler} */
	  export default {fetch: (r, env, ctx) => r.method === "GET" ? ctx.admit({until: 1800000000000, headers: {a: null}}) : new Response()};`))
	const get = "now: 2027-01-01T00:00:00Z, request: GET /, headers: {a: x, b: y}, "
	for one, want := range map[string]string{
		get + `admits: {until: 2027-01-15T08:00:00Z, all_urls: true, headers: {a: "", b: y}}, cacheable: true`: "[]",

		get + `status: 200`:                                     "it admits the request, want an answer",
		get + `admits: {until: 2027-01-16T00:00:00Z}`:           "it admits until 2027-01-15T08:00:00Z",
		get + `admits: {all_urls: false}`:                       "all_urls is true",
		get + `admits: {headers: {a: x}}`:                       `its header a is ""`,
		get + `admits: {}, cacheable: false`:                    "cacheable is true",
		get + `admits: {}, answer: a`:                           "either admits or the keys of an answer",
		get + `admits: {until: soon}`:                           "admits.until",
		`request: PUT /, admits: {}`:                            "its status is 200",
		`now: 2028-01-01T00:00:00Z, request: GET /, admits: {}`: "its status is 403",
	} {
		f, err := handler.ReadFixture(testkit.Files(t, "case.yaml", "cases: [{"+one+"}]"))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(f.Run(m, slog.New(slog.DiscardHandler)))
		}
		if !strings.Contains(got, want) || want == "[]" && got != want {
			t.Errorf("%s gives %s, want %s", one, got, want)
		}
	}
}

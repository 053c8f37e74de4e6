package handler_test

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

// startWorker starts a script as it is, which needs no manifest.
func startWorker(t *testing.T, code string) *handler.Handler {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.js")
	if err := os.WriteFile(path, []byte(code), 0o644); err != nil {
		t.Fatal(err)
	}
	h, err := newScriptAt(t, path)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// redirects answers a fetch that has the parameter to.
func redirects(_ context.Context, r *web.Request) *web.Response {
	u, _ := url.Parse(r.URL)
	status, _ := strconv.Atoi(u.Query().Get("status"))
	if to := u.Query().Get("to"); to != "" {
		return &web.Response{Status: cmp.Or(status, http.StatusFound), Header: http.Header{"Location": {"/mirror" + to}}, Location: to, Body: web.BodyOf(nil, false)}
	}
	return nil
}

func TestOnlyAScriptWithoutAManifestHasTheDefaultsOfWorkers(t *testing.T) {
	cases := [][3]string{ // an expression, what a Worker gives, and what a script with a manifest does
		{`fetch("/a?to=/b")`, "GET http://mirror.test/b", "302 Location=/mirror/b"},
		{`fetch("/a?to=/b", {redirect: "follow"})`, "GET http://mirror.test/b", "GET http://mirror.test/b"},
		{`fetch("/a?to=/b", r)`, "302", "302"},
		{`fetch("/a?to=http://other/b")`, "allow does not name it", "302"},
		{`fetch("/a?to=http://granted/b", {headers: {authorization: "a", cookie: "b", c: "d"}})`, "GET http://granted/b inherits=false C=d ", "302"},
		{`fetch("/a?status=307&to=/b", {method: "PUT", body: "a"})`, "PUT http://mirror.test/b…UTF-8 a>", "307"},
		{`fetch("/a?status=307&to=/b", {method: "PUT", body: new Blob(["a"]).stream()})`, "that was a stream", "307"},
		{`new Response("a", {headers: {"content-encoding": "gzip", "content-type": "a/b"}})`, "200 Content-Type=a/b <a>", "Content-Encoding=gzip"},
		{`new Response(new Blob(["a"]).stream().pipeThrough(new CompressionStream("gzip")), {headers: {"content-encoding": "gzip"}})`, "Content-Encoding=gzip", "Content-Encoding=gzip"},
		{`(h => (h.forEach((_, name) => h.delete(name)), new Response("<" + [...h.keys()])))(new Headers({a: 1, b: 2}))`, "<<>", "<<b>"},
		{`(Promise.reject(new Error("lost")), new Response("fine"))`, "<fine>", "nothing awaits it"},
		{`(fetch("/", {method: "POST"}), new Response("fine"))`, "<fine>", "before a write was sent"},
		{`new Response([typeof self, typeof navigator])`, "<object,object>", "<undefined,undefined>"},
		{`new Response([r.headers.get("cf-connecting-ip"), r.headers.get("cf-ray"), ...r.headers.keys()])`, "<192.0.2.1,,cf-connecting-ip,edgecache-client,x-forwarded-proto,x-real-ip>", "<forged,XX,cf-"},
		{`new Response([Object.fromEntries(r.headers)["cf-connecting-ip"], r.headers.get("x-forwarded-for"), r.headers.get("x-forwarded-proto")])`, "<192.0.2.1,192.0.2.1,http>", "<forged,,https>"},
	}
	code := `export default {fetch: (r) => all[r.url.split("/").pop().length](r)}; const all = [`
	for _, c := range cases {
		code += "(r) => " + c[0] + ",\n"
	}
	header := http.Header{"Cf-Connecting-Ip": {"forged"}, "Cf-Ray": {"XX"}, "X-Forwarded-Proto": {"https"}, web.HeaderClient: {"192.0.2.1"}}
	for i, h := range []*handler.Handler{startWorker(t, code+"]"), mustScript(t, code+"]")} {
		for n, c := range cases {
			client := &scriptClient{path: "/" + strings.Repeat("x", n), header: header, answer: redirects}
			expectParts(t, c[0], client.ask(t.Context(), h), c[1+i])
		}
	}
}

func TestAListenerForFetchEventsAnswers(t *testing.T) {
	h := startWorker(t, `addEventListener("fetch", async (event) => {
		undeclared = event.request.url;
		await fetch("/check");
		if (undeclared.endsWith("/late")) event.respondWith(new Response(shop));
		if (undeclared.endsWith("/refused")) throw new Error("no");
	});
	addEventListener("fetch", (event) => undeclared.endsWith("/second") && event.respondWith(new Response("second")));`)
	for path, want := range map[string]string{
		"/late": "<ours>", "/second": "<second>", "/refused": "error: …mine.js:5:…Error: no", "/other": "<~GET http://mirror.test/other inherits=true",
	} {
		expectParts(t, path, (&scriptClient{path: path}).ask(t.Context(), h), want)
	}
}

func TestALoggedErrorHasItsSourceItsStackAndItsPath(t *testing.T) {
	const nextLines = "eyJzb3VyY2VzIjpbImFwcC50cyJdLCJtYXBwaW5ncyI6IkFBQ0E7QUFDQTtBQUNBIn0=" // line N of the script is line N+1 of app.ts
	h := startWorker(t, `function price(item) { return item.offer.price }
function total(item) { return 2 * price(item) }
export default {fetch() { try { total({}) } catch (error) { console.error("failed:", error) } return new Response() }}
//# sourceMappingURL=data:application/json;base64,`+nextLines)
	(&scriptClient{path: "/cart?key=secret"}).ask(t.Context(), h)
	expectParts(t, "the log", logOf(h), "/cart failed: app.ts:2:1: TypeError…; from total (app.ts:3:1); from fetch (app.ts:4:1)\n")
}

func TestAWorkerThatDecidesByTheCountryFailsWithoutIt(t *testing.T) {
	for _, read := range []string{`request.cf.country`, `request.cf?.country ?? ""`, `request.headers.get("CF-IPCountry")`, `new Headers(request.headers).get("cf-ipcountry")`,
		`({...request.cf}).country`, `Object.assign({}, request.cf).country`, `JSON.parse(JSON.stringify(request.cf)).country`} {
		h := startWorker(t, `export default {fetch(request, env, ctx) {
			ctx.passThroughOnException();
			let country;
			try { country = `+read+` } catch {}
			console.log(country);
			return new Response(country === "AQ" ? "blocked" : "welcome");
		}}`)
		for country, want := range map[string]string{"AQ": "<blocked>", "DE": "<welcome>", "": "error: …could admit anybody"} {
			client := &scriptClient{path: "/" + country, header: http.Header{}}
			if country != "" {
				client.header.Set("Cf-Ipcountry", country)
			}
			expectParts(t, read+" from "+country, client.ask(t.Context(), h), want)
		}
	}
}

func TestAFetchThatIsMadeOfTheRequestNeedsNoCountry(t *testing.T) {
	h := startWorker(t, `export default {async fetch(request) {
		if (request.method === "PUT" && request.cf.country === "AQ") return new Response("blocked");
		await fetch("/a", request);
		return new Response("fetched") }}`)
	expectParts(t, "the answer", (&scriptClient{path: "/"}).ask(t.Context(), h), "<fetched>")
	if log := logOf(h); strings.Contains(log, "country") {
		t.Errorf("the log has %q", log)
	}
}

func TestAWorkerThatOnlyShowsTheCountryIsWarnedOnce(t *testing.T) {
	h := startWorker(t, `export default {fetch: (request) => new Response(request.cf.country + " " + request.cf.country + request.cf.asn)}`)
	expectParts(t, "the answer", (&scriptClient{path: "/"}).ask(t.Context(), h), "<undefined undefinedundefined>")
	if log := logOf(h); strings.Count(log, "request.cf.country is missing") != 1 || !strings.Contains(log, "request.cf.asn") {
		t.Errorf("the log has %q", log)
	}
}

func TestTheTTLOfAWorkersPostCountsOnlyIfItIsMeantToRead(t *testing.T) {
	h := startWorker(t, `export default {async fetch() {
		for (const more of [{}, {}, {cachePost: true}, {cacheKey: "k"}]) await fetch("/a", {method: "POST", cf: {cacheTtl: 9, ...more}});
		return new Response("") }}`)
	var timed []bool
	(&scriptClient{path: "/", answer: func(_ context.Context, r *web.Request) *web.Response {
		timed = append(timed, r.Caching != nil && r.Caching.TTLs != "")
		return nil
	}}).ask(t.Context(), h)
	if log := logOf(h); !slices.Equal(timed, []bool{false, false, true, true}) || strings.Count(log, "add cachePost") != 1 {
		t.Errorf("the fetches have TTLs: %v, and the log has %q", timed, log)
	}
}

func TestWhatOnlyCloudflareHasGivesAnErrorThatSaysSo(t *testing.T) {
	resizer := startWorker(t, `export default {fetch: () => fetch("/", {cf: {image: {width: 1}}}).catch((error) => new Response(error.message))}`)
	expectParts(t, "the answer", (&scriptClient{path: "/"}).ask(t.Context(), resizer), "cf.image is not supported")
	askEach(t, "", [][2]string{
		{`new HTMLRewriter()`, "LINE…edgecache has no HTMLRewriter"},
		{`env.DB.prepare("")`, "LINE…has no databases"},
		{`env.COUNTER.idFromName("")`, "LINE…shared counters"},
		{`env.BUCKET.get("a")`, "LINE…edgecache has no R2"},
		{`new WebSocketPair()`, "LINE…cannot use WebSockets"},
	})
	_, err := newScript(t, `import { DurableObject } from "cloudflare:workers"`)
	if err == nil || !strings.Contains(err.Error(), "no Durable Objects") {
		t.Error(err)
	}
}

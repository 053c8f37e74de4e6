package handler_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

// engines compiles the engine once for all tests.
var engines = guest.NewCache("", guest.Compile, guest.Defaults(), slog.New(slog.DiscardHandler))

func loadScript(t testing.TB, path string) *guest.Module {
	t.Helper()
	testkit.WithoutRace(t) // it would slow the engine's compilation tenfold, and cannot see into a guest
	m, err := engines.Load(path, "", "")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// newScript starts a script in one instance, so that all calls share its globals. Its code begins in line 2.
func newScript(t testing.TB, code string) (*handler.Handler, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.js")
	if err := os.WriteFile(path, []byte("/* edgecache {name: mine, kind: handler} */ export const cacheable = true;\n"+code), 0o644); err != nil {
		t.Fatal(err)
	}
	return newScriptAt(t, path)
}

func newScriptAt(t testing.TB, path string) (*handler.Handler, error) {
	t.Helper()
	h, err := handler.New(loadScript(t, path), handler.Options{Name: "mine", Config: map[string]any{"shop": "ours"}, Pool: 1, Logger: slog.New(slog.DiscardHandler), Stats: new(guest.Stats)})
	if err == nil {
		t.Cleanup(func() { h.Close(); <-h.Done() })
	}
	return h, err
}

func mustScript(t testing.TB, code string) *handler.Handler {
	t.Helper()
	h, err := newScript(t, code)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// A scriptClient is a client's request to a mirror that answers each fetch with a description of it.
type scriptClient struct {
	name, path string
	body       *web.Body
	header     http.Header
	answer     func(context.Context, *web.Request) *web.Response // nil, or a nil result: the description

	mu    sync.Mutex // protects reads
	reads []string
}

func (c *scriptClient) Method() string {
	if c.body != nil {
		return http.MethodPost
	}
	return http.MethodGet
}

func (c *scriptClient) URL() string        { return "http://mirror.test" + c.path }
func (c *scriptClient) Body() *web.Body    { return c.body }
func (c *scriptClient) Client() netip.Addr { return netip.Addr{} }
func (c *scriptClient) Sample() web.Sample { return nil }

func (c *scriptClient) note(read string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reads = append(c.reads, read)
}

func (c *scriptClient) Header(name string) []string {
	c.note(name)
	return c.header[name]
}

func (c *scriptClient) Headers() http.Header {
	c.note("*")
	return c.header
}

func (c *scriptClient) Fetch(ctx context.Context, r *web.Request) (*web.Response, error) {
	if c.answer != nil {
		if response := c.answer(ctx, r); response != nil {
			return response, nil
		}
	}
	switch {
	case strings.HasPrefix(r.URL, "http://other/"):
		return nil, fmt.Errorf("%w: allow does not name it", web.ErrDenied)
	case r.URL == "/silent":
		<-ctx.Done()
		return nil, ctx.Err()
	}
	text := fmt.Sprintf("%s%s %s inherits=%t%s %s", c.name, r.Method, r.URL, r.Inherits, headerText(r.Header), bodyText(r.Body))
	header := http.Header{"Set-Cookie": {"a", "b"}}
	return &web.Response{Status: http.StatusOK, Header: header, Body: web.StreamOf(io.NopCloser(strings.NewReader(text)), -1, false)}, nil
}

func headerText(h http.Header) (text string) {
	for _, name := range slices.Sorted(maps.Keys(h)) {
		text += fmt.Sprintf(" %s=%s", name, strings.Join(h[name], "|"))
	}
	return text
}

// bodyText marks a body that has streamed past the script with "~".
func bodyText(b *web.Body) string {
	if b == nil {
		return ""
	}
	sent, stream, err := b.Take()
	if err != nil {
		return err.Error()
	}
	if stream == nil {
		return string(sent)
	}
	sent, _ = io.ReadAll(stream)
	return "~" + string(sent)
}

// ask describes the handler's result or error.
func (c *scriptClient) ask(ctx context.Context, h *handler.Handler) string {
	r, err := h.Handle(ctx, c)
	if err != nil {
		return "error: " + err.Error()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	slices.Sort(c.reads)
	return fmt.Sprintf("%d%s <%s> reads=%v kept=%t", r.Status, headerText(r.Header), bodyText(r.Body), slices.Compact(c.reads), r.Cacheable && !r.Volatile)
}

// askEach evaluates each expression for a request r, the Nth in line N+3, and compares the beginning or the end of what it gives.
func askEach(t *testing.T, body string, cases [][2]string) {
	t.Helper()
	code := `const say = (v) => new Response(new TextEncoder().encode(v)); export default {fetch: (r, ...more) => all[r.url.split("/").pop()](r, ...more)}; const all = [`
	for _, c := range cases {
		code += "\nasync (r, env, ctx) => " + c[0] + ","
	}
	h := mustScript(t, code+"];")
	for n, c := range cases {
		client := &scriptClient{path: fmt.Sprint("/", n), header: http.Header{"A": {"1"}, "Cookie": {"x=1", "y=2"}}}
		if body != "" {
			client.body = web.StreamOf(io.NopCloser(strings.NewReader(body)), -1, false)
		}
		want := strings.NewReplacer("/N", client.path, "LINE", fmt.Sprint("mine.js:", n+3, ":")).Replace(c[1])
		expectParts(t, c[0], client.ask(t.Context(), h), want)
	}
}

func TestAScriptReadsOnlyTheHeadersThatItAsksFor(t *testing.T) {
	askEach(t, "", [][2]string{
		{`fetch(r)`, "200 Set-Cookie=a|b <~GET http://mirror.test/N inherits=true > reads=[] kept=true"},
		{`fetch(r.url)`, "inherits=false > reads=[]"},
		{`fetch("/a b/../ü?c#d", r)`, "GET /%C3%BC?c inherits=true > reads=[]"},
		{`fetch(new Request("//x", r.clone()))`, "GET //x inherits=true > reads=[]"},
		{`fetch(r, {headers: {b: "2"}})`, "inherits=false B=2 > reads=[]"},
		{`(h => (h.set("b", "2"), h.delete("cookie"), fetch("/", {headers: h})))(new Headers(r.headers))`, "inherits=true B=2 Cookie= > reads=[]"},
		{`(r.headers.append("a", "2"), fetch(r))`, "inherits=true A=1, 2 > reads=[A]"},
		{`say([r.headers.get("cookie"), r.headers.has("b")])`, "<x=1; y=2,false> reads=[B Cookie]"},
		{`say([...r.headers.keys()])`, "<a,cookie> reads=[*]"},
		{`fetch("/", {headers: Object.fromEntries(r.headers)})`, "reads=[*]"},
		{`new Response(null, {headers: r.headers})`, "A=1…reads=[*]"},
	})
}

func TestBodiesPassAScriptThatDoesNotReadThem(t *testing.T) {
	askEach(t, "sent", [][2]string{
		{`fetch(r)`, "<~POST http://mirror.test/N inherits=true ~sent>"},
		{`fetch("/", {method: "PUT", body: r.body})`, "<~PUT / inherits=false ~sent>"},
		{`new Response(r.body)`, "<~sent>"},
		{`fetch("/").then((s) => new Response(s.body, s))`, "200 Set-Cookie=a|b <~GET /"},
		{`fetch("/").then((s) => (s.headers.append("set-cookie", "c"), s.headers.set("x", "y"), s))`, "200 Set-Cookie=a|b|c X=y <~GET /"},
		{`fetch("/").then((s) => (s.headers.delete("set-cookie"), s))`, "200 <~GET /"},
		{`fetch("/").then(async (s) => (await s.clone().text(), s))`, "<GET / inherits=false >"},
		{`(await fetch(r.clone()), fetch(r))`, "inherits=true sent>"},
		{`(await r.clone().text(), fetch(r))`, "inherits=true sent>"},
		{`(await fetch(r), fetch(r))`, "LINE…clone() it first"},
		{`fetch("/").then(async (s) => (await s.text(), s))`, "clone() it first"},
		{`new Response(r.body.pipeThrough(new TransformStream({transform: (b, c) => c.enqueue(b.reverse())})))`, "<tnes>"},
		{`fetch("/", {method: "PUT", body: new Blob(["a"]).stream()})`, "inherits=false a>"},
		{`r.json()`, "LINE…the body is no JSON"},
		{`(fetch(r), say(1))`, "before a write was sent"},
		{`(fetch("/"), say(1))`, "<1>"},
	})
}

func TestAScriptThatAsksTheClockOrChanceIsNotKept(t *testing.T) {
	askEach(t, "", [][2]string{
		{`say(Date.now())`, "kept=false"},
		{`say(new Date())`, "kept=false"},
		{`say(performance.now())`, "kept=false"},
		{`(Math.random(), fetch("/"))`, "kept=false"},
		{`fetch("/").then(() => say(crypto.randomUUID()))`, "kept=false"},
		{`Promise.race([fetch("/silent"), new Promise((resolve) => setTimeout(resolve, 1, say("late")))])`, "<late> reads=[] kept=false"},
		{`fetch("/silent", {signal: AbortSignal.timeout(1)}).catch((e) => say(e.name))`, "<TimeoutError> reads=[] kept=false"},
		{`new Response(new ReadableStream({pull: (c) => (Math.random(), c.close())}))`, "kept=false"},
		{`fetch("/", {signal: AbortSignal.timeout(1e9)})`, "kept=true"},
		{`(console.time(), console.timeEnd(), say(new Date(0)))`, "kept=true"},
		{`new Response(new Blob(["a"]).stream())`, "kept=true"},
	})
}

func TestAScriptsMistakeFailsItsRequestAndIsExplained(t *testing.T) {
	askEach(t, "", [][2]string{
		{`{ await fetch("/"); throw new Error("mine") }`, "LINE…Error: mine"},
		{`fetch("http://other/a?secret")`, "LINE…GET http://other/a: …allow does not name it"},
		{`fetch("nowhere")`, "LINE…TypeError"},
		{`new Response("", {headers: {a: "b\r\nc: d"}})`, "LINE…line break"},
		{`({status: 200})`, "a Response expected"},
		{`Response.error()`, "Response.error()"},
		{`new Response(new Uint8Array(33 << 20))`, "at most 32 MiB"},
		{`new Promise(() => {})`, "a promise never settles"},
		{`(Promise.reject(new Error("lost")), fetch("/"))`, "nothing awaits it: lost"},
		{`Response.redirect("//x", 301)`, "301 Location=/.//x"},
		{`say([env.shop, new Request("/a").url, (await fetch("/b")).url])`, "<ours,http://mirror.test/a,http://mirror.test/b>"},
	})
	for code, want := range map[string]string{
		`export function fetch() {}`:              "export default { fetch(request)",
		`fetch("/"); export default {fetch() {}}`: "not at the top level",
	} {
		if _, err := newScript(t, code); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %q", code, err, want)
		}
	}
}

func TestAFailedFetchNamesTheCallsThatHaveLedToIt(t *testing.T) {
	h := mustScript(t, `async function load(url) { return await fetch(url) }
async function route() { return await load("http://other/") }
export default {fetch: route}`)
	expectParts(t, "the error", (&scriptClient{path: "/"}).ask(t.Context(), h), "mine.js:2:…allow does not name it; from route (mine.js:3:")
}

func TestPlainPathsAndValuesAreTreatedLikeOthers(t *testing.T) {
	const paths = `["/a.b/c-d_e?f=g&h", "//a/?", "/a/./b", "/a/..", "/a/%2e", "/a\\b", "/a b", "/a?b c", "/é", "/a\0", "/a\tb", "/a#b"]`
	const values = `["a b", "", " a", "a ", "\ta", "a\tb", "a\r\n", "é", "\xa0", 1]`
	askEach(t, "", [][2]string{
		{`say(` + paths + `.filter((path) => new Request(path).url !== new URL("http://mirror.test" + path).href))`, "200 <>"},
		{`say(JSON.stringify(` + values + `.map((a) => new Headers({a}).get("a"))))`, `<["a b","","a","a","a","a\tb","a","é","` + "\u00a0" + `","1"]>`},
		{`new Response("", {headers: {a: "b\0c"}})`, "LINE…a zero"},
	})
}

func TestAResponsesHeadersAreAlikeHoweverTheyAreGiven(t *testing.T) {
	askEach(t, "", [][2]string{
		{`new Response("", {headers: {A: "1", "Content-TYPE": "a/b"}})`, "200 A=1 Content-Type=a/b <>"},
		{`new Response("", {headers: {"x-content-type": "a/b"}})`, "200 Content-Type=text/plain;charset=UTF-8 X-Content-Type=a/b <>"},
		{`new Response(null, {headers: {a: "1", A: "2"}})`, "200 A=1, 2 <>"},
		{`new Response(null, {headers: {a: " 1", b: 2}})`, "200 A=1 B=2 <>"},
		{`say(JSON.stringify(new Response(null, {headers: {B: "", a: "b: c"}}).headers))`, `<{"a":"b: c","b":""}>`},
		{`new Response(null, {headers: {"a b": "1"}})`, "LINE…not the name of a header"},
		{`(s => (new Response(null, s).headers.set("a", "2"), s))(new Response(null, {headers: {a: "1"}}))`, "200 A=1 <>"},
		{`fetch("/").then((s, copy = new Response(null, s)) => (s.headers.delete("set-cookie"), copy))`, "200 Set-Cookie=a|b <>"},
	})
}

// The engine keeps the layouts of dead objects for the next request, and a layout holds a prototype.
func TestAScriptsMemoryDoesNotFillWithPrototypes(t *testing.T) {
	h := mustScript(t, `let count = 0; export default {fetch: () => (Object.create({held: new ArrayBuffer(4 << 20)}), new Response(++count))}`)
	for n := 1; n <= 100; n++ {
		if got := (&scriptClient{path: "/"}).ask(t.Context(), h); !strings.Contains(got, fmt.Sprintf("<%d>", n)) {
			t.Fatalf("request %d gets %s, and not its number from the first instance", n, got)
		}
	}
}

func BenchmarkScript(b *testing.B) {
	page := []byte(`{"text": "` + strings.Repeat("a", 1000) + `"}`)
	for _, c := range [][2]string{
		{"answer", `new Response("a")`},
		{"redirect", `new Response(null, {status: 301, headers: {location: "/new" + new URL(r.url).search}})`},
		{"forward", `fetch(r)`},
		{"header", `fetch(r).then((s) => (s.headers.set("a", "b"), s))`},
		{"edit", `fetch("/item").then((s) => s.json()).then((item) => Response.json(item))`},
	} {
		b.Run(c[0], func(b *testing.B) {
			h := mustScript(b, "export default {fetch: (r) => "+c[1]+"}")
			client := &scriptClient{path: "/a", answer: func(context.Context, *web.Request) *web.Response {
				return &web.Response{Status: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}}, Body: web.BodyOf(page, false)}
			}}
			for b.Loop() {
				if _, err := h.Handle(b.Context(), client); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

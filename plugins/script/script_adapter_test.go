package script_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

// runAdapter runs a script that may reach one server, whose address is config.url.
func runAdapter(t testing.TB, code string, serve http.HandlerFunc) *adapter.Adapter {
	t.Helper()
	return openAdapter(t, write(t, "kind: adapter", code), map[string]any{}, serve)
}

func openAdapter(t testing.TB, plugin string, config map[string]any, serve http.HandlerFunc) *adapter.Adapter {
	t.Helper()
	_, a := openInSet(t, plugin, config, serve)
	return a
}

func openInSet(t testing.TB, plugin string, config map[string]any, serve http.HandlerFunc) (*adapter.Set, *adapter.Adapter) {
	t.Helper()
	testkit.WithoutRace(t) // it would slow the engine's compilation tenfold, and cannot see into a guest
	server := httptest.NewServer(serve)
	t.Cleanup(server.Close)
	secret := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(secret, []byte("open-sesame"), 0o600); err != nil {
		t.Fatal(err)
	}
	o := adapter.Defaults()
	o.Name, o.Plugin, o.Timeout = "r", plugin, 10*testkit.Patience
	config["url"] = server.URL
	o.Config, o.Allow, o.Secrets = config, registry.Strings{server.URL}, map[string]adapter.Secret{"token": {File: secret}}
	set := adapter.NewSet(modules, "", discard)
	t.Cleanup(set.Close)
	a, err := set.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Close() })
	return set, a
}

// echo answers /status/N with that status, /to/N with such a redirect, /header/NAME with that header, and else with the request.
func echo(w http.ResponseWriter, r *http.Request) {
	kind, number, _ := strings.Cut(r.URL.Path[1:], "/")
	status, _ := strconv.Atoi(number)
	switch kind {
	case "status":
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(status)
		fmt.Fprint(w, "{}")
	case "to":
		http.Redirect(w, r, "/there", status)
	case "header":
		fmt.Fprint(w, r.Header.Get(number))
	case "silent":
		<-r.Context().Done()
	case "cut":
		w.Header().Set("Content-Length", "9")
		fmt.Fprint(w, "[]")
	default:
		body, _ := io.ReadAll(r.Body)
		w.Header()["X-Two"] = []string{"a", "b"}
		fmt.Fprintln(w, r.Method, r.URL, r.Header.Get("Content-Type"), r.Header.Get("Authorization"), string(body))
	}
}

// lookups returns a script whose lookup of the name N evaluates the Nth expression, in line N+3.
func lookups(expressions ...string) string {
	return "const get = (path, options) => fetch(config.url + path, options), say = (v) => ({metadata: {said: String(v)}}), text = async (...a) => say(await (await get(...a)).text());" +
		"export const lookup = (n) => all[n](), all = [\nasync () => " + strings.Join(expressions, ",\nasync () => ") + "];"
}

func TestAnAdapterHasFetch(t *testing.T) {
	cases := [][2]string{
		{`text("/a b?c=ü#d")`, "GET /a%20b?c=%C3%BC"},
		{`text("/", {method: "post", body: new URLSearchParams({a: "b c"})})`, "POST / application/x-www-form-urlencoded;charset=UTF-8  a=b+c"},
		{`text("/", {method: "PUT", body: new TextEncoder().encode("xyz").subarray(1), headers: [["Content-Type", "a/b"], ["Content-Length", "1"]]})`, "PUT / a/b  yz"},
		{`text("/", {headers: {Authorization: "Bearer ${secret.token}"}}).then((r) => say(r.metadata.said.includes("Bearer open-" + "sesame")))`, "true"},
		{`text("/to/302", {method: "POST", body: "x"})`, "GET /there  "},
		{`text("/to/307", {method: "POST", body: "x"})`, "POST /there text/plain;charset=UTF-8  x"},
		{`say((await get("/to/302", {redirect: "manual"})).headers.get("Location"))`, "/there"},
		{`say((await get("/")).headers.get("x-two"))`, "a, b"},
		{`say((await Promise.all(Array.from({length: 300}, () => get("/")))).filter((r) => r.ok).length)`, "300"},
		{`get("/silent", {signal: AbortSignal.timeout(1)}).catch((e) => say(e.name))`, "TimeoutError"},
		{`get("/status/503").then(() => new Promise((r) => setTimeout(r, 1))).then(() => text("/again"))`, "GET /again"},
		{`(await get("/status/404")).ok ? {} : null`, "not found"},
		{`(await get("/")).json()`, "status 200, and the body is no JSON"},
		{`get("/cut")`, "UNAVAILABLE: mine.js:"},
		{`fetch("http://127.0.0.1:1/")`, "DENIED: mine.js:"},
		{`get("/", {headers: {a: "b\nc: d"}})`, "has a line break"},
		{`get("/", {method: "POST", body: {}})`, "JSON.stringify"},
		{`({instances: (await (await get("/status/500")).json()).items ?? []})`, "/status/500: status 500"},
		{`(await get("/status/401")).ok ? {} : null`, "/status/401: status 401"},
		{`(await get("/status/403")).ok ? {} : null`, "/status/403: status 403"},
		{`(await get("/status/403")).status === 403 ? null : {}`, "not found"},
		{`(await get("/status/500")).status === 500 ? say("a fallback") : {}`, "a fallback"},
		{`get("/status/403").then(async (r) => r.status === 403 && await r.text() === "{}" ? null : {})`, "not found"},
		{`get("/status/401").then(async (r) => [await r.json(), r.status][1] === 401 ? null : {})`, "not found"},
		{`get("/status/403").then(async (r) => r.status === 404 ? null : (await r.json()).service ?? null)`, "/status/403: status 403"},
		{`get("/status/500").then(async (r) => r.status === 404 ? null : say(await r.text()))`, "/status/500: status 500"},
		{`(await get("/status/503")).status === 503 ? null : {}`, "although the registry did not"},
		{`{ throw new RegistryError("the token has expired") }`, "one of denied, unavailable, rate_limited expected"},
		{`get("/").then(() => get("/status/500")).then((r) => r.json()).then(() => say("a page is missing"))`, "/status/500: status 500"},
		{`get("/").then(() => get("/status/500")).then(async (r) => say([await r.text(), r.ok]))`, "{},false"},
		{`Promise.any([get("/cut"), text("/second")])`, "GET /second"},
		{`get("/").ok ? {} : null`, "await fetch(…) expected"},
		{`(["/"].forEach(async (path) => await get(path)), {instances: []})`, "await fetch(…) expected"},
		{`(c => (c.abort(), get("/", {signal: c.signal})))(new AbortController())`, "AbortError"},
		{"get(`/${secret.token}`)", "in plain quotes"},
		{`undefined`, "lookup returned nothing"},
		{`[]`, "a record such as {instances: […]} expected"},
		{`({instances: [Promise.resolve()]})`, "await Promise.all"},
		{`({instances: [{address: "a", port: "http"}]})`, "instances[0].port"},
		{`get("/").then(async (r) => r.json().catch(async () => say(await r.text())))`, "GET /"},
		{`text("/", {method: "patch", body: "x"})`, "PATCH /"},
		{`text("/", {body: "x"})`, "GET / text/plain;charset=UTF-8  x"},
		{`say(JSON.stringify(new Headers({a: "€"})))`, `{"a":"€"}`},
		{`get("/", {integrity: "sha256-x"})`, "integrity is not supported"},
		{`get("/status/500").then((r) => r.clone().json()).then(() => text("/"))`, "/status/500: status 500"},
		{`get("/status/500").then((r) => r.body.getReader().read()).then(() => text("/"))`, "/status/500: status 500"},
		{`(Promise.reject(new Error("lost")), text("/"))`, "nothing awaits it: lost"},
		{`(setTimeout(() => { throw new Error("late") }), get("/silent"))`, "Error: late"},
		{`Promise.race([(async () => { for (;;) await get("/silent").catch(() => {}) })(), text("/winner")])`, "GET /winner"},
		{`new Promise(() => {})`, "a promise never settles"},
	}
	var expressions []string
	for _, c := range cases {
		expressions = append(expressions, c[0])
	}
	a := runAdapter(t, lookups(expressions...), echo)
	for n, c := range cases {
		if got := said(t.Context(), a, strconv.Itoa(n)); !strings.Contains(got, c[1]) {
			t.Errorf("%s gives %q, want %q", c[0], got, c[1])
		}
	}
	if can := a.Can(); can.List || can.Watch {
		t.Errorf("a script with only a lookup can do %+v", can)
	}
}

func TestAnOutageIsNotTakenForAMistakeOfTheScript(t *testing.T) {
	const throws = `get("/status/%d").then(() => { throw new Error("no") })`
	a := runAdapter(t, lookups(fmt.Sprintf(throws, 200), fmt.Sprintf(throws, 503), fmt.Sprintf(throws, 429)), echo)
	for n, pause := range []time.Duration{0, 7 * time.Second, 7 * time.Second} {
		_, err := a.Lookup(t.Context(), strconv.Itoa(n), nil)
		wantError(t, err, fmt.Sprintf("mine.js:%d:", n+3))
		if e, ok := errors.AsType[*registry.UpstreamError](err); !ok || e.NameOnly != (pause == 0) || e.RetryAfter != pause {
			t.Errorf("lookup %d fails with %#v, want a pause of %s", n, err, pause)
		}
	}
}

func TestAScriptsFailureGetsItsCause(t *testing.T) {
	const throws = `.then(() => { throw new %s })`
	after := func(request, thrown string) string { return request + fmt.Sprintf(throws, thrown) }
	rows := []struct {
		code   string
		status int
		cause  fault.Cause
		pause  time.Duration
		isHTTP bool
	}{
		{after(`get("/")`, `RegistryError("denied", "no")`), 401, fault.Credential, 0, false},
		{after(`get("/")`, `RegistryError("unavailable", "no")`), 503, fault.ServerError, 0, false},
		{after(`get("/")`, `RegistryError("rate_limited", "no", {retry_after_ms: 1500})`), 429, fault.Throttled, 1500 * time.Millisecond, false},
		{after(`get("/status/403")`, `RegistryError("denied")`), 403, fault.Credential, 0, true},
		{after(`get("/status/401")`, `RegistryError("unavailable", "it is starting")`), 503, fault.ServerError, 7 * time.Second, false},
		{`get("/status/401").then((r) => r.json()).then(() => text("/"))`, 401, fault.Credential, 7 * time.Second, false},
		{`fetch("http://127.0.0.1:1/")`, 0, fault.Plugin, 0, false},
		{after(`Promise.race([get("/silent"), new Promise((r) => setTimeout(r, 1))])`, `TypeError("a bug")`), 0, fault.Plugin, 0, false},
	}
	var expressions []string
	for _, row := range rows {
		expressions = append(expressions, row.code)
	}
	a := runAdapter(t, lookups(expressions...), func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/status/403" { // with Retry-After, it would tell of a quota
			w.WriteHeader(http.StatusForbidden)
			return
		}
		echo(w, r)
	})
	for n, row := range rows {
		_, err := a.Lookup(t.Context(), strconv.Itoa(n), nil)
		up, ok := errors.AsType[*registry.UpstreamError](err)
		if !ok || up.Status != row.status || fault.CauseOf(err) != row.cause || up.RetryAfter != row.pause || strings.Contains(err.Error(), "HTTP status") != row.isHTTP {
			t.Errorf("%s: %v, with the cause %q: %#v", row.code, err, fault.CauseOf(err), up)
		}
		if s := a.Status(); (s.State == registry.PluginOK) != (row.status != 0) {
			t.Errorf("%s: the plugin is %s", row.code, s.State)
		}
		if isBug := strings.Contains(row.code, "a bug"); ok && up.NameOnly != isBug {
			t.Errorf("%s: NameOnly is %t", row.code, up.NameOnly)
		}
	}
}

func TestAnAdapterListsAndPolls(t *testing.T) {
	a := runAdapter(t, `export const lookup = (name) => ({metadata: {name}});
export async function* list() { yield "a"; yield* new Set(["b"]) }
const polls = {
  undefined: {records: [{name: "a"}, {name: "b"}], cursor: 1, wait_ms: 0},
  1: {deleted: ["a"], changed: ["c"], cursor: "2", wait_ms: 0},
  2: {services: [], cursor: "3"},
};
export const poll = (cursor) => polls[cursor];`, echo)
	if names, err := a.List(t.Context()); err != nil || !slices.Equal(names, []string{"a", "b"}) {
		t.Errorf("the list is %v, %v", names, err)
	}
	var events []registry.Event
	err := a.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) { events = append(events, registry.Event{Kind: e.Kind, Name: e.Name}) })
	wantError(t, err, `poll returned {"services":[],"cursor":"…"}`)
	want := []registry.Event{
		{Kind: registry.EventUpsert, Name: "a"}, {Kind: registry.EventUpsert, Name: "b"}, {Kind: registry.EventSynced},
		{Kind: registry.EventDelete, Name: "a"}, {Kind: registry.EventUpsert, Name: "c"}, {Kind: registry.EventAlive},
	}
	if fmt.Sprint(events) != fmt.Sprint(want) {
		t.Errorf("the events are %v, want %v", events, want)
	}
}

func TestABadRecordCostsOnlyItself(t *testing.T) {
	a := runAdapter(t, `export const lookup = () => null, list = () => [null, 7, "x\ny", "a"];
const nameless = [null, 7, "text", [], {}, {name: null}, {name: ""}, {name: 7}, {name: "x\ny"}];
const unreadable = [{name: "bigint", ttl_ms: 1n}, {name: "large", document: "x".repeat(4 << 20)}];
export const poll = (cursor) => cursor ? nameless : {records: [...nameless, ...unreadable, {name: "a"}], cursor: 1, wait_ms: 0};`, echo)
	if names, err := a.List(t.Context()); err != nil || !slices.Equal(names, []string{"a"}) {
		t.Errorf("the list is %q, %v", names, err)
	}
	var events []registry.Event
	err := a.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) { events = append(events, registry.Event{Kind: e.Kind, Name: e.Name}) })
	wantError(t, err, "no record has a usable name")
	want := []registry.Event{
		{Kind: registry.EventUnreadable, Name: "bigint"}, {Kind: registry.EventUnreadable, Name: "large"},
		{Kind: registry.EventUpsert, Name: "a"}, {Kind: registry.EventSynced},
	}
	if n, _ := a.LeftOut(); n != 9 || !slices.Equal(events, want) {
		t.Errorf("%d are left out, and the events are %v, want %v", n, events, want)
	}
}

func TestAnAdapterSaysThatRemovalsAreDeliberate(t *testing.T) {
	for _, deliberate := range []bool{false, true} {
		a := runAdapter(t, fmt.Sprintf(`export const deliberate = %t, lookup = () => null, poll = () => [{name: "a"}];`, deliberate), echo)
		ctx, heard := context.WithCancel(t.Context())
		var first registry.Event
		err := a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
			if e.Name != "" {
				first = e
			}
			heard()
		})
		if heard(); first.Record == nil || first.Record.Deliberate != deliberate {
			t.Errorf("with deliberate = %t, the event is %+v: %v", deliberate, first, err)
		}
	}
}

func TestAnAdapterNeedsNoLimitsForTwentyMegabytes(t *testing.T) {
	testkit.Costly(t)
	const rows = 100_000
	a := runAdapter(t, `export const lookup = () => null;
export const poll = async () => Object.entries(Object.groupBy(await (await fetch(config.url)).json(), (row) => row.service))
  .map(([name, rows]) => ({name, instances: rows.map((row) => ({id: row.id, address: row.host, port: row.port}))}));`,
		func(w http.ResponseWriter, _ *http.Request) {
			for i := range rows {
				fmt.Fprintf(w, `%s{"id": "i%d", "service": "s%d", "host": "10.0.0.1", "port": 80, "labels": {"team": "shop"}, "note": "%0100d"}`, map[bool]string{true: "[", false: ","}[i == 0], i, i%1000, i)
			}
			fmt.Fprint(w, "]")
		})
	ctx, synced := context.WithCancel(t.Context())
	defer synced()
	instances := 0
	err := a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
		if e.Record != nil {
			instances += len(e.Record.Instances)
		} else {
			synced()
		}
	})
	if instances != rows {
		t.Errorf("the poll has %d instances, want %d: %v", instances, rows, err)
	}
}

func TestAnEndlessLookupEndsWithItsTime(t *testing.T) {
	a := runAdapter(t, lookups("{ for (;;) await 1 }", "{ for (;;); }", "new Promise((r) => setTimeout(r, 1e9))", "say(1)"), echo)
	for n := range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		_, err := a.Lookup(ctx, strconv.Itoa(n), nil)
		cancel()
		if e, ok := errors.AsType[*registry.UpstreamError](err); !ok || !e.Timeout {
			t.Errorf("lookup %d ends with %v, want a timeout", n, err)
		}
	}
	if _, err := a.Lookup(t.Context(), "3", nil); err != nil {
		t.Error(err)
	}
}

// The adapter in Rust is the built-in one for any JSON. A lookup includes its request on the loopback.
func BenchmarkAdapter(b *testing.B) {
	const code = `export async function lookup(name) {
  const items = await (await fetch(config.url + "/" + encodeURIComponent(name))).json();
  return {instances: items.map((item) => ({id: item.id, address: item.host, port: item.port, zone: item.zone}))};
}`
	for _, n := range []int{20, 1000} {
		items := make([]string, n)
		for i := range items {
			items[i] = fmt.Sprintf(`{"id": "i%d", "host": "10.0.%d.%d", "port": 8080, "zone": "z%d"}`, i, i/250, i%250, i%3)
		}
		body := "[" + strings.Join(items, ",") + "]"
		serve := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }
		for _, language := range []string{"js", "rust"} {
			b.Run(fmt.Sprintf("instances=%d/%s", n, language), func(b *testing.B) {
				plugin, config := write(b, "kind: adapter", code), map[string]any{}
				if language == "rust" {
					plugin = "builtin:json-over-http"
					config = map[string]any{"lookup": "{url}/{name}", "instances": "", "fields": map[string]any{"id": "/id", "address": "/host", "port": "/port", "zone": "/zone"}}
				}
				a := openAdapter(b, plugin, config, serve)
				for b.Loop() {
					if rec, err := a.Lookup(b.Context(), "web", nil); err != nil || len(rec.Instances) != n {
						b.Fatal(rec, err)
					}
				}
			})
		}
	}
}

package script_test

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/registry"
)

const web = `{"name": "web", "tags": ["x", "y"], "metadata": {"owner": "shop"}, "document": {"image": "docker.io/web"}, "instances": [
	{"id": "a", "address": "10.0.0.1", "port": 80, "tls": true, "health": "warning", "weight": 2.5, "zone": "z", "region": "r", "node": "n",
	 "version": "1.2.3", "registered": "2026-01-02T03:04:05Z", "tags": ["t", "ü"], "metadata": {"canary": "true", "__proto__": "p"}},
	{"id": "b", "address": "10.0.0.2"},
	{"id": "c", "address": "10.0.0.3", "weight": 3}]}`

func record(t testing.TB, text string) *registry.Record {
	t.Helper()
	rec, err := registry.ParseRecord([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	rec.Key.Registry = "r"
	rec.Seal(1)
	return rec
}

// large returns a service of which every tenth instance is a release candidate.
func large(t testing.TB, n int) *registry.Record {
	instances := make([]string, n)
	for i := range instances {
		instances[i] = fmt.Sprintf(`{"id": "i%05d", "address": "10.0.%d.%d", "port": 80, "zone": "z%d", "version": "1.%d.0%s", "tags": ["web"], "metadata": {"canary": "%t"}}`,
			i, i/250, i%250, i%3, i, map[bool]string{true: "-rc1"}[i%10 == 0], i%10 == 0)
	}
	return record(t, `{"name": "large", "instances": [`+strings.Join(instances, ",")+`]}`)
}

func startFilter(t testing.TB, manifest, code string, logger *slog.Logger) (*filter.Trial, error) {
	t.Helper()
	testkit.WithoutRace(t) // as for adapters
	m, err := modules.Load(write(t, "kind: filter, "+manifest, code), "", "")
	if err != nil {
		t.Fatal(err)
	}
	trial, err := filter.NewTrial(m, map[string]any{"share": 5}, false, logger)
	if err == nil {
		t.Cleanup(trial.Close)
	}
	return trial, err
}

func runFilter(t testing.TB, manifest, code string) *filter.Trial {
	t.Helper()
	trial, err := startFilter(t, manifest, code, discard)
	if err != nil {
		t.Fatal(err)
	}
	return trial
}

// evaluator returns a function that has a filter evaluate an expression as JSON.
func evaluator(t *testing.T, needs string, request filter.Case) func(expression string) string {
	trial := runFilter(t, "may: [deny], needs: {query: [e], "+needs+"}",
		"export const filter = (instances, request, service) => ({deny: 400, reason: JSON.stringify(eval(request.query.e))});")
	rec := record(t, web)
	return func(expression string) string {
		request.Params = map[string]string{"e": expression}
		out, err := trial.Call(rec, &request)
		if err != nil {
			return err.Error()
		}
		return out.Denied.Reason
	}
}

func TestAFilterGetsPlainObjects(t *testing.T) {
	evaluate := evaluator(t, "headers: [x-a, x-b], attrs: [client.zone, client.token], record: [tags, owner, none]",
		filter.Case{Headers: map[string]string{"x-a": "é"}, Zone: "z", Token: "shop"})
	for expression, want := range map[string]string{
		"instances[0]": `{"id":"a","address":"10.0.0.1","port":80,"tls":true,"health":"warning","weight":2.5,"zone":"z","region":"r","node":"n",` +
			`"version":"1.2.3","registered":1767323045000,"tags":["t","ü"],"metadata":{"__proto__":"p","canary":"true"}}`,
		"instances[1]": `{"id":"b","address":"10.0.0.2","port":0,"tls":false,"health":"unknown","weight":1,"zone":"","region":"","node":"",` +
			`"version":"","registered":0,"tags":[],"metadata":{}}`,
		"request.headers":                  `{"x-a":"é"}`,
		`request.headers["x-b"] ?? "none"`: `"none"`,
		"[request.zone, request.token]":    `["z","shop"]`,
		"service":                          `{"name":"web","tags":["x","y"],"owner":"shop"}`,
		"(function f(n) { return n && f(n - 1) + 1 })(900)": "900",
		"config":                                     `{"share":5}`,
		"[typeof fetch, typeof edgecacheHost]":       `["undefined","undefined"]`,
		`request.headers["x-c"]`:                     "needs: {headers: [x-c]} in the script's manifest expected",
		`request.headers["X-A"]`:                     "x-a expected",
		`request.headers.get("x-a")`:                 "a plain object",
		`instances[1].protocol !== "grpc"`:           "instance.protocol is not passed to filters",
		"instances[1].priority":                      "instance.priority is not passed",
		"instances[1].url":                           "instance.url is not passed",
		"instances[1].endpoints":                     "instance.endpoints is not passed",
		"request.query.v":                            "needs: {query: [v]}",
		"request.ip":                                 "needs: {attrs: [client.ip]}",
		"service.kind":                               "needs: {record: [kind]}",
		"instances[0].port = 1":                      "read-only",
		"instances[0].seen = true":                   "not extensible",
		`instances[1].metadata.canary = "true"`:      "not extensible",
		`instances[0].tags.push("x")`:                "TypeError",
		"crypto.randomUUID() == crypto.randomUUID()": "false",
	} {
		if got := evaluate(expression); !strings.Contains(got, want) {
			t.Errorf("%s is %s, want %s", expression, got, want)
		}
	}
}

// The values are those of Node.js 20.
func TestScriptsHavePartsOfTheWebsPlatform(t *testing.T) {
	evaluate := evaluator(t, "", filter.Case{})
	for expression, want := range map[string]string{
		`new URL("../c?x=1#f", "HTTP://u:p@Host:80/a/b/?q")`:                                 `"http://u:p@host/a/c?x=1#f"`,
		`["", "?n", "//o/p", "/", "g/./h/..", "é x"].map(r => new URL(r, "http://h/a/b?q"))`: `["http://h/a/b?q","http://h/a/b?n","http://o/p","http://h/","http://h/a/g/","http://h/a/%C3%A9%20x"]`,
		`(u => [u.hostname, u.port, u.origin, u.pathname])(new URL("https://[::1]:8443"))`:   `["[::1]","8443","https://[::1]:8443","/"]`,
		`(u => (u.searchParams.set("a", "ü &"), u))(new URL("http://h/?a=1&b=%zz&a=2"))`:     `"http://h/?a=%C3%BC+%26&b=%25zz"`,
		`[...new URLSearchParams("?a=b=c&d&e=%C3%BC+")]`:                                     `[["a","b=c"],["d",""],["e","ü "]]`,
		`[URL.canParse("/a"), URL.canParse("http://a b/"), URL.canParse("/a", "http://h")]`:  `[false,false,true]`,
		`[...new TextEncoder().encode("ü\ud800")]`:                                           `[195,188,239,191,189]`,
		`new TextDecoder().decode(new Uint8Array([1, 239, 187, 191, 195, 188]).subarray(1))`: `"ü"`,
		`[btoa("a"), atob("YQ"), String(2n ** 70n % 1000n)]`:                                 `["YQ==","a","424"]`,
	} {
		if got := evaluate(expression); got != want {
			t.Errorf("%s is %s, want %s", expression, got, want)
		}
	}
}

func TestWhatAFilterReturnsIsTheAnswer(t *testing.T) {
	trial, rec := runFilter(t, "needs: {query: [e]}", "export const filter = (all, request) => eval(request.query.e);"), record(t, web)
	for _, c := range [][2]string{ // in this order, for no call may change what the next one gets
		{"all.reverse()", "[2 1 0]"},
		{"all.splice(1)", "[1 2]"},
		{"all", "[0 1 2]"},
		{"[]", "[]"},
		{"Promise.resolve().then(() => [all[1]])", "[1]"},
		{"all.map((one) => ({...one, score: -one.weight})).sort((a, b) => a.score - b.score)", "[2 0 1]"},
		{"JSON.parse(JSON.stringify(all)).slice(0, 2)", "[0 1]"},
		{"Object.freeze([all[2], all[0]])", "[2 0]"},
		{"new Proxy([all[0], all[2]], {})", "[0 2]"},
		{"Object.assign([all[0]], {length: 2})", "filter returned undefined at index 1"},
		{"[all[1], {}]", "filter returned {} at index 1"},
		{"undefined", "filter returned undefined; the instances to keep"},
		{"all[0]", `filter returned {"id":"a"`},
		{"[all[0], all[0]]", "at index 1; each of the given instances is expected at most once"},
		{"[all[7]]", "filter returned undefined at index 0"},
		{"[{...all[0], port: 81}]", "filter changed the port of the instance a"},
		{"({deny: 200})", "a status from 400 to 599 expected"},
		{"({deny: 403})", "it would deny, and may not"},
	} {
		out, err := trial.Call(rec, &filter.Case{Params: map[string]string{"e": c[0]}})
		got := fmt.Sprint(out.Kept)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c[1]) || out.Cacheable {
			t.Errorf("%s gives %s, cacheable: %t; want %s, not cacheable", c[0], got, out.Cacheable, c[1])
		}
	}
}

func TestACopyOfAnInstanceHasItsWeightAndPriority(t *testing.T) {
	const code = "export const filter = (all, request) => eval(request.query.e);"
	var logged bytes.Buffer
	former, err := startFilter(t, "needs: {query: [e]}", code, slog.New(slog.NewTextHandler(&logged, nil)))
	if err != nil {
		t.Fatal(err)
	}
	present, rec := runFilter(t, `abi: "1.7", needs: {query: [e]}`, code), record(t, strings.Replace(web, `"weight": 3`, `"weight": 3, "priority": 7`, 1))
	for _, c := range []struct {
		trial            *filter.Trial
		expression, want string
	}{
		{present, "all.map((one) => ({...one, weight: one.weight / 10, priority: one.priority + 1})).reverse()", "c 30/8, b 10/1, a 25/1"},
		{present, "[{id: 'c', weight: 0.001}, {...all[0], weight: 0}, {...all[1], weight: 42949672}]", "c 1/7, a 0/0, b 4294967200/0"},
		{present, "all.map((one) => ({...one}))", "a 250/0, b 100/0, c 300/7"},
		{present, "[{...all[0], weight: -1}]", "the instance a the weight -1; a number from 0 to 42949672 expected"},
		{present, "[{...all[0], weight: NaN}]", "the weight NaN"},
		{present, "[{...all[0], weight: '2'}]", `the weight "2"`},
		{present, "[{...all[0], weight: undefined}]", "the weight undefined"},
		{present, "[{...all[0], priority: 0.5}]", "the priority 0.5; a whole number from 0 to 65535 expected"},
		{present, "[{...all[0], priority: 65536}]", "the priority 65536"},
		{present, "all[0].weight = 2", "return a copy of the instance"},
		{former, "[{...all[2], weight: 2}]", "c 200/7"},
		{former, "[{...all[2], priority: -0.5}]", "c 300/7"},
		{former, "all[0].priority = 2", `abi: "1.7" in the script's manifest expected`},
	} {
		out, err := c.trial.Call(rec, &filter.Case{Params: map[string]string{"e": c.expression}})
		var kept []string
		for _, at := range out.Kept {
			in := cmp.Or(out.Reweighted, rec).Instances[at]
			kept = append(kept, fmt.Sprintf("%s %d/%d", in.ID, in.Weight, in.Priority))
		}
		if got := strings.Join(kept, ", "); got != c.want && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s gives %s and %v, want %s", c.expression, got, err, c.want)
		}
	}
	if !strings.Contains(logged.String(), "a priority, which clients do not get") {
		t.Errorf("the log has no warning: %s", &logged)
	}
}

const releases = `export const cacheable = true;
export const filter = (all) => all.filter((one) => /^v?\d+\.\d+\.\d+$/.test(one.version));`

func TestAFilterNeedsNoLimitsForTheLargestService(t *testing.T) {
	out, err := runFilter(t, "", releases).Call(large(t, registry.MaxInstances), &filter.Case{})
	if err != nil {
		t.Fatal(err)
	}
	if len(out.Kept) != 9000 || slices.ContainsFunc(out.Kept, func(i int) bool { return i%10 == 0 }) || !out.Cacheable {
		t.Errorf("it keeps %d instances, cacheable: %t; want the 9000 releases", len(out.Kept), out.Cacheable)
	}
}

func TestAFilterReordersTheLargestService(t *testing.T) {
	out, err := runFilter(t, "", "export const filter = (all) => all.reverse();").Call(large(t, registry.MaxInstances), &filter.Case{})
	if slices.Reverse(out.Kept); err != nil || len(out.Kept) != registry.MaxInstances || !slices.IsSorted(out.Kept) {
		t.Errorf("it keeps %d instances, reversed: %t; %v", len(out.Kept), slices.IsSorted(out.Kept), err)
	}
}

func TestAFilterGetsALongHeaderOrFails(t *testing.T) {
	trial := runFilter(t, "may: [deny], needs: {headers: [cookie]}", "export const filter = (_, {headers}) => ({deny: 400, reason: headers.cookie.length});")
	with := func(size int) *filter.Case {
		return &filter.Case{Headers: map[string]string{"cookie": strings.Repeat("x", size)}}
	}
	for _, instances := range []int{3, 400} { // the second nearly fills the arena
		if out, err := trial.Call(large(t, instances), with(16<<10)); err != nil || out.Denied.Reason != "16384" {
			t.Errorf("beside %d instances, it gets %+v bytes: %v", instances, out.Denied, err)
		}
	}
	_, err := trial.Call(record(t, web), with(16<<10+1))
	wantError(t, err, "too long")
}

func TestAClientThatLeavesOutAHeaderTurnsNoScriptOff(t *testing.T) {
	testkit.WithoutRace(t)
	o := filter.Defaults()
	o.Name = "tenant"
	o.Plugin = write(t, "kind: filter, needs: {headers: [x-id]}", `export const filter = (all, {headers}) => all.filter((one) => one.id === headers["x-id"].trim());`)
	for onFailure, closed := range map[string]bool{"": true, "open": false} {
		o.OnFailure = onFailure
		chain := filter.NewChain(modules, discard)
		defer chain.Close()
		must(chain.Prepare([]filter.Options{o})).Commit()
		f, rec := chain.Running()[0], record(t, web)
		for range 10 {
			wantError(t, f.Filter.Filter(&filter.Case{}, rec, &registry.Selection{All: true}), "")
		}
		sel := registry.Selection{All: true}
		err := f.Filter.Filter(&filter.Case{Headers: map[string]string{"x-id": "b"}}, rec, &sel)
		if err != nil || !slices.Equal(sel.Picks, []int32{1}) || f.FailClosed != closed {
			t.Errorf("on_failure %q: another client gets %v, %v; it fails closed: %t", onFailure, sel.Picks, err, f.FailClosed)
		}
	}
}

func TestAFilterRewritesADocument(t *testing.T) {
	trial := runFilter(t, "may: [rewrite]", `export const rewrite = (text, _, service) => text.replace("docker.io", "ü." + service.name);`)
	got, err := trial.Rewrite(record(t, web), &filter.Case{})
	if err != nil || !strings.Contains(string(got), `"ü.web/web"`) {
		t.Errorf("the document is %s, %v", got, err)
	}
}

func TestAScriptThatCannotStartSaysWhere(t *testing.T) {
	for code, want := range map[string]string{
		"\nexport function filter(all) { return all. }":       "mine.js:3:43: SyntaxError",
		"\n\nconst pattern = config.none.pattern;":            "mine.js:4:",
		"export default (all) => all;":                        "export function filter(instances, request, service) expected",
		"module.exports = {};":                                "mine.js:2:1: ReferenceError: module is not defined; a script is an ES module",
		"import _ from 'lodash';":                             "cannot import 'lodash': a script is one file",
		"import {host} from 'kit/host.js';":                   "cannot import 'kit/host.js'",
		"await new Promise(() => {});":                        "a promise never settles",
		"export const filter = (a) => a, rewrite = (d) => d;": "may: [rewrite] is expected",
	} {
		_, err := startFilter(t, "", code, discard)
		wantError(t, err, want)
	}
}

func TestAFailingScriptSaysWhereAndHarmsNoLaterCall(t *testing.T) {
	testkit.Costly(t)
	failures := [][]string{
		{"return all[9].id", "mine.js:3:", "TypeError"},
		{`throw "no"`, `mine.js: it has thrown "no"`},
		{`return (async () => { await 1; throw new RangeError("late") })()`, "mine.js:5:", "RangeError: late"},
		{"return (function deeper() { return deeper() + 1 })()", "mine.js:6:", "Maximum call stack size exceeded"},
		{`return JSON.parse("[".repeat(1e6))`, "mine.js:7:"},
		{"return new Promise(() => {})", "a promise never settles"},
		{"for (const all = [];;) try { all.push(new Uint8Array(1 << 22)) } catch {}", "out of memory", "mine.js:9:"},
		{"for (;;) try { Math.abs(1) } catch {}", "last seen at filter (mine.js:10:", "has not ended"},
		{`return /^(a+)+$/.test("a".repeat(60) + "!")`, "last seen at filter (mine.js:11:", "has not ended"},
		{`(async () => { throw new Error("bad token") })(); return all`, "mine.js:12:", "nothing awaits it: bad token"},
		{`return all.sort((a, b) => a.id.localeCompare(b.id, "en", {numeric: true}))`, "mine.js:13:", "no Intl"},
	}
	code := "export function filter(all, request) { switch (request.query.n) {\n"
	for n, f := range failures {
		code += fmt.Sprintf("case '%d': %s\n", n, f[0])
	}
	trial, rec := runFilter(t, "needs: {query: [n]}", code+"} return all.slice(1) }"), record(t, web)
	for n, f := range failures {
		_, err := trial.Call(rec, &filter.Case{Params: map[string]string{"n": strconv.Itoa(n)}})
		wantError(t, err, f[1:]...)
		if out, err := trial.Call(rec, &filter.Case{}); err != nil || len(out.Kept) != 2 {
			t.Errorf("after %s, a call keeps %v: %v", f[0], out.Kept, err)
		}
	}
}

func TestConsoleWritesToTheLog(t *testing.T) {
	var log bytes.Buffer
	_, err := startFilter(t, "", `console.warn("%d of %s:", 1, "two", {a: new Set([1n])}, undefined); export const filter = (all) => all;`, slog.New(slog.NewJSONHandler(&log, nil)))
	if want := `"level":"WARN","msg":"plugin: 1 of two: {\"a\":[\"1\"]} undefined"`; err != nil || !strings.Contains(log.String(), want) {
		t.Errorf("the log has %s (%v), want %s", &log, err, want)
	}
}

// One service, or so many in turn that the engine keeps the objects of only about a tenth.
func BenchmarkFilter(b *testing.B) {
	const canary = `export const filter = (all, request) => all.filter((one) => (one.metadata.canary === "true") === (request.headers["x-canary"] === "yes"));`
	for _, n := range []int{20, 5000} {
		for _, services := range []int{1, 150_000 / n} {
			b.Run(fmt.Sprintf("instances=%d/services=%d", n, services), func(b *testing.B) {
				trial, records := runFilter(b, "needs: {headers: [x-canary]}", canary), []*registry.Record{large(b, n)}
				ask := func(i int) {
					if _, err := trial.Call(records[i%services], &filter.Case{}); err != nil {
						b.Fatal(err)
					}
				}
				for i := 1; i < services; i++ {
					records = append(records, records[0].WithIndex(1))
					ask(i)
				}
				for i := 0; b.Loop(); i++ {
					ask(i)
				}
			})
		}
	}
}

func TestWhatAFailedCallHasBegunDoesNotFailTheNext(t *testing.T) {
	o := filter.Defaults()
	testkit.WithoutRace(t)
	o.Name, o.Pool, o.OnFailure = "f", 1, "open"
	o.Plugin = write(t, "kind: filter, may: [drop], needs: {headers: [x-t]}", `export function filter(instances, request) {
		if (!request.headers["x-t"]) return instances;
		Promise.resolve().then(() => JSON.parse("{"));
		throw new Error("malformed");
	}`)
	f, err := filter.New(o, discard)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	malformed := &filter.Case{Headers: map[string]string{"x-t": "{"}}
	if err := f.Filter(malformed, record(t, web), &registry.Selection{All: true}); err != nil {
		t.Errorf("%v, want the verdict of the plain request, which is the next call", err)
	}
}

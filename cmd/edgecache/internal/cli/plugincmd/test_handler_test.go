package plugincmd

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestANewHandlerPassesItsFixtureAndShowsAChangedAnswer(t *testing.T) {
	testkit.WithoutRace(t) // one goroutine compiles the engine, ten times as slowly
	t.Chdir(t.TempDir())
	t.Setenv("EDGECACHE_PLUGIN_CACHE", t.TempDir())
	for _, step := range [][2]string{{"new join --kind handler --lang js", "a handler in JavaScript"}, {"test join", "1 fixture, 5 cases"},
		{"bench join --time 1ms", "a redirect"}, {"inspect join", "registries: [MIRROR]"}} {
		if code, out, errs := plugin(t, strings.Fields(step[0])...); code != 0 || !strings.Contains(out, step[1]) {
			t.Fatalf("%s: %d %s%s", step[0], code, out, errs)
		}
	}
	script, err := os.ReadFile("join/join.js")
	if err != nil {
		t.Fatal(err)
	}
	var shown strings.Builder
	known := answers{}
	for _, text := range []string{string(script), strings.Replace(string(script), "stock:", "left:", 1)} {
		testkit.WriteFile(t, "join/join.js", text)
		run, _ := newPluginTest(streams{io.Discard, io.Discard}).run(io.Discard, "join")
		known.compare(&shown, run.fixtures)
	}
	if want := "changed join/tests/first.yaml  a join\n        + answer.left.count: 3\n        - answer.stock.count: 3\n"; shown.String() != want {
		t.Errorf("got\n%swant\n%s", &shown, want)
	}
}

func TestAHandlersFixtureSaysWhatIsWrong(t *testing.T) {
	testkit.WithoutRace(t)
	t.Chdir(t.TempDir())
	testkit.WriteFile(t, "h.js", `/* edgecache
name: h
kind: handler
*/
export const cacheable = true;
export default { async fetch(request) {
  const url = new URL(request.url);
  if (url.pathname === "/time") return new Response(new Date().toISOString());
  if (url.pathname === "/who") return new Response(request.headers.get("edgecache-client") + request.headers.get("edgecache-token"));
  if (url.pathname === "/other") return fetch("http://other/x");
  if (url.pathname === "/retry") await fetch("/retry");
  return fetch(request);
} };`)
	m, err := guest.Load("h.js", "", "")
	if err != nil {
		t.Fatal(err)
	}
	defer m.Keep()()
	const exchanges = `exchanges: [{request: GET /a, answer: A}, {request: POST /a, headers: {x-a: b}, body: sent}, {request: "GET http://other/x"},
  {request: GET /retry, status: 502}, {request: GET /retry}]
`
	for text, want := range map[string]string{
		`cases: [{request: GET /time, now: "2026-01-31T12:00:30Z", contains: "T12:00:30", cacheable: false}]`: "",
		`cases: [{request: GET /who, ip: 10.0.0.1, token: jo, answer: 10.0.0.1jo}]`:                           "",
		`cases: [{request: POST /a, headers: {x-a: b}, body: sent, cacheable: false}]`:                        "",
		`cases: [{request: GET /retry}, {request: GET /other, error: allow}]`:                                 "",
		"allow: [other]\ncases: [{request: GET /other}]":                                                      "",

		`cases: [{request: GET /a, status: 404}]`:                 "its status is 200, want 404",
		`cases: [{request: GET /a, answer: B}]`:                   `its body is "A", want "B"`,
		`cases: [{request: GET /a, contains: B}]`:                 `want one that contains "B"`,
		`cases: [{request: GET /a, answer_headers: {x-a: b}}]`:    `its header x-a is "", want "b"`,
		`cases: [{request: GET /a, fetches: []}]`:                 `it fetches ["GET /a"], want []`,
		`cases: [{request: GET /time, cacheable: true}]`:          "cacheable is false",
		`cases: [{request: GET /b, error: exchanges}]`:            "it fetches GET /b, which exchanges does not have",
		`cases: [{request: POST /a, body: sent}]`:                 "POST /a: its header x-a",
		`cases: [{request: POST /a, headers: {x-a: b}, body: x}]`: `POST /a: its body is "x"`,
		`cases: [{request: /a}]`:                                  "a method, and a path or a URL expected",
	} {
		testkit.WriteFile(t, "case.yaml", exchanges+text)
		f, err := plugins.ReadTest(m, "case.yaml")
		if err == nil {
			err = errors.Join(f.Run(m, slog.New(slog.DiscardHandler))...)
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

package adapter_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
)

const wiredWants = "name: echo\nkind: adapter\nabi: \"1.3\"\nsockets: [tcp, tls]\ndns: true\nhttp: [\"*\"]\n"

func wiredModule(t *testing.T) *guest.Module {
	t.Helper()
	m, err := guest.Load("../testdata/adapter/wired.wasm", writing(t, "m.yaml", wiredWants), "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Keep())
	return m
}

// verdict runs the text of a fixture, and returns what is wrong.
func verdict(t *testing.T, m *guest.Module, text string) error {
	t.Helper()
	f, err := adapter.ReadFixture(writing(t, "f.yaml", text))
	if err != nil {
		return err
	}
	return errors.Join(f.Run(m, slog.New(slog.DiscardHandler))...)
}

// The fixtures take hours on their own clock, so one that really waited would time out.
func TestFixturesPlaySocketsStreamsAndTheDNS(t *testing.T) {
	m := wiredModule(t)
	socket := func(steps string) string { return "sockets: [{open: 'tcp://db:1', dialogue: [" + steps + "]}]\n" }
	obeys := func(commands, result string) string {
		return `{lookup: web, have: "` + strings.ReplaceAll(commands, ";", `\n`) + `\n", ` + result + "}"
	}
	reading := func(commands, version string) string {
		return obeys(commands, `record: {name: web}, version: "`+version+`"`)
	}
	cases := func(list ...string) string { return "cases: [" + strings.Join(list, ", ") + "]\n" }
	watch := func(steps, result string) string {
		return "config: {url: 'tcp://db:1'}\n" + socket(steps) + cases("{"+result+"}")
	}
	const (
		changes = `{answer: "U a\nC 0\n"}, {after: 1s, answer: "U b\nC 1\n"}, {after: 80s, answer: "C 0\n"}, {after: 80s, answer: "D a\nC 0\n"}`
		whole   = "{complete: true, by: 1s, emits: [{upsert: {name: a}}, {upsert: {name: b}}]}"
		names   = "dns: [{query: SRV _a.X, records: ['_a.x 30 SRV 1 2 80 b.x', 'b.x 5 A 10.0.0.1']}, {query: A c.x, not_found: true}, {query: A c.x, error: timeout}]\n"
	)
	for name, row := range map[string]struct{ fixture, want string }{
		"a dialogue over two calls": {socket(`{request: ab, answer: one}, {request_hex: "63 ??", after: 9s, answer_hex: 74776f}`) +
			cases(reading("k tcp://db:1;w a;w b;r", "one"), reading("k tcp://db:1;t;x cz", "two")), ""},
		"requests ahead of answers":      {socket(`{request: a, answer: x}, {request: b, answer: y, repeat: true}`) + cases(reading("o tcp://db:1;w abb;r;r;r", "y")), ""},
		"no answer before its request":   {socket(`{request: ab, answer: x}`) + cases(obeys("o tcp://db:1;w a;r", "error: TIMEOUT")), ""},
		"a late answer":                  {socket(`{after: 2s, answer: x}`) + cases(obeys("o tcp://db:1;r 1999", "error: TIMEOUT"), reading("o tcp://db:1;r 2000", "x")), ""},
		"a new connection, as in a node": {socket(`{request: a, answer: x, close: true}`) + cases(reading("k tcp://db:1;x a", "x"), reading("k tcp://db:1;x a", "x")), ""},
		"a broken connection":            {socket(`{cut: true}`) + cases(obeys("o tcp://db:1;r", "error: UNAVAILABLE")), ""},
		"a refused connection":           {"sockets: [{open: 'tls://db:1', error: denied}]\n" + cases(obeys("o tls://db:1", "error: DENIED")), ""},
		"another request":                {socket(`{request: abc}`) + cases(obeys("o tcp://db:1;w aXc", "error: ' '")), `dialogue[0]: from byte 1 on it writes "Xc", want "bc"; in hex 5863, want 6263`},
		"half a request":                 {socket(`{request: a, answer: x}, {request: bcd, answer: y}`) + cases(reading("o tcp://db:1;x a;x b", "y")), `dialogue[1] still waits for its request from byte 1 on: "cd"`},
		"a further request":              {socket(``) + cases(obeys("o tcp://db:1;w a", "error: ' '")), `after the last step it writes "a"`},
		"another socket":                 {socket(``) + cases(obeys("o tcp://db:2", "error: ' '")), "tcp://db:2 has no entry in sockets"},

		"the DNS":       {names + cases(reading("q 33 _a.x", `_a.x. 30 SRV 1 2 80 b.x.\nb.x. 5 A 10.0.0.1\n`), obeys("q 01 c.x", "not_found: true"), obeys("q 01 c.x", "error: TIMEOUT")), ""},
		"another query": {names + cases(obeys("q 16 c.x", "error: ' '")), "query TXT c.x. has no entry in dns"},

		"a watch":             {watch(changes, "watch: 4m, heartbeats: 1, commits: ["+whole+", {emits: [{delete: a}]}]"), ""},
		"a shorter watch":     {watch(changes, "watch: 2m, commits: ["+whole+"]"), ""},
		"a further commit":    {watch(changes, "watch: 4m, commits: ["+whole+"]"), "{at 2m41s, complete: false, emits 1: delete a}], want 1"},
		"a late commit":       {watch(changes, "watch: 4m, commits: ["+whole+", {by: 2m, emits: [{delete: a}]}]"), "want it by 2m0s"},
		"another commit":      {watch(changes, "watch: 4m, commits: ["+whole+", {emits: [{delete: b}]}]"), "commit 1: emit 0 is delete a"},
		"too few heartbeats":  {watch(changes, "watch: 2m, heartbeats: 2, commits: ["+whole+"]"), "made 1 empty commits"},
		"a silent registry":   {watch(changes, "watch: 1h, succeeds: true"), "for 1m30s it has made no commit"},
		"hours of heartbeats": {watch(`{answer: "C 1\n"}, {after: 1m, answer: "C 0\n", repeat: true}`, "watch: 5h, heartbeats: 300, commits: [{complete: true}]"), ""},
		"a loop of commits":   {watch(`{answer: "C 1\nL a\n"}`, "watch: 1h, succeeds: true"), "a watch must wait for its registry"},
		"the end of a watch":  {watch(`{answer: "C 1\n", close: true}`, "watch: 1m, error: UNAVAILABLE, commits: []"), "want 0"},
		"chunks of a body": {"config: {url: 'GET http://h/'}\nexchanges: [{request: 'GET http://h/', answer: \"U a\\nC 0\\n\", stays_open: true, chunks: [{after: 1s, answer: \"U b\\nC 1\\n\"}]}]\n" +
			cases("{watch: 1m, commits: ["+whole+"]}"), ""},

		"odd digits":     {socket(`{answer_hex: abc}`), `sockets[0]: dialogue[0]: answer_hex: "c": pairs`},
		"an early close": {socket(`{close: true}, {answer: a}`), "only for the last step"},
		"no end":         {socket(`{answer: a, repeat: true}`), "repeat: a request expected"},
		"a bad record":   {"dns: [{query: A x, records: ['$INCLUDE f.yaml']}]", "dns[0]: records[0]"},
	} {
		if err := verdict(t, m, row.fixture); (err == nil) != (row.want == "") || err != nil && !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: %v\nwant %q of\n%s", name, err, row.want, row.fixture)
		}
	}
}

func TestABodyInChunksIsReadWithoutADescriptor(t *testing.T) {
	m, err := guest.Load("../testdata/adapter/echo.wasm", "", "")
	if err != nil {
		t.Fatal(err)
	}
	if err := verdict(t, m, `
config: {url: "http://h"}
exchanges:
  - {request: "GET http://h/s/web", answer: "{", chunks: [{after: 9s, answer: "}"}]}
  - {request: "GET http://h/s/web", answer: "{", chunks: [{after: 11s, answer: "}"}]}
cases: [{lookup: web, record: {name: web}}, {lookup: web, error: TIMEOUT}]`); err != nil {
		t.Error(err)
	}
}

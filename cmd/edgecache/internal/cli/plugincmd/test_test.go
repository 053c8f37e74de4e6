package plugincmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAFailureForALargeServiceIsAWarningUnlessTheSizeIsGiven(t *testing.T) {
	const lookup = "config: {url: \"http://r\", lookup: \"{url}/{name}\"}\nexchanges: [{request: GET http://r/web, answer: '[{\"id\": \"a\", \"address\": \"10.0.0.1\", \"port\": 80}]'}]\ncases: [{name: any, lookup: web, succeeds: true}]\n"
	for _, c := range []struct{ module, manifest, fixture, size string }{
		{zoneModule, "kind: filter\nneeds: {attrs: [client.zone]}\nmay: [drop, reorder]\nlimits: {fuel: 5000, fuel_per_instance: 1}\n", laxFixture, "5000 instances"},
		{"../../../../../wasm-examples/json-over-http/rust/json-over-http.wasm", "kind: adapter\nhttp: [\"*\"]\nlimits: {fuel: 500000}\n", lookup, "lists of 5000 objects"},
	} {
		args := []string{"test", c.module, "--manifest", testkit.Files(t, "m.yaml", "name: m\nabi: \"1.3\"\n"+c.manifest), "--fixtures", testkit.Files(t, "f.yaml", c.fixture)}
		if code, out, errs := plugin(t, args...); code != 0 || !strings.HasPrefix(out, "warning ") || strings.Contains(out, "also with") {
			t.Errorf("%d %s%s\nwant only a warning", code, out, errs)
		}
		if code, out, errs := plugin(t, append(args, "--large", "5000")...); code == 0 || !strings.Contains(out, "f.yaml  with "+c.size+"\n        any: ") || !strings.Contains(out, "out of fuel") {
			t.Errorf("%d %s%s\nwant a failure with %s", code, out, errs, c.size)
		}
		if code, out, errs := plugin(t, append(args, "--large", "5")...); code != 0 || !strings.Contains(out, "1 case, also with "+strings.Replace(c.size, "5000", "5", 1)) {
			t.Errorf("--large 5: %d %s%s", code, out, errs)
		}
	}
}

func TestATestPrintsTheNoticesOfItsPlugin(t *testing.T) {
	const portless = "config: {url: \"http://r\", lookup: \"{url}/{name}\"}\nexchanges: [{request: GET http://r/web, answer: '[{\"id\": \"a\", \"address\": \"10.0.0.1\"}]'}]\ncases: [{lookup: web, succeeds: true}]\n"
	code, out, errs := plugin(t, "test", "builtin:json-over-http", "--large", "0", "--fixtures", testkit.Files(t, "f.yaml", portless))
	if code != 0 || !strings.Contains(out, `note    instance "a": port is missing`) {
		t.Errorf("%d %s%s", code, out, errs)
	}
}

func TestAFailureIsPrintedOnceWithItsCases(t *testing.T) {
	const (
		service = "service: {name: web, instances: [{id: a, address: 10.0.0.1, port: 80}]}\n"
		config  = "config: {url: \"http://r\", lookup: \"{url}/{name}\"}\n"
	)
	for _, c := range []struct {
		module, fixture string
		want            []string // how the lines begin
	}{
		{"builtin:zone-affinity", service + "cases: [{keep: [b]}, {keep: [a]}, {name: mine, keep: [b]}, {keep: [c]}]",
			[]string{`#1, mine: it keeps ["a"], want ["b"]`, `#4: it keeps ["a"], want ["c"]`}},
		{"builtin:zone-affinity", service + "cases: [{name: twin, keep: [a]}, {name: twin, keep: [b]}]", []string{"twin (#2): it keeps"}},
		{"builtin:json-over-http", config + "cases: [{lookup: web, succeeds: true}, {lookup: db, succeeds: true}, {lookup: web, not_found: true}]",
			[]string{"#1, #3: UNAVAILABLE: GET http://r/web", "#2: UNAVAILABLE: GET http://r/db"}},
	} {
		code, out, errs := plugin(t, "test", c.module, "--fixtures", testkit.Files(t, "f.yaml", c.fixture))
		if lines := strings.Split(out, "\n        ")[1:]; code == 0 || !slices.EqualFunc(lines, c.want, strings.HasPrefix) {
			t.Errorf("%d %s%s\nwant %q", code, out, errs, c.want)
		}
	}
}

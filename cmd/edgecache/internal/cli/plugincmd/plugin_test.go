package plugincmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAPluginIsInspectedTestedAndMeasured(t *testing.T) {
	code, out, errs := plugin(t, "inspect", zoneModule)
	for _, want := range []string{"zone 1.0.0", "filter, ABI 1.0", "drop, reorder", "needs    client.zone\n", "edgecache_v1.config_get", "limits   64MiB of memory, 1s of work for a call\n", "filters:\n  - {name: zone, plugin: /"} {
		if code != 0 || !strings.Contains(out, want) {
			t.Errorf("inspect: %d %s\n%s\nwant %s", code, errs, out, want)
		}
	}
	manifest := testkit.Files(t, "zone.yaml", "name: zone\nkind: filter\nabi: \"1.1\"\nneeds: {meta: [tier], instance: [registered, tags]}\nmay: [drop]\n")
	if code, out, errs = plugin(t, "inspect", "--manifest", manifest, zoneModule); code != 0 || !strings.Contains(out, "needs    metadata tier, instance registered, instance tags\n") {
		t.Errorf("inspect: %d %s\n%s\nwant the fields of instances that it needs", code, errs, out)
	}
	code, out, errs = plugin(t, "test", zoneModule)
	if code != 0 || !strings.Contains(out, " cases; next: edgecache plugin bench "+zoneModule) || strings.Contains(out, "FAILED") {
		t.Errorf("test: %d %s\n%s", code, errs, out)
	}
	code, out, errs = plugin(t, "bench", "--time", "1ms", zoneModule)
	if code != 0 || !strings.Contains(out, "NS/CALL") || !strings.Contains(out, "next: edgecache plugin inspect "+zoneModule) {
		t.Errorf("bench: %d %s\n%s", code, errs, out)
	}
}

func TestCommandsTakeABuiltInPlugin(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("tests", 0o755); err != nil { // not the plugin's
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"  - {name: tenant, plugin: builtin:tenant, may: [drop, deny]}\n":  {"inspect", "builtin:tenant"},
		"  - {name: zone, plugin: builtin:zone-affinity}\n":                {"inspect", "builtin:zone-affinity"},
		"type: wasm, plugin: builtin:npm, ":                                {"inspect", "builtin:npm"},
		"its settings: edgecache plugin inspect --readme builtin:canary\n": {"inspect", "builtin:canary"},
		"health_values":                                   {"inspect", "--readme", "builtin:json-over-http"},
		"ok      tests/deny.yaml ":                        {"test", "builtin:tenant"},
		"ok      tests/lookup.yaml ":                      {"test", "builtin:npm"},
		"next: edgecache plugin inspect builtin:tenant\n": {"bench", "--time", "1ms", "builtin:tenant"},
	} {
		if code, out, errs := plugin(t, args...); code != 0 || !strings.Contains(out, want) {
			t.Errorf("%q: %d %s\n%s\nwant %s", args, code, errs, out, want)
		}
	}
}

func TestAGoPackageIsNamedAfterItsManifest(t *testing.T) {
	b := pluginBuild{dir: t.TempDir()}
	for _, name := range []string{"api.go", "shop.go", "shop.yaml"} {
		if err := os.WriteFile(filepath.Join(b.dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := b.find(); err != nil || filepath.Base(b.source) != "shop.go" {
		t.Errorf("%s, %v, want shop.go", b.source, err)
	}
}

func TestAPluginIsThatOfTheDirectoryItIsAskedIn(t *testing.T) {
	above := t.TempDir()
	dir := filepath.Join(above, "c")
	if err := errors.Join(os.CopyFS(filepath.Join(above, "tests"), os.DirFS("../../../../../wasm-examples/zone-affinity/tests")), os.Mkdir(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	testkit.CopyFile(t, zoneModule, filepath.Join(dir, "zone.wasm"))
	testkit.CopyFile(t, "../../../../../wasm-examples/zone-affinity/zone.yaml", filepath.Join(above, "zone.yaml"))
	t.Chdir(dir)
	for _, args := range [][]string{{"test"}, {"test", "zone.wasm"}, {"test", "."}, {"bench", "--time", "1ms"}, {"inspect"}, {"inspect", "../c"}} {
		if code, out, errs := plugin(t, args...); code != 0 || !strings.Contains(out, "zone.wasm") {
			t.Errorf("%q: %d %s\n%s", args, code, out, errs)
		}
	}
	testkit.CopyFile(t, "zone.wasm", filepath.Join(dir, "another.wasm"))
	for want, args := range map[string][]string{
		"2 modules in ., one expected: name it, another.wasm for example":  {"inspect"},
		"no module in ../tests: edgecache plugin build ../tests makes one": {"test", "../tests"},
	} {
		if code, out, errs := plugin(t, args...); code == 0 || !strings.Contains(errs, want) {
			t.Errorf("%q: %d %s\n%s, want %q", args, code, out, errs, want)
		}
	}
}

func TestAFixtureThatFailsSaysWhat(t *testing.T) {
	fixture := testkit.Files(t, "f.yaml", `config: {strict: true}
service: {name: web, instances: [{id: a, address: 10.0.0.1, port: 80, zone: x}, {id: b, address: 10.0.0.2, port: 80, zone: y}]}
cases:
  - {name: wrong, zone: x, keep: [b]}
  - {name: right, zone: y, keep: [b]}
  - {name: no denial, zone: y, deny: {status: 403}}
  - {name: no error, zone: y, error: trap}
`)
	code, out, errs := plugin(t, "test", zoneModule, "--fixtures", fixture)
	for _, want := range []string{`        wrong: it keeps ["a"], want ["b"]`, "no denial: denied: false, want true", `no error: it ended with no error, want an error that has "trap"`} {
		if code == 0 || strings.Count(out, want) != 1 || strings.Contains(out, "right:") || !strings.Contains(errs, "1 of 1 fixtures failed") {
			t.Errorf("%d %s\n%s\nwant %s", code, errs, out, want)
		}
	}
}

// A fixture may set min_keep, and then expects what a node with this setting
// would answer. If it does not, and expects no instances, `plugin test` says
// what a node would do.
func TestAFixtureKnowsMinKeep(t *testing.T) {
	const service = "service: {name: web, instances: [{id: a, address: 10.0.0.1, port: 80}, {id: b, address: 10.0.0.2, port: 80}]}\ncases: [{name: nobody, keep: %s}]\n"
	const manifest = "{name: none, kind: filter, abi: '1.0', may: [drop], hides: false}"
	none := []string{"test", "../../../../../plugins/testdata/hostile/verdict-none.wasm", "--manifest", testkit.Files(t, "none.yaml", manifest), "--large", "0", "--fixtures"}
	for text, want := range map[string]string{
		fmt.Sprintf(service, "[a, b]"):                 "1 fixture, 1 case",
		fmt.Sprintf("min_keep: 1\n"+service, "[a, b]"): "1 fixture, 1 case",
		fmt.Sprintf("min_keep: 1\n"+service, "[]"):     `nobody: it keeps ["a" "b"], want []`,
		fmt.Sprintf("min_keep: 0\n"+service, "[]"):     "1 fixture, 1 case",
		fmt.Sprintf(service, "[]"):                     "note    nobody: where it keeps none, a node answers with all instances",
	} {
		if _, out, errs := plugin(t, append(none, testkit.Files(t, "f.yaml", text))...); !strings.Contains(out, want) || strings.Contains(out, "note") != strings.Contains(want, "note") {
			t.Errorf("%s%s%s\nwant %s", text, out, errs, want)
		}
	}
}

// Headers of a fixture may be in any case, as in HTTP. What its filter cannot see is told:
// of requests always, of instances if that may be why a case fails.
func TestAFixtureSaysWhatItsFilterCannotSee(t *testing.T) {
	const fixture = `service: {name: web, instances: [{id: a, address: 10.0.0.1, port: 80, tags: [v1], metadata: {tenant: acme, lane: canary}}]}
cases:
  - {name: its own, headers: {%s: acme}, keep: [a]}
`
	const lane, tags = "note    the filter cannot see lane: not listed in needs.meta of the manifest\n", "note    the filter cannot see tags: not listed in needs.instance of the manifest\n"
	for headers, want := range map[string]string{
		"x-tenant": "ok", "X-Tenant": "ok", "X-TENANT: acme, X-Canary": "ok",
		"X-Canary": "FAILED", "X-Tenant: acme, x-tenant": "x-tenant is there twice",
	} {
		_, out, errs := plugin(t, "test", "../../../../../wasm-examples/tenant/c/tenant.wasm", "--fixtures", testkit.Files(t, "f.yaml", fmt.Sprintf(fixture, headers)))
		if !strings.Contains(out+errs, want) {
			t.Errorf("%s: %s%s\nwant %s", headers, out, errs, want)
		}
		if told := strings.Contains(out, "cannot see x-canary: not listed in needs.headers of the manifest"); told != strings.Contains(headers, "X-Canary") {
			t.Errorf("%s: it is told that the filter cannot see x-canary: %v\n%s", headers, told, out)
		}
		if told := strings.Contains(out, lane+tags); told != (want == "FAILED") {
			t.Errorf("%s: it is told what of the instances the filter cannot see: %v\n%s", headers, told, out)
		}
	}
}

func TestMistakesOfPluginCommands(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.c"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "b.c"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	unclear := filepath.Dir(testkit.Files(t, "x.c", ""))
	if err := os.WriteFile(filepath.Join(unclear, "x.yaml"), []byte("name: x\nkind: filter\nabi: \"1.0\"\nneeds: {instance: [tags]}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	bad := testkit.Files(t, "f.yaml", "service: {name: web, instances: [{id: a, port: high}]}\n")
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"fly"}, `"fly": list, logs, failures, new, update, build, test, record, bench, inspect, push, pull, sign or keygen expected`},
		{[]string{"inspect", "builtin:zone"}, "(did you mean zone-affinity?); the built-in plugins are allow-list, "},
		{[]string{"build", "builtin:tenant"}, "edgecache plugin new --from tenant makes a copy"},
		{[]string{"inspect", "zone-affinity"}, "(did you mean builtin:zone-affinity?)"},
		{[]string{"inspect", "--readme", zoneModule}, "--readme: builtin:NAME expected"},
		{[]string{"inspect", "nowhere.wasm"}, "nowhere.wasm: no such file"},
		{[]string{"inspect", "../../../../../go.mod"}, "no manifest: ../../../../../go.mod.yaml"},
		{[]string{"inspect", "--manifest", zoneManifest, "../../../../../go.mod"}, "not a WebAssembly module of version 1"},
		{[]string{"inspect", "--manifest", "../../../../../go.mod", zoneModule}, "../../../../../go.mod: "},
		{[]string{"test", "../../../../../plugins/testdata/hostile/loop.wasm", "--manifest", "../../../../../plugins/testdata/hostile/hostile.yaml"}, "no fixtures: tests/*.yaml beside"},
		{[]string{"test", zoneModule, "--fixtures", bad}, "service: instances[0].port"},
		{[]string{"build", t.TempDir()}, "no source of a plugin: a file .go, .rs, .c or .ts expected"},
		{[]string{"build", dir}, "has 2 files of C, one expected"},
		{[]string{"build", unclear}, `x.yaml: needs.instance: ABI 1.0 does not have it; abi: "1.1" expected`},
	} {
		if code, _, errs := plugin(t, c.args...); code == 0 || !strings.Contains(errs, c.want) {
			t.Errorf("%q: %d %s, want %s", c.args, code, errs, c.want)
		}
	}
}

func TestAPluginIsBuilt(t *testing.T) {
	const manifest = "name: guest\nkind: filter\nabi: \"1.0\"\n"
	module := filepath.Join(t.TempDir(), "x.wasm")
	source := filepath.Join(t.TempDir(), "guest")
	if err := os.Mkdir(source, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"go.mod": "module guest\n\ngo 1.24\n", "main.go": "package main\n\n//go:wasmexport edgecache_abi_v1\nfunc marker() {}\n\nfunc main() {}\n", "auth.go": "package main\n", "main.yaml": manifest} {
		if err := os.WriteFile(filepath.Join(source, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code, out, errs := plugin(t, "build", source, "-o", module)
	if code != 0 || !strings.Contains(out, "GOOS=wasip1 GOARCH=wasm") || !strings.Contains(out, "next: edgecache plugin test") {
		t.Fatalf("%d %s\n%s", code, out, errs)
	}
	built, err := os.ReadFile(module)
	if err != nil || !strings.HasPrefix(string(built), "\x00asm") || !strings.HasSuffix(string(built), "edgecache.manifest"+manifest) {
		t.Errorf("%d bytes, %v; want a module with its manifest", len(built), err)
	}
}

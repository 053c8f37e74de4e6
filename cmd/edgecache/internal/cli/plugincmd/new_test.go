package plugincmd

import (
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
)

// withToolchains prepares a test that builds plugins with the compilers of
// scripts/install/compilers.
func withToolchains(t *testing.T) {
	t.Helper()
	testkit.WithoutRace(t)
	if bin, err := filepath.Abs("../../../../../wasm-examples/node_modules/.bin"); err == nil {
		t.Setenv("PATH", os.Getenv("PATH")+string(filepath.ListSeparator)+bin)
	}
}

// TestWhatIsNewWorks creates a plugin of each kind in each language. If the
// toolchain is installed, it builds the plugin, and runs the fixtures and the
// native tests as the plugin's README says.
func TestWhatIsNewWorks(t *testing.T) {
	testkit.Integration(t, "compilers")
	withToolchains(t)
	t.Chdir(t.TempDir())
	for _, kind := range []string{"filter", "adapter"} {
		for lang := range languages {
			if lang != "js" {
				t.Run(kind+" "+lang, func(t *testing.T) { newWorks(t, kind, lang) })
			}
		}
	}
}

func TestANewScriptPassesItsTestAndIsShipped(t *testing.T) {
	testkit.WithoutRace(t) // one goroutine compiles the engine, ten times as slowly
	t.Chdir(t.TempDir())
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	server := httptest.NewServer(&ociregistry.Registry{})
	defer server.Close()
	tagged := "oci://" + server.Listener.Addr().String() + "/tier:1"
	for _, args := range [][]string{
		{"new", "--lang", "js", "tier"},
		{"test", "tier"},
		{"keygen", "key"},
		{"sign", "tier", "--key", "key"},
		{"push", "tier", tagged, "--plain-http"},
		{"pull", tagged, "--plain-http", "--dir", "pulled"},
	} {
		if code, out, errs := plugin(t, args...); code != 0 {
			t.Fatalf("%q: %d %s%s", args, code, out, errs)
		}
	}
	want := []string{"pulled/tier.js", "pulled/tier.js.sig", "tier/edgecache.d.ts", "tier/jsconfig.json", "tier/pdk", "tier/tests", "tier/tier.js", "tier/tier.js.sig"}
	if files, _ := filepath.Glob("*/*"); !slices.Equal(files, want) {
		t.Errorf("the files are %q, want %q", files, want)
	}
}

func newWorks(t *testing.T, kind, lang string) {
	name := kind + "-in-" + lang
	code, out, errs := plugin(t, "new", "--kind", kind, "--lang", lang, name)
	if code != 0 || !strings.Contains(out, "edgecache plugin build "+name) {
		t.Fatalf("new: %d %s%s", code, out, errs)
	}
	if files, err := filepath.Glob(filepath.Join(name, "pdk", lang, "*adapter*")); err != nil || len(files) > 0 != (kind == "adapter") {
		t.Errorf("of the kit for adapters it has %q, %v", files, err)
	}
	buildsAndPasses(t, name, lang)
	module := filepath.Join(name, name+".wasm") // the native tests of AssemblyScript leave another one
	for _, args := range [][]string{{"bench", "--time", "1ms", module}, {"inspect", module}} {
		if code, out, errs := plugin(t, args...); code != 0 {
			t.Errorf("%s: %d %s%s", args[0], code, out, errs)
		}
	}
}

// buildsAndPasses builds the plugin in a folder that has its name, and runs its fixtures
// and native tests.
func buildsAndPasses(t *testing.T, dir, lang string) {
	name := filepath.Base(dir)
	code, out, errs := plugin(t, "build", dir)
	if code != 0 && lang != "go" && (strings.Contains(errs, "is not installed here") || strings.Contains(errs, noRustTarget) ||
		strings.Contains(errs, "rustup")) { // rustup may be installed without a toolchain
		t.Skipf("%s: %s", lang, errs)
	}
	if code != 0 {
		t.Fatalf("build: %d %s%s", code, out, errs)
	}
	if code, out, errs := plugin(t, "test", filepath.Join(dir, name+".wasm")); code != 0 {
		t.Errorf("test: %d %s%s", code, out, errs)
	}
	readme, err := os.ReadFile(filepath.Join(dir, "README.md"))
	native := strings.ReplaceAll(languages[lang].tests, "{{name}}", name)
	if err != nil || !strings.Contains(string(readme), native) || strings.Contains(string(readme), "{{") {
		t.Errorf("README.md: %v\n%s", err, readme)
	}
	test := exec.CommandContext(t.Context(), "sh", "-c", native)
	test.Dir = dir
	if said, err := test.CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", native, err, said)
	}
}

// TestTheAbleProgramBuilds offers two compilers, of which only one can build
// for WebAssembly.
func TestTheAbleProgramBuilds(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for _, name := range []string{"one", "two"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for able, want := range map[string]string{"one": "one", "two": "two", "none": "one"} {
		compilers := toolchain{programs: []string{"missing", "one", "two"}, able: func(program string) bool { return filepath.Base(program) == able }}
		if got := compilers.program(dir); filepath.Base(got) != want {
			t.Errorf("%s is able: got %q, want %s", able, got, want)
		}
	}
	if got := (&toolchain{programs: []string{"missing"}}).program(dir); got != "" {
		t.Errorf("nothing is there: got %q", got)
	}
}

// TestNoProgramOfAFolderAboveBuilds puts programs where npm would install them,
// in the plugin's folder and in the one above.
func TestNoProgramOfAFolderAboveBuilds(t *testing.T) {
	above := t.TempDir()
	dir := filepath.Join(above, "plugin")
	t.Setenv("PATH", "")
	for _, at := range []string{above, dir} {
		bin := filepath.Join(at, "node_modules", ".bin")
		if err := os.MkdirAll(bin, 0o755); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"go", "cargo", "rustc", "clang", "clang-14", "asc"} {
			if at == dir && name == "asc" {
				continue
			}
			if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"), 0o755); err != nil {
				t.Fatal(err)
			}
		}
	}
	for i := range toolchains {
		if got := toolchains[i].program(dir); strings.HasPrefix(got, above) {
			t.Errorf("%s: %s would run", toolchains[i].language, got)
		}
	}
	own := filepath.Join(dir, "node_modules", ".bin", "asc")
	if err := os.WriteFile(own, []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	if got := toolchains[len(toolchains)-1].program(dir); got != own {
		t.Errorf("of the plugin's own asc: got %q", got)
	}
}

func TestMistakesOfPluginNew(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("taken", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"Bad_"}, "a letter of a-z"},
		{[]string{"../x"}, "a letter of a-z"},
		{[]string{"x", "--lang", "cobol"}, "go, rust, as or c expected"},
		{[]string{"x", "--kind", "proxy"}, "filter, handler or adapter expected"},
		{[]string{"x", "--kind", "handler", "--lang", "c"}, "a handler in js, go or rust expected"},
		{[]string{"taken"}, "taken is there already"},
		{nil, "the plugin's name expected, or --from"},
		{[]string{"--from", "zone"}, `--from: no built-in plugin "zone" (did you mean zone-affinity?)`},
		{[]string{"x", "--from", ""}, "the built-in plugins are allow-list, "},
		{[]string{"--from", "tenant", "--lang", "go"}, "--lang go: tenant is written in c"},
		{[]string{"--from", "tenant", "--kind", "adapter"}, "--kind adapter: tenant is a filter"},
		{[]string{"fetch", "--from", "eureka"}, "the plugin has another file fetch.go; another name expected"},
	} {
		code, out, errs := plugin(t, append([]string{"new"}, c.args...)...)
		if code == 0 || !strings.Contains(errs, c.want) || out != "" {
			t.Errorf("%v: %d %s%s, want %s", c.args, code, out, errs, c.want)
		}
	}
	if list, err := os.ReadDir("."); err != nil || len(list) != 1 {
		t.Errorf("%v %v: something is left", list, err)
	}
}

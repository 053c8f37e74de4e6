package plugincmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// TestAPluginOfRustHasCrates builds a plugin with a crate from a directory
// beside it, which needs no network.
func TestAPluginOfRustHasCrates(t *testing.T) {
	testkit.Integration(t, "Cargo")
	t.Chdir(t.TempDir())
	if code, _, errs := plugin(t, "new", "--lang", "rust", "tier"); code != 0 {
		t.Fatal(errs)
	}
	source, err := os.ReadFile("tier/tier.rs")
	if err != nil {
		t.Fatal(err)
	}
	const compares = "same(value, tier)"
	if !strings.Contains(string(source), compares) {
		t.Fatalf("the template no longer compares by %s", compares)
	}
	for name, text := range map[string]string{
		"tier/tier.rs": strings.Replace(string(source), compares, "plain::same(value, tier)", 1),
		"tier/Cargo.toml": "[package]\nname = \"tier-filter\"\nversion = \"0.1.0\"\nedition = \"2021\"\n" +
			"[lib]\npath = \"tier.rs\"\ncrate-type = [\"cdylib\"]\n[dependencies]\nplain = {path = \"plain\"}\n",
		"tier/plain/Cargo.toml": "[package]\nname = \"plain\"\nversion = \"0.1.0\"\nedition = \"2021\"\n",
		"tier/plain/src/lib.rs": "#![no_std]\npub fn same(a: &[u8], b: &[u8]) -> bool {\n    a == b\n}\n",
	} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	code, out, errs := plugin(t, "build", "tier")
	if code != 0 && (strings.Contains(errs, "is not installed here") || strings.Contains(errs, noRustTarget)) {
		t.Skipf("no Cargo for WebAssembly: %s", errs)
	}
	if code != 0 || !strings.Contains(out, "tier/tier.wasm") {
		t.Fatalf("build: %d %s%s", code, out, errs)
	}
	if code, out, errs := plugin(t, "test", "tier"); code != 0 {
		t.Errorf("test: %d %s%s", code, out, errs)
	}
}

func TestAFolderWithACargoFileIsCargos(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "shop")
	if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, cargoFile), nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	b := pluginBuild{dir: dir}
	if tool, err := b.find(); err != nil || tool.programs[0] != "cargo" {
		t.Errorf("find: %+v, %v", tool, err)
	}
	if got := b.crate(); got != filepath.Join(dir, "shop") {
		t.Errorf("without a source beside it the module is %s", got)
	}
	if err := takeCrate(&b, []byte(`{"reason":"build-finished","success":true}`)); err == nil || !strings.Contains(err.Error(), `crate-type = ["cdylib"] expected`) {
		t.Errorf("a library that is no module: %v", err)
	}
}

package plugincmd

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/builtin"
)

// eachCopy copies each example in each of its languages to a folder outside of the
// repository, under a name that sorts after the original's files.
func eachCopy(t *testing.T, check func(t *testing.T, lang, dir string)) {
	list, err := builtin.List()
	if err != nil || len(list) == 0 {
		t.Fatal("no examples: ", err)
	}
	for _, original := range list {
		for _, lang := range original.Languages {
			t.Run(original.Name+" in "+lang, func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "yours")
				if code, out, errs := plugin(t, "new", "yours", "--from", original.Name, "--lang", lang, "--dir", dir); code != 0 {
					t.Fatalf("new: %d %s%s", code, out, errs)
				}
				check(t, lang, dir)
			})
		}
	}
}

func TestACopyNeedsNothingOfTheRepository(t *testing.T) {
	eachCopy(t, func(t *testing.T, lang, dir string) {
		files := os.DirFS(dir)
		for name, want := range map[string]string{
			"yours.yaml": "\nname: yours\n", "README.md": "    plugin: yours.wasm\n", (&pluginPlan{name: "yours", lang: lang}).source(): "edgecache",
		} {
			if text, err := fs.ReadFile(files, name); err != nil || !strings.Contains(string(text), want) {
				t.Errorf("%s has no %q: %v", name, want, err)
			}
		}
		if fixtures, _ := fs.Glob(files, "tests/*.yaml"); len(fixtures) == 0 {
			t.Error("no fixtures")
		}
		err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || strings.HasPrefix(name, "pdk/") || strings.HasPrefix(name, "tests/") {
				return err
			}
			text, err := fs.ReadFile(files, name)
			for _, left := range []string{"../../", "wasm-examples", ourImports, builtin.Prefix, "{{name}}", "\x00asm"} {
				if strings.Contains(string(text), left) {
					t.Errorf("%s has %q", name, left)
				}
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// TestACopyWorks builds each copy, and runs its fixtures and native tests.
func TestACopyWorks(t *testing.T) {
	testkit.Integration(t, "compilers")
	withToolchains(t)
	eachCopy(t, func(t *testing.T, lang, dir string) {
		t.Parallel()
		buildsAndPasses(t, dir, lang)
	})
}

func TestACopyInCWorks(t *testing.T) {
	testkit.Integration(t, "a compiler of C")
	t.Chdir(t.TempDir())
	if err := os.WriteFile("empty.c", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := plugin(t, "build"); code != 0 {
		t.Skipf("no C compiler for WebAssembly: %s", errs)
	}
	if _, err := exec.LookPath("cc"); err != nil {
		t.Skip(err)
	}
	if code, out, errs := plugin(t, "new", "--from", "tenant"); code != 0 {
		t.Fatalf("new: %d %s%s", code, out, errs)
	}
	buildsAndPasses(t, "tenant", "c")
}

func TestACopyHasTheNameAndLanguageOfItsOriginal(t *testing.T) {
	t.Chdir(t.TempDir())
	code, out, errs := plugin(t, "new", "--from", "builtin:zone-affinity")
	if want := "zone-affinity: a filter in C. Edit " + filepath.Join("zone-affinity", "zone-affinity.c"); code != 0 || !strings.HasPrefix(out, want) {
		t.Errorf("%d %s%s, want %s", code, out, errs, want)
	}
}

func TestTheFoldersAboveANewPluginAreCreated(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"a/b/c", "d/e/"} {
		code, out, errs := plugin(t, "new", "--from", "tenant", "--dir", dir)
		if _, err := os.Stat(filepath.Join(dir, "tenant.c")); code != 0 || err != nil {
			t.Errorf("%s: %d %s%s, %v", dir, code, out, errs, err)
		}
	}
}

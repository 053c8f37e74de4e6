package plugincmd

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
)

// says runs a command, whose output must contain want, and returns that.
func says(t *testing.T, line string, code int, want string) string {
	t.Helper()
	got, out, errs := plugin(t, strings.Fields(line)...)
	if got != code || !strings.Contains(out+errs, want) {
		t.Fatalf("%s: %d %s%s\nwant %d %s", line, got, out, errs, code, want)
	}
	return out + errs
}

// edit appends to a file, and leaves it looking old.
func edit(t *testing.T, path, more string) {
	t.Helper()
	text, _ := os.ReadFile(path)
	save(t, path, string(text)+more)
	if err := os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)); err != nil {
		t.Fatal(err)
	}
}

// withFakeClang makes the folder p, whose f.c names the module that the compiler copies.
func withFakeClang(t *testing.T) (traps string) {
	if runtime.GOOS == "windows" {
		t.Skip("the compiler is a shell script")
	}
	bin := t.TempDir()
	save(t, filepath.Join(bin, "clang"), `#!/bin/sh
case "$*" in *-MM) echo 'f.o: p/f.c \'; echo ' p/a\ b.h'; exit;; esac
while [ "$1" != -o ]; do shift; done
cp "$(head -n 1 p/f.c)" "$2"
if [ -f saved ]; then sleep 0.05; cat saved >p/f.c; rm saved; fi
`)
	save(t, filepath.Join(bin, "zone"), contentOf(t, zoneModule))
	save(t, filepath.Join(bin, "traps"), contentOf(t, hostileDir+"trap-unreachable.wasm"))
	t.Setenv("PATH", bin+string(filepath.ListSeparator)+os.Getenv("PATH"))
	manifest := contentOf(t, zoneManifest)
	t.Chdir(t.TempDir())
	save(t, "p/f.c", filepath.Join(bin, "zone")+"\n")
	save(t, "p/a b.h", "")
	save(t, "p/f.yaml", manifest)
	save(t, "p/tests/f.yaml", laxFixture)
	says(t, "keygen key", 0, "")
	return filepath.Join(bin, "traps")
}

func TestWhatRunsAModuleBuildsItAndWhatShipsItRefuses(t *testing.T) {
	traps := withFakeClang(t)
	says(t, "sign p --key key", 1, "edgecache plugin build p builds it")
	says(t, "test p --large 0", 0, "building p/f.wasm, since it has not been built\n")
	for line, file := range map[string]string{"test p --large 0": "f.c", "test p/f.wasm --large 0": "a b.h", "bench p --time 1us": "f.yaml"} {
		edit(t, "p/"+file, "\n")
		refusal := "p/f.wasm is out of date, since " + file + " has changed: edgecache plugin build p builds it"
		says(t, "sign p --key key", 1, refusal)
		says(t, "sign p/f.wasm --key key", 1, refusal)
		says(t, "push p oci://127.0.0.1:1/f:1", 1, refusal)
		says(t, "inspect p", 0, "warning: "+refusal)
		says(t, line, 0, "building p/f.wasm, since "+file+" has changed\n")
		says(t, "sign p --key key", 0, "")
	}
	for _, file := range strings.Fields("README.md tests/f.yaml f.c~ .f.c.swp unused.h") {
		edit(t, "p/"+file, "\n")
	}
	if out := says(t, "test p --large 0", 0, ""); strings.Contains(out, "building") {
		t.Errorf("it builds for files that are no sources: %s", out)
	}
	save(t, "p/f.c", traps)
	says(t, "record p --list", 1, "building p/f.wasm")
	says(t, "test p", 1, "trap: unreachable")
}

func TestASaveDuringABuildIsBuiltToo(t *testing.T) {
	save(t, "saved", withFakeClang(t))
	says(t, "test p", 1, "trap: unreachable")
}

func TestACopyOfAModuleIsNeverOverwritten(t *testing.T) {
	withFakeClang(t)
	if err := os.Mkdir("p/dist", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, module := range strings.Fields("p/f.wasm p/old.wasm p/dist/f.wasm elsewhere.wasm") {
		says(t, "build p -o "+module, 0, "")
	}
	built := contentOf(t, "p/f.wasm")
	edit(t, "p/f.c", "\n")
	for _, module := range strings.Fields("p/old.wasm p/dist/f.wasm") {
		says(t, "sign --key key "+module, 1, "edgecache plugin build p -o "+module)
		says(t, "test --large 0 "+module, 0, "warning: "+module+" is out of date")
		if contentOf(t, module) != built {
			t.Errorf("%s differs from the first build", module)
		}
	}
	says(t, "sign --key key elsewhere.wasm", 0, "")
}

func TestAModuleOfAnotherToolchainIsTakenAsItIs(t *testing.T) {
	module := contentOf(t, zoneModule)
	withFakeClang(t)
	t.Setenv("PATH", "")
	says(t, "test p", 1, "clang is not installed here")
	save(t, "p/f.wasm", module)
	for _, line := range []string{"test p --large 0", "sign p --key key"} {
		if out := says(t, line, 0, ""); strings.Contains(out, "note:") {
			t.Errorf("%s: %s", line, out)
		}
	}
	save(t, "p/f.wasm", string(guest.WithManifest([]byte(module), []byte(contentOf(t, "p/f.yaml"))))) // as 0.8 builds it
	for _, line := range []string{"test p --large 0", "sign p --key key"} {
		says(t, line, 0, "note: p/f.wasm has no hash of its sources")
	}
}

func TestAWorkerInOneFileIsShippedWithoutABuild(t *testing.T) {
	t.Chdir(t.TempDir())
	save(t, "wrangler.toml", "main = 'w.js'")
	save(t, "w.js", "import { env } from 'cloudflare:workers';\nexport default { fetch: () => new Response(env.A) };")
	says(t, "keygen key", 0, "")
	says(t, "sign . --key key", 0, "w.js.sig")
	says(t, "build .", 0, "")
	says(t, "sign . --key key", 0, "w.bundle.js.sig")
	says(t, "sign w.js --key key", 0, "w.js.sig")
}

func TestWhichChangesMakeABundleStale(t *testing.T) {
	for _, c := range []struct{ main, bundle, wrangler string }{
		{"f.ts", "f.bundle.js", ""}, {"f.js", "f.bundle.js", ""}, {"src/f.ts", "src/f.bundle.js", "main = 'src/f.ts'\n"},
	} {
		t.Chdir(t.TempDir())
		head := scriptHead
		if c.wrangler != "" {
			head = "export default {};\n"
			save(t, "a/p/wrangler.toml", c.wrangler)
		}
		up := strings.Repeat("../", strings.Count(c.main, "/"))
		save(t, "a/p/"+c.main, head+"import 'x'; import './"+up+"data.json'; import '"+up+"../shared.js';\n")
		files := map[string]string{"data.json": "{}", "../shared.js": "f();\n", "node_modules/x/index.js": "g();", "package-lock.json": "{}", "tsconfig.json": "{}"}
		for name, text := range files {
			save(t, "a/p/"+name, text)
		}
		says(t, "keygen key", 0, "")
		says(t, "sign a/p --key key", 1, "it has not been built")
		for _, name := range []string{c.main, "data.json", "../shared.js", "node_modules/x/index.js", "package-lock.json", "tsconfig.json"} {
			if _, err := moduleToRun(t.Context(), io.Discard, "a/p"); err != nil {
				t.Fatal(err)
			}
			says(t, "sign a/p --key key", 0, "")
			edit(t, "a/p/"+name, "\n")
			for _, path := range []string{"a/p", "a/p/" + c.bundle} {
				says(t, "sign --key key "+path, 1, filepath.Base(name)+" has changed: edgecache plugin build a/p builds it")
			}
		}
		says(t, "build a/p", 0, "")
		// This is another checkout, on Windows, and without the packages.
		if err := errors.Join(os.Rename("a", "b"), os.RemoveAll("b/p/node_modules")); err != nil {
			t.Fatal(err)
		}
		save(t, "b/p/"+c.main, strings.ReplaceAll(contentOf(t, "b/p/"+c.main), "\n", "\r\n"))
		says(t, "sign b/p --key key", 0, "")
		if err := os.Remove("b/p/data.json"); err != nil {
			t.Fatal(err)
		}
		says(t, "sign b/p --key key", 1, "data.json has changed")
	}
}

func TestEachCompilerTellsItsSources(t *testing.T) {
	testkit.Integration(t, "compilers")
	withToolchains(t)
	for name, c := range map[string]struct{ lang, sources, others string }{
		"c":     {"c", "p.c pdk/c/edgecache.h", "p_test.c"},
		"rust":  {"rust", "p.rs pdk/rust/verdict.rs", "notes.txt"},
		"cargo": {"rust", "p.rs pdk/rust/verdict.rs Cargo.toml Cargo.lock", "target/x.rs"},
		"as":    {"as", "p.ts pdk/as/edgecache.ts", "p.test.ts"},
		"go":    {"go", "p.go pdk/go/call.go go.mod new.go", "p_test.go new_test.go"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, dir := range []string{"p", "other/q r"} {
				if code, _, errs := plugin(t, "new", "p", "--lang", c.lang, "--dir", dir); code != 0 {
					t.Fatal(errs)
				}
				if name == "cargo" {
					save(t, dir+"/Cargo.toml", "[package]\nname = 'p'\nversion = '0.1.0'\nedition = '2021'\n[lib]\npath = 'p.rs'\ncrate-type = ['cdylib']\n")
				}
				mustBuild(t, dir, c.lang)
			}
			if name != "cargo" && contentOf(t, "p/p.wasm") != contentOf(t, "other/q r/p.wasm") {
				t.Error("another folder gives another module")
			}
			t.Chdir("other")
			changed := func(file string) bool {
				before, _ := targetAt("q r")
				was := before.sources.changed()
				edit(t, "q r/"+file, "\n")
				return !slices.Equal(was, before.sources.changed())
			}
			for _, file := range strings.Fields(c.others + " README.md tests/first.yaml") {
				if changed(file) {
					t.Errorf("%s counts as a source", file)
				}
			}
			for _, file := range strings.Fields(c.sources + " p.yaml") {
				if !changed(file) {
					t.Errorf("%s does not count as a source", file)
				}
			}
			if name == "cargo" { // which goes by the times of files
				edit(t, "../p/p.rs", "mistake")
				says(t, "test ../p", 1, "mistake")
			}
		})
	}
}

package e2e_test

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/edgecache/edgecache/internal/testkit"
)

// checkOut returns a directory with these paths of the release's sources.
func (r release) checkOut(t *testing.T, paths ...string) string {
	dir, archive := t.TempDir(), filepath.Join(t.TempDir(), "release.tar")
	for _, args := range [][]string{append([]string{"git", "-C", "..", "archive", "-o", archive, r.commit}, paths...), {"tar", "-x", "-f", archive, "-C", dir}} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	return dir
}

// unpacked returns the path of a committed module, which may be compressed.
func unpacked(t *testing.T, path string) string {
	module, isPacked := strings.CutSuffix(path, ".zst")
	if !isPacked {
		return path
	}
	packed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	binary, err := zstd.DecodeTo(nil, packed)
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFile(t, module, string(binary))
	return module
}

// The committed examples have the kits for C, Rust, AssemblyScript and Go compiled in.
func TestTheCompiledExamplesOfEachReleasePassTheirFixtures(t *testing.T) {
	withEachRelease(t, testkit.Release01, func(t *testing.T, r release) {
		examples := filepath.Join(r.checkOut(t, "wasm-examples"), "wasm-examples")
		// This filter relies on getting all instances back if it drops all. So it takes the changelog's step for filters that only prefer.
		canary := filepath.Join(examples, "canary", "canary.yaml")
		manifest, err := os.ReadFile(canary)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(manifest), "hides:") {
			testkit.WriteFile(t, canary, string(manifest)+"hides: false\n")
		}
		// It also takes the step for a case that expects a repeated instance to fail its service.
		lookups := filepath.Join(examples, "json-over-http", "tests", "lookup.yaml")
		if cases, err := os.ReadFile(lookups); err == nil {
			testkit.WriteFile(t, lookups, strings.Replace(string(cases), "  - {name: one id twice, lookup: twice, error: \"is taken by instance 0\"}\n", "", 1))
		}
		plain, _ := filepath.Glob(examples + "/*/*/*.wasm") // the patterns are valid
		packed, _ := filepath.Glob(examples + "/*/*/*.wasm.zst")
		if len(plain) == 0 {
			t.Fatal("the release has no modules")
		}
		for _, path := range append(plain, packed...) {
			if code, out, errs := command(t, "plugin", "test", unpacked(t, path), "--large", "0"); code != 0 {
				t.Errorf("%s:\n%s%s", strings.TrimPrefix(path, examples), out, errs)
			}
		}
	})
}

// No handler is committed as a module, and the templates use the newest ABI of their release.
func TestThePluginsThatEachReleaseBeginsAndBuildsPassTheirFixtures(t *testing.T) {
	templates := []struct{ since, kind, lang string }{
		{testkit.Release01, "filter", "go"}, {testkit.Release05, "handler", "go"},
		{testkit.Release04, "filter", "js"}, {testkit.Release04, "adapter", "js"}, {testkit.Release05, "handler", "js"},
	}
	withEachRelease(t, testkit.Release01, func(t *testing.T, r release) {
		for _, template := range templates {
			if !r.since(template.since) {
				continue
			}
			dir := filepath.Join(t.TempDir(), "mine")
			succeeds(t, r.program, "plugin", "new", "mine", "--dir", dir, "--kind", template.kind, "--lang", template.lang)
			plugin := filepath.Join(dir, "mine.js")
			if template.lang == "go" {
				plugin = filepath.Join(dir, "mine.wasm")
				// The first build compiles the standard library, which takes longer than a command may.
				if out, err := exec.CommandContext(t.Context(), r.program, "plugin", "build", dir).CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
			}
			if code, out, errs := command(t, "plugin", "test", plugin, "--large", "0"); code != 0 {
				t.Errorf("the %s in %s:\n%s%s", template.kind, template.lang, out, errs)
			}
		}
	})
}

// filter returns the path of a module of the release's tests, with its manifest beside it.
func (r release) filter(t *testing.T, name string) (module string) {
	dir := filepath.Join(r.checkOut(t, "plugins/testdata/hostile"), "plugins/testdata/hostile")
	testkit.CopyFile(t, filepath.Join(dir, "hostile.yaml"), filepath.Join(dir, name+".yaml"))
	return filepath.Join(dir, name+".wasm")
}

var trustedKey = regexp.MustCompile(`[A-Za-z0-9+/]{43}=`)

// sign has the release sign a module with a new key, and returns the public one.
func (r release) sign(t *testing.T, module string) (public string) {
	key := filepath.Join(t.TempDir(), "plugins.key")
	succeeds(t, r.program, "plugin", "keygen", key)
	return trustedKey.FindString(succeeds(t, r.program, "plugin", "sign", "--key", key, module))
}

// isDenied demands the verdict of the module verdict-deny.
func (n *node) isDenied() {
	n.t.Helper()
	n.awaits("the filter denies a lookup", "/v1/services/l0-0", func(a *answer) bool { return a.status == http.StatusForbidden })
}

func TestAModuleThatEachReleaseHasSignedAndCompiledRuns(t *testing.T) {
	withEachRelease(t, testkit.Release02, func(t *testing.T, r release) {
		module := r.filter(t, "verdict-deny")
		n := r.start(t, newLedger(t).ledgers()+fmt.Sprintf("plugins: {require: signature, trust: [%q]}\nfilters: [{name: f, plugin: %q, may: [drop, reorder, deny], on_failure: open}]\n", r.sign(t, module), module))
		n.isDenied()
		n.upgraded().isDenied()
	})
}

func TestTheVersionThatEachReleaseHasRolledOutGoesOnRunning(t *testing.T) {
	withEachRelease(t, testkit.Release03, func(t *testing.T, r release) {
		deployed := r.filter(t, "verdict-deny")
		n := r.start(t, newLedger(t).ledgers()+fmt.Sprintf("plugins: {trust: [%q]}\nfilters: [{name: f, plugin: %q, managed: true, may: [drop, reorder, deny], on_failure: open}]\n",
			r.sign(t, deployed), r.filter(t, "scribble")))
		n.obeys("plugin", "deploy", "f", deployed, "--yes", "--force", "--observe", "0")
		n.isDenied()
		if err := os.Remove(deployed); err != nil {
			t.Fatal(err)
		}

		n = n.upgraded()
		n.isDenied()
		n.obeys("plugin", "rollback", "f")
		n.has("l0-0", "one")
	})
}

func TestAPluginThatEachReleaseHasDownloadedRunsWhileItsServerIsDown(t *testing.T) {
	withEachRelease(t, testkit.Release03, func(t *testing.T, r release) {
		module := r.filter(t, "verdict-deny")
		binary, err := os.ReadFile(module)
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewTLSServer(http.FileServer(http.Dir(filepath.Dir(module))))
		defer server.Close()
		ca := testkit.Files(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
		n := r.start(t, newLedger(t).ledgers()+fmt.Sprintf(`plugins: {download: {tls: {ca: %q}}}
filters: [{name: f, plugin: "%s/verdict-deny.wasm", sha256: "%x", manifest: %q, may: [drop, reorder, deny], on_failure: open}]
`, ca, server.URL, sha256.Sum256(binary), strings.TrimSuffix(module, "wasm")+"yaml"))
		n.isDenied()
		server.Close()
		n.upgraded().isDenied()
	})
}

func TestAnAdapterFindsTheValuesThatItHasKeptUnderEachRelease(t *testing.T) {
	withEachRelease(t, testkit.Release01, func(t *testing.T, r release) {
		p, module := newPolledRegistry(t), filepath.Join(r.checkOut(t, "plugins/testdata/adapter"), "plugins/testdata/adapter/echo.wasm")
		n := r.start(t, loopback+fmt.Sprintf("registries: [{name: echo, type: wasm, plugin: %q, config: {url: %q}, allow: [%[2]q], watch: false, timeout: 30s}]\n", module, p.url))
		n.gives("/v1/services/x-keep:cursor=seventeen", "kept")
		n.stop()
		n.losesItsEntries() // the warm-up would look that name up, and keep the value again
		n.upgraded().gives("/v1/services/x-kept:cursor", "seventeen")
	})
}

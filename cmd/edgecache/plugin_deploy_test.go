package main

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
)

// signedEcho returns the path of a signed echo adapter without some of its exports.
func signedEcho(t *testing.T, key ed25519.PrivateKey, manifest string, without ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "echo.wasm")
	echoWithout(t, path, without...)
	testkit.WriteFile(t, strings.TrimSuffix(path, "wasm")+"yaml", "name: echo\nkind: adapter\nabi: \"1.0\"\nkv: true\n"+manifest)
	if _, err := guest.Sign(path, "", key); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestADeployedVersionLastsOnANodeThatIsAlone(t *testing.T) {
	t.Parallel()
	const anywhere = "http: [\"*\"]\n"
	key, stranger := ed25519.NewKeyFromSeed(make([]byte, 32)), ed25519.NewKeyFromSeed([]byte(strings.Repeat("x", 32)))
	config, module := withAdapter(t, newCountedRegistry(t).url, ", managed: true, watch: false, rate: 0, timeout: 30s")
	echoWithout(t, module)
	dir := t.TempDir()
	trusting := func(key ed25519.PrivateKey) *served {
		return startServe(t, "--config", config, "--set", "node.data_dir="+dir, "--set", "http.limits.body=8KiB", "--set", "audit.path="+filepath.Join(dir, "audit"),
			"--set", fmt.Sprintf("plugins.trust=[%q]", guest.PublicText(key)))
	}
	s := trusting(key)
	s.web()
	do := func(code int, want, runs string, args ...string) {
		t.Helper()
		got, stdout, stderr := command(t, s.base, append([]string{"plugin"}, args...)...)
		if p := s.plugin(); got != code || !strings.Contains(stdout+stderr, want) || p.SHA256 != fmt.Sprintf("%x", sha256.Sum256(contentOf(t, runs))) {
			t.Fatalf("%v: exit code %d, want %d and %q; %s should run, and %.12s does\n%s%s", args, got, code, want, runs, p.SHA256, stdout, stderr)
		}
		s.web()
	}
	next := signedEcho(t, key, anywhere+"version: \"2\"", "ec_list")
	folder := t.TempDir()
	testkit.WriteFile(t, filepath.Join(folder, "a.ts"), "/* edgecache {name: a, kind: adapter} */")
	do(1, "edgecache plugin build "+folder+" builds it", module, "deploy", "echo", folder, "-y")
	do(1, "is not signed", module, "deploy", "echo", module, "-y")
	do(1, "no key of plugins.trust made this signature", module, "deploy", "echo", signedEcho(t, stranger, anywhere), "-y")
	do(1, "http://127.0.0.1:9", module, "deploy", "echo", signedEcho(t, key, "http: [\"http://127.0.0.1:9\"]"), "-y", "--force")
	do(1, `no member has a plugin "other"`, module, "deploy", "other", next, "-y")
	do(2, "--yes switches the nodes", module, "deploy", "echo", next)
	do(2, `--max-loss: "10": a share from 0% to 100% expected`, module, "deploy", "echo", next, "--max-loss", "10")
	do(0, "the list differs on", module, "deploy", "echo", signedEcho(t, key, anywhere, "ec_list", "ec_poll", "ec_watch"), "--dry-run", "--max-loss", "0%")
	do(0, "(sequence 1)", next, "deploy", "echo", next, "-y", "--observe", "0")
	do(0, "echo runs echo 3", next, "deploy", "echo", signedEcho(t, key, anywhere+"version: \"3\"", "ec_list"), "-y", "--observe", "0")
	do(0, "echo 3", next, "list")

	echoWithout(t, module, "ec_poll")
	s.reload("/v1/config/reload")
	s.reload("/v1/plugins/echo/reload")
	do(0, "echo 3", next, "list")
	s.end(0)
	s = trusting(stranger)
	testkit.Until(t, "the node says that it no longer trusts the version", func() bool {
		_, body := s.request("GET", s.base+"/readyz")
		return strings.Contains(body, "cannot run the deployed version")
	})
	do(0, "no key of plugins.trust", module, "list")
	s.end(0)
	s = trusting(key)
	do(0, "echo 3", next, "list")
	do(0, "echo runs echo 2", next, "rollback", "echo")
	do(0, "(sequence 4)", module, "rollback", "echo", "--to-file")
	s.end(0)
	for _, want := range []string{`"plugins-deploy"`, `"plugins-rollback"`, `"what":"plugin-rollout"`, `"via":"rollout"`} {
		if !strings.Contains(string(contentOf(t, filepath.Join(dir, "audit"))), want) {
			t.Errorf("the audit log lacks %s", want)
		}
	}
}

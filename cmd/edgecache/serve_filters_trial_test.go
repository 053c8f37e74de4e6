package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func contentOf(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// The configuration also changes an adapter that passes its trial, since a refusal is
// of the whole reload.
func TestAVersionThatFailsItsTrialTakesOverOnlyByForce(t *testing.T) {
	t.Parallel()
	const hostile = "../../plugins/testdata/hostile/"
	url, dir := newCountedRegistry(t).url, t.TempDir()
	config, adapterModule := withAdapter(t, url, ", watch: false, rate: 50")
	module := filepath.Join(dir, "f.wasm")
	text := string(contentOf(t, config)) +
		fmt.Sprintf("filters: [{name: f, plugin: %q, manifest: %shostile.yaml, may: [drop, reorder, deny], on_failure: closed}]\n", module, hostile)
	testkit.WriteFile(t, config, text)
	testkit.WriteFile(t, module, string(contentOf(t, hostile+"scribble.wasm")))
	echoWithout(t, adapterModule)
	s := startServe(t, "--config", config, "--set", "node.data_dir="+dir)
	s.web()
	refused := func(path, want string) {
		t.Helper()
		if status, body := s.request("POST", s.base+path); status != 422 || !strings.Contains(body, want) || !strings.Contains(body, "force=true") {
			t.Errorf("%s: %d %s\nwant %s", path, status, body, want)
		}
		s.web()
		for plugin, was := range map[string]string{"filter-f": hostile + "scribble.wasm", "adapter-echo": echoModule} {
			if !bytes.Equal(contentOf(t, filepath.Join(dir, "plugins-last", plugin, "module.wasm")), contentOf(t, was)) {
				t.Errorf("%s has replaced the copy of %s", path, plugin)
			}
		}
	}
	echoWithout(t, adapterModule, "ec_list")
	testkit.WriteFile(t, config, strings.Replace(text, `{url: "`+url, `{url: "`+url+"/names?", 1))
	refused("/v1/config/reload", "registry echo: in its trial")
	testkit.WriteFile(t, config, text)
	testkit.WriteFile(t, module, string(contentOf(t, hostile+"moody.wasm")))
	refused("/v1/plugins/f/reload", "web (trap: unreachable")
	refused("/v1/config/reload", "web (trap: unreachable")
	if status, body := s.request("POST", s.base+"/v1/config/reload?force=yes"); status != 400 {
		t.Errorf("force=yes: %d %s", status, body)
	}
	for path, args := range map[string][]string{"/v1/plugins/f/reload": {"plugin", "reload", "f"}, "/v1/config/reload": {"reload"}} {
		if code, _, stderr := command(t, s.base, args...); code != 1 || !strings.Contains(stderr, "reload with --force") {
			t.Errorf("%v: exit code %d, %s", args, code, stderr)
		}
		if code, stdout, stderr := command(t, s.base, append(args, "--force")...); code != 0 || !strings.HasSuffix(stdout, " reloaded\n") {
			t.Errorf("%v by force: exit code %d, %s%s", args, code, stdout, stderr)
		}
		if status, _, body := lookupIn(t, s, ""); status != 503 {
			t.Errorf("after %s by force: %d %s", path, status, body)
		}
		testkit.WriteFile(t, module, string(contentOf(t, hostile+"scribble.wasm")))
		s.reload(path)
		testkit.WriteFile(t, module, string(contentOf(t, hostile+"moody.wasm")))
	}
	s.end(0)
}

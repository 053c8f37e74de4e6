package main

import (
	"bytes"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestWhatIsRecordedOfARegistryIsAFixture(t *testing.T) {
	server := httptest.NewTLSServer(&countedRegistry{id: "one"})
	defer server.Close()
	authority := testkit.Files(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	fixture := filepath.Join(filepath.Dir(authority), "recorded.yaml")
	args := []string{"record", echoModule, "--allow", server.URL, "--settings", `{"url": "` + server.URL + `"}`, "--config", "node.json", "--lookup", "web,db", "--list", "--poll", "-o", fixture}
	if code, out, errs := plugin(t, args...); code != 0 || !strings.Contains(errs, "lookup web failed, and the fixture expects that: ") || !strings.Contains(errs, "certificate") {
		t.Errorf("without its authority: %d %s\n%s", code, out, errs)
	}
	code, out, errs := plugin(t, append(args, "--ca", authority)...)
	if code != 0 || strings.Contains(errs, "failed") || !strings.Contains(out, "4 exchanges, 4 cases; next: edgecache plugin test "+echoModule) {
		t.Fatalf("%d %s\n%s", code, out, errs)
	}
	server.Close()
	if code, out, errs := plugin(t, "test", echoModule, "--fixtures", fixture); code != 0 || !strings.Contains(out, "4 cases") {
		t.Errorf("what was recorded: %d %s\n%s", code, out, errs)
	}
	code, _, errs = plugin(t, "record", echoModule, "--allow", server.URL)
	if code != 2 || !strings.Contains(errs, "--lookup NAME, --list, --poll or --watch DURATION expected") {
		t.Errorf("nothing to record: %d %s", code, errs)
	}
}

// A node with the configuration that `plugin sign` prints must run the signed
// module, and no other.
func TestAPluginIsSignedAndANodeRunsIt(t *testing.T) {
	dir := t.TempDir()
	module, key := filepath.Join(dir, "zone.wasm"), filepath.Join(dir, "key.pem")
	testkit.CopyFile(t, zoneModule, module)
	testkit.CopyFile(t, zoneManifest, filepath.Join(dir, "zone.yaml"))
	if code, out, errs := plugin(t, "keygen", key); code != 0 || !strings.Contains(out, "edgecache plugin sign --key "+key) {
		t.Fatalf("keygen: %d %s%s", code, out, errs)
	}
	if info, err := os.Stat(key); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the key: %v %v, want that others cannot read it", info.Mode(), err)
	}
	check := func(told string) (code int, errs string) {
		t.Helper()
		_, lines, _ := strings.Cut(told, "signed:\n")
		config := testkit.Files(t, "edgecache.yaml", twoPorts+"filters: [{name: zone, plugin: "+module+"}]\n"+lines)
		var out strings.Builder
		code = run(t.Context(), []string{"check", "--config", config}, &out, &out)
		return code, out.String()
	}
	code, told, errs := plugin(t, "sign", "--key", key, module)
	if code != 0 || !strings.Contains(told, module+".sig") || !strings.Contains(told, "plugins: {require: signature, trust: [") {
		t.Fatalf("sign: %d %s%s", code, told, errs)
	}
	if code, errs := check(told); code != 0 {
		t.Errorf("what was signed: %d %s", code, errs)
	}
	manifest, err := os.ReadFile(filepath.Join(dir, "zone.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "zone.yaml"), bytes.Replace(manifest, []byte("[client.zone]"), []byte("[client.zone, client.ip]"), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, errs := check(told); code == 0 || !strings.Contains(errs, "zone.wasm.sig: the manifest is not the one that was signed") {
		t.Errorf("what was signed with another manifest: %d %s", code, errs)
	}
	testkit.CopyFile(t, zoneManifest, filepath.Join(dir, "zone.yaml"))
	if code, told, errs := plugin(t, "sign", "--module-only", "--key", key, module); code != 0 {
		t.Errorf("sign --module-only: %d %s%s", code, told, errs)
	}
	if code, errs := check(told); code != 0 {
		t.Errorf("what was signed without its manifest: %d %s", code, errs)
	}
	if err := os.Remove(module + ".sig"); err != nil {
		t.Fatal(err)
	}
	if code, errs := check(told); code == 0 || !strings.Contains(errs, "edgecache plugin sign makes it") {
		t.Errorf("what was not signed: %d %s", code, errs)
	}
}

func plugin(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = run(t.Context(), append([]string{"plugin"}, args...), &out, &errs)
	return code, out.String(), errs.String()
}

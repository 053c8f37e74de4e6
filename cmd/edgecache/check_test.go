package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestCheckPrintsTheEffectiveConfigurationWithoutSecrets(t *testing.T) {
	config := testkit.Files(t, "edgecache.yaml", `
cache: {ttl: 90s}
registries:
  - {name: consul, type: consul, address: ["http://me:hunter2@10.0.0.1:8500"], token: s3cret}
  - name: web
    type: httpjson
    address: http://127.0.0.1:9000
    path: /x/{name}
    headers: {Authorization: "Basic aHVudGVy"}
`)
	t.Setenv("EDGECACHE_CACHE_VERIFY", "70ms")
	t.Setenv("EDGECACHE_STORE_MAX_BYTES", "1GiB")
	t.Setenv("EDGECACHE_NONSENSE", "1")
	var stdout, stderr bytes.Buffer
	code := run(t.Context(), []string{"check", "--config", config, "--set", "http.timeout=9s"}, &stdout, &stderr)
	if code != 0 {
		t.Fatalf("exit %d: %s", code, stderr.String())
	}
	for _, want := range []string{"ttl: 1m30s", "verify: 70ms", "timeout: 9s", "data_dir: ./data", "max_bytes: 1GiB", "min_free: 5%", "token: '***'", "***@10.0.0.1", "Authorization: '***'"} {
		if !strings.Contains(strings.ReplaceAll(stdout.String(), `"`, "'"), want) {
			t.Errorf("%q is missing in\n%s", want, stdout.String())
		}
	}
	for _, secret := range []string{"hunter2", "s3cret", "aHVudGVy"} {
		if strings.Contains(stdout.String()+stderr.String(), secret) {
			t.Errorf("the output tells %s:\n%s", secret, stdout.String())
		}
	}
	if !strings.Contains(stderr.String(), "EDGECACHE_NONSENSE is not a setting") {
		t.Errorf("no warning in %q", stderr.String())
	}
}

func TestCheckFailsOnMistakes(t *testing.T) {
	config := testkit.Files(t, "edgecache.yaml", "cache: {tll: 1s}\n")
	var stderr bytes.Buffer
	if code := run(t.Context(), []string{"check", "--config", config}, io.Discard, &stderr); code != cli.ExitFailed {
		t.Errorf("exit %d, want %d", code, cli.ExitFailed)
	}
	if !strings.Contains(stderr.String(), "edgecache.yaml:1:9: cache.tll: unknown key; did you mean ttl?") {
		t.Errorf("stderr: %s", stderr.String())
	}
	if code := run(t.Context(), []string{"check", "--config", config + ".missing"}, io.Discard, io.Discard); code != cli.ExitFailed {
		t.Errorf("a missing file: exit %d, want %d", code, cli.ExitFailed)
	}
}

func TestCheckWarnsOfAServicesFileThatIsMissingOrBroken(t *testing.T) {
	t.Chdir(filepath.Dir(testkit.Files(t, "sound.yaml", webFile, "broken.yaml", "services: [{name: web, instanzes: []}]\n")))
	for file, want := range map[string]string{"sound.yaml": "", "broken.yaml": "instanzes", "missing.yaml": "missing.yaml"} {
		testkit.WriteFile(t, "edgecache.yaml", "registries: [{name: a, type: file, path: "+file+"}]\n")
		var stderr bytes.Buffer
		code := run(t.Context(), []string{"check", "--config", "edgecache.yaml"}, io.Discard, &stderr)
		if said := stderr.String(); code != 0 || !strings.Contains(said, want) || strings.Contains(said, "warning") != (want != "") {
			t.Errorf("%s: exit %d, %q", file, code, said)
		}
	}
}

// TestCheckLeavesARunningNodeAlone checks the configuration of a node that is
// running, and is in a cluster.
func TestCheckLeavesARunningNodeAlone(t *testing.T) {
	t.Parallel()
	config := testkit.Files(t, "edgecache.yaml", `node: {name: edge-1, data_dir: DIR/data}
http: {listen: "127.0.0.1:0", drain: 0s}
admin: {listen: "127.0.0.1:0"}
gossip: {peer_listen: "127.0.0.1:PORT", secret_file: DIR/secret}
registries: [{name: files, type: file, path: DIR/web.yaml}]
`, "secret", "the key of a cluster\n", "web.yaml", webFile)
	text, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	ports := testkit.Ports(t, 1)
	testkit.WriteFile(t, config, strings.Replace(string(text), "PORT", ports[0], 1))
	s := startServe(t, "--config", config, "--set", "node.data_dir="+filepath.Join(filepath.Dir(config), "data"))
	var stdout, stderr bytes.Buffer
	if code := run(t.Context(), []string{"check", "--config", config}, &stdout, &stderr); code != 0 || !strings.Contains(stdout.String(), "peer_listen: 127.0.0.1:"+ports[0]) {
		t.Errorf("check = %d\n%s%s", code, stdout.String(), stderr.String())
	}
	s.end(0)
}

func TestCheckAndServeRefuseTheSameFilesOfACluster(t *testing.T) {
	cert, key := certificateFiles(t)
	for gossip, want := range map[string]string{
		"tls: {cert: " + cert + ", key: " + key + ", ca: " + key + "}":   "gossip: tls: ca: ",
		"tls: {cert: " + cert + ", key: " + cert + ", ca: " + cert + "}": "gossip: tls: cert ",
		"secret_file: " + cert + ".none":                                 "gossip.secret_file: ",
	} {
		config := testkit.Files(t, "edgecache.yaml", twoPorts+`gossip: {peer_listen: "127.0.0.1:0", `+gossip+"}\n")
		var errs bytes.Buffer
		checked := run(t.Context(), []string{"check", "--config", config}, io.Discard, &errs)
		served, why := startAndStop(t, []string{"serve", "--config", config, "--set", "node.data_dir=" + t.TempDir()})
		if _, says, _ := strings.Cut("\n"+errs.String(), "\nedgecache: "); checked != cli.ExitFailed || served != cli.ExitFailed || says != why || !strings.Contains(says, want) {
			t.Errorf("%s\ncheck = %d %s\nserve = %d %s\nwant %s", gossip, checked, says, served, why, want)
		}
	}
}

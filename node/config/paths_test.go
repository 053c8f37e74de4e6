package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// peekAt returns what a configuration in the folder conf of the working directory says.
func peekAt(t *testing.T, text string, files []string, sets ...string) *Config {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.Mkdir("conf", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		testkit.WriteFile(t, file, "x")
	}
	cfg, _, m := Source{File: "conf/edgecache.yaml", Sets: sets}.decode([]byte(text))
	if err := m.Err(); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestAPathCountsFromTheFileOnlyIfItLeadsNowhereElse(t *testing.T) {
	cfg := peekAt(t, `
http: {tls: {cert: both, key: beside, client_ca: nowhere}}
registries: [{name: a, type: file, path: "*.json"}]`,
		[]string{"both", "conf/both", "conf/beside", "conf/a.json", "conf/flag"}, "admin.tls.cert=flag")
	if got, want := relativePaths(cfg), []string{"./conf/*.json", "./conf/beside", "both", "flag", "nowhere"}; !slices.Equal(got, want) {
		t.Errorf("paths = %q, want %q", got, want)
	}
	if cfg.Node.DataDir != "./data" {
		t.Errorf("node.data_dir = %s, which is not where released nodes have their data", cfg.Node.DataDir)
	}
}

func TestRelativeToFileMovesEveryPathAndNothingElse(t *testing.T) {
	cfg := peekAt(t, `
node: {relative_to: file}
audit: {path: log}
gossip: {secret_file: ./1, tls: {ca: "2"}}
filters: [{name: f, plugin: "3", manifest: "4"}, {name: g, plugin: "builtin:tenant"}, {name: h, plugin: "oci://127.0.0.1/a:b"}]
feeds: [{name: k, type: kafka, password_file: ./5, key: id}]
registries:
  - {name: a, type: wasm, plugin: "6", secrets: {s: {file: ./7}}, config: {token_file: own}}
  - {name: b, type: tools, servers: [{name: s, token_file: ./8}]}
  - {name: c, type: httpjson, path: "{name}", token_file: perhaps-the-secret, tls: {key: /absolute}}
  - {name: d, type: kubernetes, kubeconfig: "9"}`, []string{"1"})
	want := strings.Fields("./conf/1 ./conf/2 ./conf/3 ./conf/4 ./conf/5 ./conf/6 ./conf/7 ./conf/8 ./conf/9 perhaps-the-secret")
	if got := relativePaths(cfg); !slices.Equal(got, want) {
		t.Errorf("paths = %q, want %q", got, want)
	}
	if cfg.Node.DataDir != "./conf/data" || cfg.Audit.Path != "./conf/log" {
		t.Errorf("node.data_dir = %s, audit.path = %s", cfg.Node.DataDir, cfg.Audit.Path)
	}
}

func TestAFolderBelowEtcKeepsItsDataWhereTheServiceMayWrite(t *testing.T) {
	cfg, _, _ := Source{File: "/etc/edgecache/edgecache.yaml"}.decode([]byte("node: {relative_to: file}\ncli: {ca: ca.pem}"))
	if cfg.Node.DataDir != "/var/lib/edgecache/data" || cfg.CLI.CA != "/etc/edgecache/ca.pem" {
		t.Errorf("node.data_dir = %s, cli.ca = %s", cfg.Node.DataDir, cfg.CLI.CA)
	}
}

func TestAMistakeIsReportedWhereItWasMade(t *testing.T) {
	ca := testkit.NewAuthority(t, "edge")
	text := "gossip:\n  peer_listen: 127.0.0.1:0\n  join: [127.0.0.1:1]\nadmin: {tls: {cert: " + ca.CertFile + ", key: " + ca.KeyFile + "}}"
	for set, want := range map[string]string{
		"gossip.join=a:b:c": "\n--set: gossip.join[0]: ",
		"admin.tls.key=" + filepath.Join(t.TempDir(), "none"): "\n--set: admin.tls.key: open ",
		"node.relative_to=home":                               "working-dir or file expected",
	} {
		if _, _, err := (Source{File: "c.yaml", Sets: []string{set}}).Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("--set %s: %v, want %q", set, err, want)
		}
	}
}

func relativePaths(cfg *Config) (paths []string) {
	for _, in := range cfg.RelativeInputs() {
		paths = append(paths, in.Path)
	}
	return paths
}

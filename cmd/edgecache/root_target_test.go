package main

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// expectRun runs a command, and checks its exit code and a part of its output.
func expectRun(t *testing.T, code int, says string, args ...string) string {
	t.Helper()
	var out testkit.Buffer
	if got := run(t.Context(), args, &out, &out); got != code || !strings.Contains(out.String(), says) {
		t.Errorf("%q = %d, want %d and %q:\n%s", args, got, code, says, out.String())
	}
	return out.String()
}

func TestCommandsFindTheNodeByItsConfiguration(t *testing.T) {
	ca, stranger := testkit.NewAuthority(t, "ca"), testkit.NewAuthority(t, "stranger")
	own := ca.Issue(t, "edge", func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = []string{"edge-1.example"}, nil })
	ports := testkit.Ports(t, 2)
	text := fmt.Sprintf(`node: {name: edge-1, data_dir: ""}
http: {listen: "127.0.0.1:0", drain: 0s}
admin: {listen: "127.0.0.1:%s", tls: {cert: %s, key: %s}, tokens: [{name: ops, sha256: "%x", scopes: [admin]}]}
cli: {token_file: ops.token}
audit: {path: %s}
`, ports[0], own.CertFile, own.KeyFile, sha256.Sum256([]byte("the-token")), filepath.Join(t.TempDir(), "audit.jsonl"))
	config := testkit.Files(t, "edgecache.yaml", text, "ops.token", "the-token\n", "wrong.token", "another\n")
	startProcess(t, "--config", config)
	t.Setenv("EDGECACHE_ADDR", "127.0.0.1:"+ports[1])

	expectRun(t, 0, "edge-1  alive", "members", "--config", config)
	expectRun(t, 0, "edge-1  alive", "members", "--config", config, "--ca", ca.CertFile)
	expectRun(t, 1, "certificate", "members", "--config", config, "--ca", stranger.CertFile)
	expectRun(t, 1, "401", "members", "--config", config, "--token-file", filepath.Join(filepath.Dir(config), "wrong.token"))
	expectRun(t, 0, "configuration reloaded", "reload", "--config", config)
	eventually(t, func() string {
		if out := expectRun(t, 0, "", "audit", "--config", config); !strings.Contains(out, "reload") {
			return out
		}
		return ""
	})
	var out testkit.Buffer
	if run(t.Context(), []string{"doctor", "--config", config, "--ca", ca.CertFile, "-o", "json"}, &out, &out); !strings.Contains(out.String(), "edge-1 runs") {
		t.Errorf("doctor with --ca does not ask the node:\n%s", out.String())
	}

	testkit.WriteFile(t, config, text+"cache: {tll: 1s}\n")
	expectRun(t, 0, "edge-1  alive", "members", "--config", config)
	expectRun(t, 1, "the node refuses its configuration; nothing changed: configuration: 1 mistake\n", "reload", "--config", config)
	testkit.WriteFile(t, config, strings.Replace(text, "admin: {listen", "admin: {lisen", 1))
	expectRun(t, 1, "did you mean listen?", "members", "--config", config)
	testkit.WriteFile(t, config, strings.Replace(text, own.CertFile, stranger.CertFile, 1))
	expectRun(t, 1, "another certificate", "members", "--config", config)
}

func TestAnUnusedConfigurationIsPointedOut(t *testing.T) {
	t.Chdir(filepath.Dir(testkit.Files(t, "edgecache.yaml", "{}", "services.yaml", webFile)))
	for _, command := range []string{"check", "doctor"} {
		var out testkit.Buffer
		run(t.Context(), []string{command, "--set", "http.listen=127.0.0.1:0", "--set", "admin.listen=127.0.0.1:0"}, &out, &out)
		if !strings.Contains(out.String(), "give --config edgecache.yaml") {
			t.Errorf("%s says:\n%s", command, out.String())
		}
	}
}

func TestMembersSaysWhyThereAreNone(t *testing.T) {
	admin := runNode(t, fmt.Sprintf(`node: {name: early, data_dir: %s, ready_after: 1h}
http: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0"}
gossip: {peer_listen: "127.0.0.1:0", join: ["127.0.0.1:%s"]}`, t.TempDir(), testkit.Ports(t, 1)[0]), nil)
	out := expectRun(t, 0, "early is not a member yet", "members", "--address", admin)
	if !strings.Contains(out, "no other node answers") {
		t.Errorf("members gives no reason:\n%s", out)
	}
}

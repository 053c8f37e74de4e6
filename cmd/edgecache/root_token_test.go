package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestANewTokenWorksWithItsEntry(t *testing.T) {
	file := filepath.Join(t.TempDir(), "team.token")
	out := expectRun(t, 0, "Add this to http.tokens", "token", "new", "team", "--read", "*/team/*", "--save", file)
	token, err := os.ReadFile(file)
	if info, _ := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 || strings.Contains(out, strings.TrimSpace(string(token))) {
		t.Fatalf("the token is not private: %v\n%s", err, out)
	}
	expectRun(t, 0, "403 for the metrics", "token", "new", "scraper", "--scope", "metrics", "--read", "files")
	var ci struct{ Token, Entry string }
	if err := json.Unmarshal([]byte(expectRun(t, 0, "", "token", "new", "ci", "--scope", "invalidate", "--registry", "files", "-o", "json")), &ci); err != nil {
		t.Fatal(err)
	}
	admin := runNode(t, `node: {data_dir: ""}
http: {listen: "127.0.0.1:0"}
registries: [{name: files, type: file, path: `+testkit.Files(t, "services.yaml", twoServices)+`}]
admin:
  listen: "127.0.0.1:0"
  tokens:
    `+ci.Entry+out[strings.LastIndex(out, "\n\n"):], nil)
	expectRun(t, 0, "api-1", "get", "team/api", "--address", admin, "--token-file", file)
	expectRun(t, 3, "", "get", "web", "--address", admin, "--token-file", file)
	t.Setenv("EDGECACHE_TOKEN", ci.Token)
	expectRun(t, 0, "confirmed", "invalidate", "web", "--registry", "files", "--address", admin)
	expectRun(t, 1, "limited to the registries", "invalidate", "--all", "--address", admin)
	expectRun(t, 1, "file exists", "token", "new", "other", "--save", file)
}

func TestTokenNewRefusesWhatTheNodeWould(t *testing.T) {
	config := testkit.Files(t, "edgecache.yaml", "admin: {tokens: [{name: ci}]}\nregistries: [{name: files, type: file}]")
	expectRun(t, 2, `NAME: "CI"`, "token", "new", "CI")
	expectRun(t, 2, `--scope: "root"`, "token", "new", "ci", "--scope", "root")
	expectRun(t, 1, "has a token ci already", "token", "new", "ci", "--config", config)
	expectRun(t, 1, "no such registry", "token", "new", "a", "--read", "consul/*", "--config", config)
	expectRun(t, 0, "shown only now", "token", "new", "a", "--read", "files/*", "--config", config)
	parent := testkit.Files(t, "edgecache.yaml", "leaves: {tokens: [edge]}")
	expectRun(t, 0, "also add shop to leaves.tokens", "token", "new", "shop", "--config", parent)
}

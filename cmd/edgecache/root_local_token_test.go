package main

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTokensOfTheDataPortCloseTheAdminPortToAllButTheOperator(t *testing.T) {
	tokens := fmt.Sprintf(`tokens: [{name: app, sha256: "%x", scopes: [read]}]`, sha256.Sum256([]byte("of-the-app")))
	for _, dataDir := range []string{"", t.TempDir()} {
		admin := testkit.Address(t)
		text := func(ofData, ofAdmin string) string {
			return fmt.Sprintf("node: {data_dir: %q}\nhttp: {listen: \"127.0.0.1:0\", drain: 0s, %s}\nadmin: {listen: %q, %s}\n", dataDir, ofData, admin, ofAdmin)
		}
		config := testkit.Files(t, "edgecache.yaml", text(tokens, ""), "app.token", "of-the-app\n")
		app := config[:len(config)-len("edgecache.yaml")] + "app.token"
		startProcess(t, "--config", config)
		anybodyGets := func(want int, ofData, ofAdmin string) {
			t.Helper()
			testkit.WriteFile(t, config, text(ofData, ofAdmin))
			expectRun(t, 0, "reloaded", "reload", "--address", admin)
			resp, err := http.Get("http://" + admin + "/v1/status")
			if err != nil {
				t.Fatal(err)
			}
			if resp.Body.Close(); resp.StatusCode != want {
				t.Errorf("with {%s} and {%s}: %s, want %d", ofData, ofAdmin, resp.Status, want)
			}
		}
		anybodyGets(401, tokens, "")
		expectRun(t, 0, "alive", "members", "--address", admin, "--token-file", app)
		expectRun(t, 1, "scope", "reload", "--address", admin, "--token-file", app)
		anybodyGets(200, tokens, "without_tokens: open")
		anybodyGets(401, "", "") // the data port stays closed
		anybodyGets(200, "without_tokens: open", "")
		anybodyGets(401, "", "without_tokens: closed")
		expectRun(t, 1, "401", "members", "--address", admin)
	}
}

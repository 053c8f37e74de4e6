package main

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/oidc/oidctest"
	"github.com/edgecache/edgecache/internal/testkit"
)

// oidcNode is the configuration of a node whose admin port accepts the tokens of an
// issuer.
func oidcNode(t *testing.T, issuer *oidctest.Issuer) string {
	t.Helper()
	return testkit.Files(t, "edgecache.yaml", strings.Replace(twoPorts, "edge-1", "edge-1, data_dir: DIR/data", 1)+
		"oidc: {issuer: \""+issuer.URL+"\", ports: [admin], roles: [{claim: sub, value: jo, scopes: [admin]}]}\n"+
		"registries: [{name: files, type: file, path: DIR/web.yaml}]\n", "web.yaml", webFile)
}

func TestTokensAreValidAfterARestartWhileTheIssuerIsDown(t *testing.T) {
	t.Parallel()
	issuer := oidctest.New(t)
	config, token := oidcNode(t, issuer), testkit.Files(t, "token", issuer.Sign(t, nil))
	ask := func(s *served, command ...string) (code int, out string) {
		var stdout, stderr bytes.Buffer
		code = run(t.Context(), append(command, "--address", s.base, "--token-file", token), &stdout, &stderr)
		return code, stdout.String() + stderr.String()
	}
	p := startProcess(t, "--config", config)
	if code, out := ask(p.served, "status"); code != 0 || strings.Contains(out, "oidc") {
		t.Fatalf("status: %d %s", code, out)
	}
	if status, _ := p.request("GET", p.base+"/v1/status"); status != 401 {
		t.Errorf("the admin port without a token: %d, want 401", status)
	}
	if status, _ := p.request("GET", p.data+"/v1/services/web"); status != 200 {
		t.Errorf("the data port, which has no tokens: %d, want 200", status)
	}
	p.Kill()
	issuer.Down()

	p = startProcess(t, "--config", config)
	testkit.Until(t, "the status tells of the issuer", func() bool {
		code, out := ask(p.served, "status")
		if code != 0 {
			t.Fatalf("after the restart: %d %s", code, out)
		}
		return strings.Contains(strings.Join(strings.Fields(out), " "), "degraded: oidc: the keys of "+issuer.URL+" cannot be renewed")
	})
	issuer.Up(t)
}

func TestAReloadChangesRolesAndNotTheIssuer(t *testing.T) {
	t.Parallel()
	issuer := oidctest.New(t)
	config := oidcNode(t, issuer)
	s := startServe(t, "--config", config)
	before, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	reload := func() (status int, answer string) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.base+"/v1/config/reload", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+issuer.Sign(t, nil))
		resp, err := s.http.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(body)
	}
	testkit.WriteFile(t, config, strings.Replace(string(before), issuer.URL, "https://login.example.com", 1))
	if status, answer := reload(); status != 422 || !strings.Contains(answer, "oidc.issuer: changed from") {
		t.Errorf("another issuer: %d %s", status, answer)
	}
	testkit.WriteFile(t, config, strings.Replace(string(before), "value: jo", "value: sam", 1))
	if status, answer := reload(); status != 200 {
		t.Errorf("another role: %d %s", status, answer)
	}
	if status, answer := reload(); status != 403 || !strings.Contains(answer, "no role matches the token of oidc:jo") {
		t.Errorf("after the role was taken away: %d %s", status, answer)
	}
}

func TestATokenInUseEndsWithItsKey(t *testing.T) {
	t.Parallel()
	issuer := oidctest.New(t)
	s := startServe(t, "--config", oidcNode(t, issuer))
	accepts := func(token string) bool {
		return run(t.Context(), []string{"status", "--address", s.base, "--token-file", token}, io.Discard, io.Discard) == 0
	}
	old := testkit.Files(t, "token", issuer.Sign(t, nil))
	testkit.Until(t, "the node has the first key", func() bool { return accepts(old) })
	issuer.Rotate(t)
	fresh := testkit.Files(t, "token", issuer.Sign(t, nil))
	testkit.Until(t, "the node has the second key", func() bool { return accepts(fresh) })
	testkit.Until(t, "the old token is refused", func() bool { return !accepts(old) })
	s.end(0)
}

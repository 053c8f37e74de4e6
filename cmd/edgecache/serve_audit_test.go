package main

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

// auditOf returns the entries in an audit log as the command prints them, without
// the times and the ids.
func auditOf(t *testing.T, path string) string {
	t.Helper()
	var out strings.Builder
	r := auditReader{note: func(text string) { t.Error(text) }, keep: func(_ []byte, e *audit.Entry) {
		e.ID, e.Agent, e.Detail = "", "", strings.Split(e.Detail, ", sha256")[0]
		fmt.Fprintf(&out, "%s|%s|%s|%d %s|%s|%s\n", e.Who, e.What, e.Via, e.Status, e.Problem, e.From, about(e))
	}}
	if err := r.read([]string{path}); err != nil || len(r.broken) > 0 {
		t.Fatal(err, r.broken)
	}
	return out.String()
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEachChangeOfANodeIsInItsAuditLog(t *testing.T) {
	consul := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/agent/checks" {
			_, _ = io.WriteString(w, `{"web": {"Status": "passing", "ServiceName": "web"}}`)
		}
	}))
	t.Cleanup(consul.Close)
	config := testkit.Files(t, "edgecache.yaml", fmt.Sprintf(`node: {name: edge-1}
http: {listen: "127.0.0.1:0", drain: 0s, trusted_proxies: [127.0.0.1]}
admin:
  listen: "127.0.0.1:0"
  tokens:
    - {name: ci, sha256: "%x", scopes: [invalidate], registries: [files]}
    - {name: root, sha256: "%x", scopes: [admin]}
consul: {proxy: on}
audit: {path: DIR/audit.jsonl}
registries:
  - {name: files, type: file, path: DIR/web.yaml}
  - {name: consul, type: consul, address: %q, watch: false}
`, sha256.Sum256([]byte("ci-secret")), sha256.Sum256([]byte("root-secret")), consul.URL), "web.yaml", webFile)
	s := startServe(t, "--config", config)
	ask := func(request, token, body string) {
		t.Helper()
		method, url, _ := strings.Cut(request, " ")
		req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("X-Forwarded-For", "10.0.0.9")
		if token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := s.http.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	ask("POST "+s.base+"/v1/invalidate", "ci-secret", `{"services": [{"name": "web", "registry": "files"}], "mode": "hard", "wait": "all"}`)
	ask("POST "+s.base+"/v1/invalidate", "ci-secret", `{"prefixes": ["a/"], "registry": "consul"}`)
	ask("POST "+s.base+"/v1/invalidate", "", `{"all": true}`)
	ask("POST "+s.base+"/v1/refresh", "root-secret", `{"registry": "files"}`)
	ask("POST "+s.base+"/v1/members/edge-2/expel", "root-secret", "")
	ask("POST "+s.base+"/v1/keyring/install", "root-secret", `{"key": "never-in-the-audit-log"}`)
	ask("GET "+s.base+"/v1/status", "root-secret", "")
	ask("POST "+s.base+"/v1/lookup", "root-secret", `{"services": [{"name": "web"}]}`)
	ask("PUT "+s.data+"/v1/kv/color?token=never", "", "red")
	ask("PUT "+s.data+"/v1/agent/check/pass/web", "", "") // a heartbeat
	ask("PUT "+s.data+"/v1/agent/check/fail/web", "", "")
	ask("PUT "+s.data+"/v1/acl/destroy/never-either", "", "")
	testkit.WriteFile(t, config, readText(t, config)+"filters: ["+zoneFilter(true)+"]\n")
	ask("POST "+s.base+"/v1/config/reload", "root-secret", "")
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "reloaded by SIGHUP", func() bool { return strings.Contains(s.log.String(), `msg="configuration reloaded"`+"\n") })
	ask("POST "+s.base+"/v1/plugins/zone/reload", "root-secret", "")
	s.end(0)
	path := filepath.Join(filepath.Dir(config), "audit.jsonl")
	want := `|start|node|0 ||edgecache ` + version() + `
ci|invalidate|admin|200 |10.0.0.9|web in files, hard, wait all
ci|invalidate|admin|403 forbidden|10.0.0.9|prefix a/ in consul
|invalidate|admin|401 unauthenticated|10.0.0.9|
root|refresh|admin|200 |10.0.0.9|all in files
root|members-expel|admin|404 not-found|10.0.0.9|edge-2
root|keyring-install|admin|400 bad-request|10.0.0.9|
anonymous|write|consul|200 |10.0.0.9|PUT /v1/kv/color
anonymous|write|consul|200 |10.0.0.9|web in consul, PUT /v1/agent/check/fail/web, verify, wait all
anonymous|write|consul|200 |10.0.0.9|PUT /v1/acl/destroy/…
|plugin-change|reload|0 ||zone, filter added
root|config-reload|admin|200 |10.0.0.9|
|config-reload|signal|0 ||
root|plugins-reload|admin|200 |10.0.0.9|zone
|stop|node|0 ||
`
	if got := auditOf(t, path); got != want {
		t.Errorf("the audit log has\n%s\nwant\n%s", got, want)
	}
	if text := readText(t, path); strings.Contains(text, "never") || strings.Contains(text, "secret") {
		t.Errorf("a secret is in the audit log:\n%s", text)
	}
}

func TestADiskThatHangsStopsNoInvalidation(t *testing.T) {
	if info, err := os.Stat("/dev/full"); err != nil || info.Mode()&os.ModeDevice == 0 {
		t.Skip("this system has no device that is always full")
	}
	testkit.WithoutRace(t)
	pipe := filepath.Join(t.TempDir(), "pipe") // who opens it waits for a reader
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	admin := runNode(t, fmt.Sprintf(nodeText, t.TempDir(), filepath.Join(t.TempDir(), "none.yaml")), func(cfg *config.Config) { cfg.Audit.Path = pipe })
	t.Cleanup(func() { // before the node closes
		reader, err := os.Open(pipe)
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			defer reader.Close()
			_, _ = io.Copy(io.Discard, reader)
		}()
	})
	long := strings.Repeat("x", 500)
	body := `{"tags": ["` + strings.Repeat(long+`", "`, 999) + long + `"]}`
	for lost := false; !lost; {
		resp, err := http.Post(admin+"/v1/invalidate", "application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Fatalf("invalidate: %s", resp.Status)
		}
		_, out, _ := command(t, admin, "status")
		lost = strings.Contains(out, "degraded: audit log: more came than the disk took; lines that wait: ") && strings.Contains(out, ", lost: 1")
	}
}

func TestAFullDiskIsNamedAndStopsNoInvalidation(t *testing.T) {
	admin := runNode(t, fmt.Sprintf(nodeText, t.TempDir(), filepath.Join(t.TempDir(), "none.yaml")), func(cfg *config.Config) { cfg.Audit.Path = "/dev/full" })
	if code, _, errs := command(t, admin, "invalidate", "--all"); code != 0 {
		t.Errorf("invalidate = %d %s", code, errs)
	}
	eventually(t, func() string {
		if _, out, _ := command(t, admin, "status"); !strings.Contains(out, "audit log: write /dev/full: no space left on device") {
			return "the status does not name the fault:\n" + out
		}
		return ""
	})
}

package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const withSlips = `
node: {name: edge-1, data_dir: ""}
http: {listen: "127.0.0.1:0"}
admin:
  listen: 127.0.0.1:0
  tokens:
    - {name: all, sha256: %x, scopes: [read]}
    - {name: some, sha256: %x, scopes: [read], read: [files/w*, files/x*, api/passed, api/kept, api/never]}
registries:
  - {name: files, type: file, path: %s, services: [w*, shop-*], warm: [web, al]}
  - name: api
    type: http
    address: %s
    listen: 127.0.0.1:0
    forward: [X-Trace-*, X-Other]
    rules:
      - {path: /api/, ttl: 1h}
      - {path: /passed, pass: true}
      - {path: /*, ttl: 1h, drop_parameters: [utm_*, gclid], drop_cookies: [_ga, _gid]}
`

func TestStatusNamesWhatHasMatchedNothing(t *testing.T) {
	origin := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(origin.Close)
	services := filepath.Join(t.TempDir(), "services.yaml")
	testkit.WriteFile(t, services, twoServices)
	admin := runNode(t, fmt.Sprintf(withSlips, sha256.Sum256([]byte("all")), sha256.Sum256([]byte("some")), services, origin.URL), nil)
	status := func(token string) (s nodeState) {
		t.Setenv("EDGECACHE_TOKEN", token)
		_, out, errs := command(t, admin, "status", "-o", "json")
		if err := json.Unmarshal([]byte(out), &s); err != nil {
			t.Fatal(err, errs)
		}
		return s
	}
	for _, target := range []string{"/api/users", "/passed", "/kept?a=1&utm_source=x"} {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+status("all").Mirrors[0].Listen+target, nil)
		req.Header, req.Close = http.Header{"X-Trace-Id": {"1"}, "Cookie": {"_ga=1"}}, true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	eventually(t, func() string {
		var got []string
		for _, u := range status("all").Unmatched {
			got = append(got, u.Value)
		}
		if want := []string{"shop-*", "al", "files/x*", "api/never", "/api/", "gclid", "_gid", "X-Other"}; !slices.Equal(got, want) {
			return fmt.Sprintf("unmatched are %q, want %q", got, want)
		}
		return ""
	})
	_, out, _ := command(t, admin, "status")
	for _, hint := range []string{"/api/* matches", "warm: all?"} {
		if !strings.Contains(out, hint) {
			t.Errorf("status lacks %q:\n%s", hint, out)
		}
	}
	t.Setenv("EDGECACHE_TOKEN", "some")
	if _, out, _ := command(t, admin, "status"); strings.Contains(out, "shop-*") {
		t.Errorf("a token with rules sees patterns of others:\n%s", out)
	}
}

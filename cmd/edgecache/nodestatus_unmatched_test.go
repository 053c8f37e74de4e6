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

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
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
	status := func(token string) (s report.NodeState) {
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

const withSlipsAboutClients = `
node: {name: edge-1, data_dir: ""}
http:
  listen: 127.0.0.1:%s
  hosts: [cache.test, cahce.test]
  cors: ["https://app.test", "https://apq.test"]
  trusted_proxies: [127.0.0.1, 192.0.2.0/24, 198.51.100.0/24]
admin: {listen: "127.0.0.1:0", hosts: [admin.test, amdin.test]}
consul: {allow_stale: [services, kv/treafik]}
dns: {listen: "127.0.0.1:0", domains: [consul., crop.]}
registries:
  - {name: files, type: file, path: %s}
  - name: api
    type: http
    address: %s
    listen: 127.0.0.1:0
    server_names: [api.test, "images.test:5000", api.tset]
    hosts: [%[4]s/files, %[4]s/flies]
`

func TestStatusNamesTheHostsOriginsAndNetworksThatNoClientHasMatched(t *testing.T) {
	storage := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(storage.Close)
	origin := httptest.NewServer(http.RedirectHandler(storage.URL+"/files/a", http.StatusFound))
	t.Cleanup(origin.Close)
	services, port := filepath.Join(t.TempDir(), "services.yaml"), testkit.Ports(t, 1)[0]
	testkit.WriteFile(t, services, twoServices)
	admin := runNode(t, fmt.Sprintf(withSlipsAboutClients, port, services, origin.URL, storage.URL), nil)
	status := func() (s report.NodeState) {
		_, out, errs := command(t, admin, "status", "-o", "json")
		if err := json.Unmarshal([]byte(out), &s); err != nil {
			t.Fatal(err, errs)
		}
		return s
	}
	get := func(url, host string, header http.Header) {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		req.Host, req.Header, req.Close = host, header, true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	get("http://127.0.0.1:"+port+"/v1/health/service/web?consistent", "Cache.test:"+port, http.Header{"Origin": {"https://app.test"}})
	get("http://"+strings.TrimPrefix(admin, "http://")+"/v1/status", "admin.test", nil)
	mirror := "http://" + status().Mirrors[0].Listen
	get(mirror+"/a", "api.test:8080", nil)
	get(mirror+"/v2/a/manifests/1?ns=images.test%3A5000", "localhost", nil)
	var got []string
	for _, u := range status().Unmatched {
		got = append(got, u.Value)
	}
	want := []string{"api.tset", storage.URL + "/flies", "cahce.test", "https://apq.test", "192.0.2.0/24", "198.51.100.0/24", "amdin.test", "kv/treafik", "crop."}
	if !slices.Equal(got, want) {
		t.Errorf("unmatched are %q, want %q", got, want)
	}
	if _, out, _ := command(t, admin, "status"); !strings.Contains(out, `http.trusted_proxies: "192.0.2.0/24", "198.51.100.0/24"`) {
		t.Errorf("the values of one key are apart:\n%s", out)
	}
}

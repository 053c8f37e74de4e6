package main

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestADownloadThatFailsAtTheStartIsRepeated(t *testing.T) {
	t.Parallel()
	const hostile = "../../plugins/testdata/hostile/"
	var files ociregistry.Registry
	var failures atomic.Int64 // how many requests still fail
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if failures.Add(-1) >= 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		files.ServeHTTP(w, r)
	}))
	host, dir := server.Listener.Addr().String(), t.TempDir()
	start := func(version string, failing int64) (s *served, hash string) {
		manifest := strings.Replace(string(contentOf(t, hostile+"hostile.yaml")), "0.0.1", version, 1)
		module := guest.WithManifest(contentOf(t, hostile+"scribble.wasm"), []byte(manifest))
		failures.Store(0)
		source, err := artifact.Push(t.Context(), artifact.Bundle{Module: module}, "oci://"+host+"/f:1", artifact.Options{PlainHTTP: []string{host}})
		if err != nil {
			t.Fatal(err)
		}
		failures.Store(failing)
		config := filepath.Join(dir, "edgecache.yaml")
		testkit.WriteFile(t, filepath.Join(dir, "s.yaml"), "services: []\n")
		testkit.WriteFile(t, config, twoPorts+fmt.Sprintf("registries: [{name: s, type: file, path: s.yaml}]\nplugins: {download: {plain_http: [%q]}}\n"+
			"filters: [{name: f, plugin: %q, may: [drop, reorder, deny], on_failure: open}]\n", host, source))
		return startServe(t, "--config", config, "--set", "node.data_dir="+filepath.Join(dir, "data")), fmt.Sprintf("%x", sha256.Sum256(module))
	}
	s, first := start("1.0.0", 1)
	s.end(0)
	s, second := start("2.0.0", 1<<30)
	if p := s.plugin(); p.SHA256 != first || !strings.Contains(p.Error, "503") {
		t.Errorf("while the server is down: %+v", p)
	}
	failures.Store(0)
	testkit.Until(t, "the second version runs", func() bool {
		p := s.plugin()
		return p.SHA256 == second && p.Error == ""
	})
}

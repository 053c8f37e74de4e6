package config

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestAConfigurationIsTheSameInAllSpellings(t *testing.T) {
	type fields = registrytest.Fields
	said := fields{
		"node", fields{"name", "edge-1", "zone", "1", "region", "0012"},
		"http", fields{"listen", "127.0.0.1:7400", "max_age", "5s", "limits", fields{"connections", 1000, "body", "2MiB"}},
		"gossip", fields{"join", []any{"edge-2:7403", "10.0.0.3:7403"}, "listen", "127.0.0.1:7402", "peer_listen", "127.0.0.1:7403", "insecure", "true"},
		"registries", []any{
			fields{"name", "files", "type", "file", "path", "Zoë's #1/*.yaml"},
			fields{"name", "docs", "type", "httpjson", "address", "http://127.0.0.1:8080/a,b", "path", "/{name}", "rate", 250},
		},
	}
	path := filepath.Join(t.TempDir(), "edgecache.yaml")
	want := ""
	for seed := range uint64(100) {
		s := registrytest.Speller{Rand: rand.New(rand.NewPCG(seed, 1))}
		text := s.YAML(said)
		if err := os.WriteFile(path, s.File(text), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, _, err := Source{File: path}.Load()
		if err != nil {
			t.Fatalf("seed %d: %v\n%s", seed, err, text)
		}
		got, err := cfg.Effective()
		if err != nil {
			t.Fatal(err)
		}
		if want == "" {
			want = got
		}
		if got != want || cfg.Node.Region != "0012" || cfg.Registries[1].Rate != 250 || cfg.Gossip.Join[0] != "edge-2:7403" {
			t.Fatalf("seed %d:\n%s\nread as\n%s\nwant\n%s", seed, text, got, want)
		}
	}
}

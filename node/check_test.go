package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/artifact"
)

func TestCheckNeedsNoNetwork(t *testing.T) {
	server := testkit.NewServer(t, &ociregistry.Registry{})
	host := server.Listener.Addr().String()
	push := func(name string) string {
		b, err := artifact.Read("builtin:"+name, "")
		if err == nil {
			name, err = artifact.Push(t.Context(), b, "oci://"+host+"/"+name+":1", artifact.Options{PlainHTTP: []string{host}})
		}
		if err != nil {
			t.Fatal(err)
		}
		return name
	}
	zone := push("zone-affinity")
	text := fmt.Sprintf(`
node: {data_dir: %q}
plugins: {require: digest, download: {plain_http: [%q]}}
filters: [{name: zone, plugin: %q, config: {strict: true}}]
registries:
  - {name: all, type: merge, of: [sky]}
  - {name: sky, type: wasm, plugin: %q, config: {url: "http://127.0.0.1:1"}, allow: ["http://127.0.0.1:1"]}
`, t.TempDir(), host, zone, push("skydns-etcd"))
	check := func(text string, unchecked int, want string) *config.Config {
		t.Helper()
		cfg, _, err := config.Source{}.Parse([]byte(text))
		if err == nil {
			if lines := cfg.Unchecked(); len(lines) != unchecked {
				t.Errorf("unchecked: %q, want %d", lines, unchecked)
			}
			err = Check(cfg, Options{})
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Fatalf("%v, want %q", err, want)
		}
		return cfg
	}
	misspelled := strings.Replace(text, "strict", "strikt", 1)
	check(misspelled, 2, "")
	check(strings.Replace(text, zone[strings.Index(zone, "@"):], "", 1), 0, "filters[0].plugin: ")
	check(strings.Replace(text, "plain_http: [", "timeout: -1s, plain_http: [", 1), 0, "plugins.download.timeout: ")
	cfg := check(text, 2, "")
	if printed, err := cfg.Effective(); err != nil || !strings.Contains(printed, zone) {
		t.Errorf("%s, %v; want %s", printed, err, zone)
	}
	n, err := New(cfg, Options{})
	if err == nil {
		err = n.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	server.Close()
	check(text, 0, "")
	check(misspelled, 0, "strikt")
}

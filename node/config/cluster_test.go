package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestMemberlistListensWhereItMay(t *testing.T) {
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	testkit.WriteFile(t, secret, "a key of a cluster\n")
	for text, want := range map[string]string{
		`peer_listen: "127.0.0.1:7402"`:                                      "127.0.0.1:0",
		`secret_file: ` + secret:                                             ":7403",
		`{peer_listen: "10.0.0.1:7500", insecure: true}`:                     "10.0.0.1:7403",
		`{secret_file: ` + secret + `, listen: "[::]:7000"}`:                 "[::]:7000",
		`{peer_listen: ":7402", tls: {cert: c.pem, key: k.pem, ca: ca.pem}}`: ":7403",
		`{label: a, peer_listen: "[::1]:7402"}`:                              "[::1]:0",
	} {
		if !strings.HasPrefix(text, "{") {
			text = "{" + text + "}"
		}
		cfg, _ := parse(t, fmt.Sprintf("node: {data_dir: %s}\ngossip: %s\n", dir, text), nil, nil)
		if cfg.Gossip.Listen != want {
			t.Errorf("%s: listens at %q, want %q", text, cfg.Gossip.Listen, want)
		}
	}
	if cfg, _ := parse(t, "", nil, nil); cfg.Gossip.Listen != "" || cfg.Clustered() {
		t.Errorf("a node without gossip: %+v", cfg.Gossip)
	}
	for text, want := range map[string]string{
		`{peer_listen: "127.0.0.1:7402", listen: ":7403"}`: "gossip.listen: :7403 can be reached from other machines: set secret_file or tls, or insecure: true",
		`{peer_listen: "127.0.0.1:7402", listen: "7403"}`:  `gossip.listen: "7403": host:port expected, for example :7403`,
	} {
		if got := refused(t, fmt.Sprintf("node: {data_dir: %s}\ngossip: %s\n", dir, text), nil, nil); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", text, got, want)
		}
	}
}

func TestJoinHasADefaultPort(t *testing.T) {
	cfg, _, err := Source{}.Parse([]byte(`gossip: {peer_listen: "127.0.0.1:0", join: [edge-1, 127.0.0.2, "::1", "[::2]", "edge-2:1"]}`))
	if err != nil {
		t.Fatal(err)
	}
	if want := strings.Fields("edge-1:7402 127.0.0.2:7402 [::1]:7402 [::2]:7402 edge-2:1"); !slices.Equal(cfg.Gossip.Join, want) {
		t.Errorf("gossip.join = %q, want %q", cfg.Gossip.Join, want)
	}
	if _, _, err := (Source{}).Parse([]byte(`gossip: {peer_listen: "127.0.0.1:0", join: ["7402"]}`)); err == nil {
		t.Error("a port alone counts as a host")
	}
}

func TestALeafHasNoRegistriesAndNoCluster(t *testing.T) {
	const leaf = "parent: {address: [core-1]}\n"
	for text, want := range map[string]string{
		leaf + "registries: [{name: a, type: file, path: a.yaml}]": "registries: a leaf gets its registries from its parent",
		leaf + "gossip: {join: [\"core-1:7402\"]}":                 "gossip: a leaf is no member",
		"parent: {address: []}":                                    "parent.address: empty",
		"parent: {ca: none.pem}":                                   "parent.address: empty",
		"parent: {address: [\"https://core-1:7402\"]}":             "a host or host:port expected",
		"leaves: {listen: \":7402\"}":                              "other nodes take leaves on gossip.peer_listen",
	} {
		if got := refused(t, text, nil, nil); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", text, got, want)
		}
	}
}

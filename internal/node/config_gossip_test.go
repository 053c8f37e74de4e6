package node

import (
	"slices"
	"strings"
	"testing"
)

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

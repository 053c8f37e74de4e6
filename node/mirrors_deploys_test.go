package node

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestADeployReachesLeavesAndKeepsTheEntriesForAnOutage(t *testing.T) {
	t.Parallel()
	dir, ca := t.TempDir(), testkit.NewAuthority(t, "fleet")
	path, token, cert := filepath.Join(dir, "services.yaml"), filepath.Join(dir, "token"), ca.Issue(t, "node")
	_, oldEntry := startInstance(t, "old", "")
	next, nextEntry := startInstance(t, "next", "")
	writeInstances(t, path, oldEntry)
	testkit.WriteFile(t, token, "the-token-of-the-leaf")
	hub := openFleetNode(t, "hub", withServiceOrigin(path, "service://web", "")+
		fmt.Sprintf("http: {listen: \"127.0.0.1:0\", drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [read]}]}\n", sha256.Sum256([]byte("the-token-of-the-leaf")))+
		fmt.Sprintf("gossip: {peer_listen: %q, tls: {cert: %s, key: %s, ca: %s}}\n", testkit.Address(t), cert.CertFile, cert.KeyFile, ca.CertFile))
	leaf := openFleetNode(t, "leaf", openPort+fmt.Sprintf("parent: {address: [%q], token_file: %s, ca: %s}\n", hub.Addrs().Peer, token, ca.CertFile)+
		`mirrors: [{name: site, listen: "127.0.0.1:0"}]`)
	leaf.willAnswer(t, "200 old", "GET /page")
	hub.mustAnswer(t, "200 old", "GET /page/2")
	writeInstances(t, path, nextEntry)
	leaf.willAnswer(t, "200 next", "GET /page")
	next.Close()
	hub.mustAnswer(t, "200 old", "GET /page/2")
}

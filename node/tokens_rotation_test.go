package node

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// restarted removes the named files of the data directory between the end and the start.
func (f fleetNode) restarted(t *testing.T, without ...string) fleetNode {
	t.Helper()
	f.Close()
	for _, name := range without {
		if err := os.Remove(f.config.InDataDir(name)); err != nil {
			t.Fatal(err)
		}
	}
	source := config.Source{File: f.file}
	cfg, _, err := source.Load()
	if err != nil {
		t.Fatal(err)
	}
	f.Node = openNode(t, cfg, Options{Source: source})
	return f
}

func TestALeafFollowsTheRotationOfItsToken(t *testing.T) {
	t.Parallel()
	port, tokenFile := testkit.Ports(t, 1)[0], testkit.Files(t, "token", "first\n")
	hub := openFleetNode(t, "hub", fmt.Sprintf("http: {listen: \"127.0.0.1:0\", tokens: [{name: leaf, sha256: %x, scopes: [read]}]}\n"+
		"gossip: {peer_listen: \"127.0.0.1:%s\"}\n", sha256.Sum256([]byte("first")), port))
	below := fmt.Sprintf("http: {listen: \"127.0.0.1:0\"}\nparent: {address: [\"127.0.0.1:%s\"], token_file: %s}\n", port, tokenFile)
	shop := openFleetNode(t, "shop", below)
	do := func(action string, force bool) (registry.TokenReport, error) {
		return hub.rotations.Do(t.Context(), "leaf", registry.TokenStep{Action: action, Force: force})
	}
	await := func(moved, waiting int) {
		t.Helper()
		testkit.Eventually(t, "the leaves", func() error {
			if r, _ := do("", false); r.Moved != moved || r.Waiting != waiting || waiting > 0 && !strings.Contains(r.Leaves[0].Needs, "no disk") {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
	}
	await(1, 0)
	testkit.Until(t, "a synced member", hub.synced)
	report, err := do(registry.TokenRotate, false)
	if err != nil {
		t.Fatal(err)
	}
	await(1, 0)
	diskless := openNode(t, parseConfig(t, "node: {name: till, data_dir: \"\"}\nadmin: {listen: \"127.0.0.1:0\"}\n"+below), Options{})
	await(1, 1)
	if _, err := do(registry.TokenFinish, false); err == nil {
		t.Error("the rotation ends, although a restart would lock a leaf out")
	}
	connects := shop.leaf.Connects()
	if _, err := do(registry.TokenFinish, true); err != nil {
		t.Fatal(err)
	}
	diskless.Close()
	await(1, 0)
	if shop.leaf.Connects() != connects {
		t.Error("the end of the old token has ended the connection")
	}
	if info, err := os.Stat(shop.config.InDataDir(successorsFile)); err != nil || filepath.Separator == '/' && info.Mode().Perm() != 0o600 {
		t.Errorf("the leaf's file: %v, %v", info, err)
	}

	if probes, newer, err := ProbeParents(t.Context(), shop.config); err != nil || !newer || len(probes) != 1 || probes[0].Err != nil {
		t.Errorf("a probe with the kept token: %v, newer: %t, %v", probes, newer, err)
	}
	testkit.WriteFile(t, tokenFile, report.Token)
	if _, newer, err := ProbeParents(t.Context(), shop.config); err != nil || newer {
		t.Errorf("a probe with the new token in the file: newer: %t, %v", newer, err)
	}
	testkit.WriteFile(t, tokenFile, "first\n")

	connected := func() bool { return shop.Status().Parent.Connected }
	hub, shop = hub.restarted(t), shop.restarted(t)
	testkit.Until(t, "a connection with the kept token", connected)
	if _, err := hub.server.AdmitLeaf(netip.IPv6Loopback(), "first"); err == nil {
		t.Error("the old token is valid after a restart")
	}
	testkit.WriteFile(t, tokenFile, "wrong\n")
	shop = shop.restarted(t)
	shop.awaitProblem(t, "the token is none of its http.tokens")
	testkit.WriteFile(t, tokenFile, "first\n")
	hub, shop = hub.restarted(t, rotationsFile), shop.restarted(t)
	testkit.Until(t, "a connection to a member that knows only the file's token", connected)

	if _, err := do(registry.TokenRevoke, false); err != nil {
		t.Fatal(err)
	}
	shop.awaitProblem(t, "the token is revoked")
	hub = hub.restarted(t)
	if got := answerOf(t, hub.Addrs().HTTP, "/v1/services", ""); !strings.HasPrefix(got, "401") {
		t.Errorf("a port whose tokens are all revoked answers %s", got)
	}
	if hub.rotations.Accepts(report.Token) {
		t.Error("the successor is back")
	}
}

func TestASuccessorIsSavedOnlyWhereALeafMayNeedIt(t *testing.T) {
	for name, change := range map[string]func(*config.Config){
		"":                        func(*config.Config) {},
		"no port for leaves":      func(c *config.Config) { c.Leaves.Listen = "" },
		"no room for leaves":      func(c *config.Config) { c.Leaves.Max = 0 },
		"leaves have another":     func(c *config.Config) { c.Leaves.Tokens = []string{"other"} },
		"it only writes":          func(c *config.Config) { c.HTTP.Tokens[0].Scopes = []string{"write"} },
		"it opens the admin port": func(c *config.Config) { c.Admin.Tokens = c.HTTP.Tokens },
	} {
		cfg := config.Defaults()
		cfg.Leaves.Listen, cfg.Leaves.Max = "127.0.0.1:0", 1
		cfg.HTTP.Tokens = []httpd.Token{{Name: "leaf", SHA256: "9f86", Scopes: []string{"read"}}}
		change(cfg)
		for _, token := range configuredTokens(cfg) {
			if token.SaveSuccessor != (name == "") {
				t.Errorf("%q: %+v", name, token)
			}
		}
	}
}

package node

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// A fleetNode is an open node whose file a test can change.
type fleetNode struct {
	*Node
	file, head string
}

func openFleetNode(t *testing.T, name, text string) fleetNode {
	t.Helper()
	dir := t.TempDir()
	f := fleetNode{file: filepath.Join(dir, "edgecache.yaml"), head: fmt.Sprintf(
		"node: {name: %s, data_dir: %s}\nadmin: {listen: \"127.0.0.1:0\"}\naudit: {path: %s}\nstore: {min_free: 0%%}\n", name, filepath.Join(dir, "data"), filepath.Join(dir, "audit.log"))}
	return f.opened(t, text)
}

// opened returns f with a new node, whose configuration is the head and a text.
func (f fleetNode) opened(t *testing.T, text string) fleetNode {
	t.Helper()
	testkit.WriteFile(t, f.file, f.head+text)
	source := config.Source{File: f.file}
	cfg, _, err := source.Load()
	if err != nil {
		t.Fatal(err)
	}
	f.Node = openNode(t, cfg, Options{Source: source, Version: "v-" + cfg.Node.Name})
	return f
}

func openNode(t *testing.T, cfg *config.Config, o Options) *Node {
	t.Helper()
	if o.Compile == nil {
		o.Compile = compileOnce
	}
	n, err := New(cfg, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	if err := n.Open(); err != nil {
		t.Fatal(err)
	}
	return n
}

func (f fleetNode) awaitProblem(t *testing.T, want string) {
	t.Helper()
	testkit.Eventually(t, "the problem", func() error {
		if got := strings.Join(f.Status().Degraded, "\n"); !strings.Contains(got, want) {
			return fmt.Errorf("%q lacks %q", got, want)
		}
		return nil
	})
}

func TestLeavesOfLeavesAreSeenFromEachMemberAndCutOffWithTheirToken(t *testing.T) {
	t.Parallel()
	ca := testkit.NewAuthority(t, "fleet")
	cert, tokenFile := ca.Issue(t, "node"), filepath.Join(t.TempDir(), "token")
	testkit.WriteFile(t, tokenFile, "the-token-of-leaves\n")
	http := func(scopes string) string {
		return fmt.Sprintf("http: {listen: \"127.0.0.1:0\", tokens: [{name: leaf, sha256: %x, scopes: [%s]}]}\n", sha256.Sum256([]byte("the-token-of-leaves")), scopes)
	}
	gossip := func(join string) string {
		return fmt.Sprintf("gossip: {peer_listen: \"127.0.0.1:0\", join: [%s], tls: {cert: %s, key: %s, ca: %s}}\n", join, cert.CertFile, cert.KeyFile, ca.CertFile)
	}
	parent := func(of fleetNode) string {
		return fmt.Sprintf("parent: {address: [%q], token_file: %s, ca: %s}\n", of.Addrs().Peer, tokenFile, ca.CertFile)
	}
	one := openFleetNode(t, "one", http("read, invalidate")+gossip(""))
	two := openFleetNode(t, "two", http("read")+gossip(one.Addrs().Peer))
	site := openFleetNode(t, "site", http("read")+parent(one)+fmt.Sprintf("leaves: {listen: \"127.0.0.1:0\", tls: {cert: %s, key: %s}}\n", cert.CertFile, cert.KeyFile))
	shop := openFleetNode(t, "shop", http("read")+parent(site))
	testkit.Eventually(t, "the view", func() error {
		fleet, got := two.Fleet(t.Context(), registry.FleetQuery{Limit: 10}), ""
		for _, l := range fleet.Leaves {
			got += fmt.Sprintln(l.Name, l.Parent, l.Depth, l.Version, l.Token, l.Synced, l.Problems)
		}
		if want := "shop site 2 v-shop leaf true []\nsite one 1 v-site leaf true []\n"; got != want || len(fleet.Members) != 2 {
			return fmt.Errorf("%d members and\n%s", len(fleet.Members), got)
		}
		return nil
	})
	testkit.Until(t, "a ready leaf", func() bool { return shop.Status().Ready })
	if chain := shop.Status().Parent.Chain; fmt.Sprint(chain) != "[one site]" {
		t.Errorf("the leaf is below %v", chain)
	}

	reload := func(f fleetNode, text string) {
		testkit.WriteFile(t, f.file, f.head+text)
		if err := f.reload(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	reload(one, http("read")+gossip(""))
	testkit.Until(t, "a connection with the new rights", func() bool { return site.leaf.Connects() > 1 })
	reload(one, http("metrics")+gossip(""))
	site.awaitProblem(t, "no parent: "+one.Addrs().Peer+": it refuses this leaf: token leaf does not have the scope read")
	shop.awaitProblem(t, "parent site: it is not synced")

	reload(shop, http("read")+parent(two))
	testkit.Until(t, "another member of the same cluster", func() bool { return shop.Status().Parent.Name == "two" })
}

func TestANewLeafWithoutAParentIsNotReady(t *testing.T) {
	t.Parallel()
	other := openFleetNode(t, "other", "http: {listen: \"127.0.0.1:0\"}\n")
	leaf := openFleetNode(t, "leaf", fmt.Sprintf("http: {listen: \"127.0.0.1:0\"}\nparent: {address: [%q]}\n", other.Addrs().HTTP))
	leaf.awaitProblem(t, "parent.address must name gossip.peer_listen")
	leaf.awaitProblem(t, "unsynced")
	if s := leaf.Status(); s.Ready || s.Synced || leaf.gossip != nil {
		t.Errorf("ready: %v, synced: %v, in a cluster: %v", s.Ready, s.Synced, leaf.gossip != nil)
	}
	if why := leaf.Status().Unsynced; why == nil || !strings.Contains(why.ClientsGet, "no services") || !strings.Contains(why.Remedy, "parent.address") {
		t.Errorf("it explains that as %+v", why)
	}
}

func TestALeafIsReadyOnlyWhenItsPortsHaveTheRegistries(t *testing.T) {
	t.Parallel()
	origin, port := newStoreOrigin(t), testkit.Ports(t, 1)[0]
	leaf := openFleetNode(t, "leaf", fmt.Sprintf("http: {listen: \"127.0.0.1:0\"}\nparent: {address: [\"127.0.0.1:%s\"]}\nmirrors: [{name: api, listen: \"127.0.0.1:0\"}]\n", port))
	leaf.mirrors.mu.Lock()
	release := sync.OnceFunc(leaf.mirrors.mu.Unlock)
	defer release()
	openFleetNode(t, "hub", fmt.Sprintf("http: {listen: \"127.0.0.1:0\"}\ngossip: {peer_listen: \"127.0.0.1:%s\"}\nregistries: [{name: api, type: http, address: %q, listen: \"127.0.0.1:0\"}]\n", port, origin.URL))
	testkit.Until(t, "the registries in the cache", func() bool { return leaf.inherited.Load() != nil })
	if ready, _ := leaf.leafReady(); ready {
		t.Error("the leaf is ready, although its mirror would answer 502")
	}
	release()
	testkit.Until(t, "a ready leaf", func() bool { return leaf.Status().Ready })
	leaf.mustAnswer(t, "200 one", "GET /a")
}

func parseConfig(t *testing.T, text string) *config.Config {
	t.Helper()
	cfg, _, err := config.Source{File: "test.yaml"}.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

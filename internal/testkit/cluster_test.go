package testkit_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func wantConfig(t *testing.T, n *testkit.Node, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(n.Dir, testkit.NodeConfig)); err != nil || string(got) != want {
		t.Errorf("%s has\n%s, %v, want\n%s", n.Name, got, err, want)
	}
}

func TestMembersJoinTheFirstMembersAndALeafNamesItsParents(t *testing.T) {
	c := testkit.NewCluster(t, "edgecache")
	c.Seeds, c.Gossip, c.Parent = 2, testkit.Section{"expect": 3}, testkit.Section{"token_file": "token"}
	first, leaf, second, third := c.AddAt("d1", "a1", "p1", "g1"), c.AddAt("d2", "a2", "p2", "g2"), c.AddAt("d3", "a3", "p3", ""), c.AddAt("d4", "a4", "p4", "g4")
	leaf.Parents, second.Advertised = []string{first.Peer}, "front"

	second.Save(testkit.Section{"http": testkit.Section{"drain": "1s"}, "registries": []string{}})
	wantConfig(t, second, `{"admin":{"listen":"a3","without_tokens":"open"},"gossip":{"advertise":"front","expect":3,"join":["p1","front"],"peer_listen":"p3"},`+
		`"http":{"drain":"1s","listen":"d3"},"node":{"data_dir":"data","name":"edge-3"},"registries":[]}`)

	const own = "admin: {}\nhttp: {}\nnode: {}\n"
	third.Configure(own)
	wantConfig(t, third, `gossip: {"expect":3,"join":["p1","front"],"listen":"g4","peer_listen":"p4"}`+"\n"+own)
	leaf.Configure(own)
	wantConfig(t, leaf, `parent: {"address":["p1"],"token_file":"token"}`+"\n"+own)
	c.Standalone = true
	first.Configure(own)
	wantConfig(t, first, own)
}

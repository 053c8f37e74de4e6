package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	leakedKey = "the key that somebody found"
	newKey    = "the key that nobody else has"
)

// launchSealed starts a node that has leakedKey. Each node has its own file with the key,
// because a node writes new keys to this file.
func launchSealed(t *testing.T, n *testkit.Node) *node {
	t.Helper()
	n.Configure(`admin: {listen: "127.0.0.1:0"}
registries: [{name: services, type: file, path: ./services.yaml}]
`)
	n.WriteFile("services.yaml", "services: [{name: web, instances: [{address: 10.0.0.1, port: 80}]}]\n")
	n.WriteFile("secret", leakedKey+"\n")
	return launchAdded(t, n)
}

// sealedCluster starts a cluster that uses leakedKey.
func sealedCluster(t *testing.T, size int) (c *testkit.Cluster, all []*node) {
	t.Helper()
	c = newCluster(t, program)
	c.Gossip = object{"secret_file": "./secret"}
	for range size {
		c.Add()
	}
	for _, n := range c.Nodes {
		all = append(all, launchSealed(t, n))
	}
	for _, n := range all {
		n.serves()
	}
	for _, n := range all {
		n.isSynced()
		n.counts(size)
	}
	return c, all
}

// counts waits until the cluster has this number of members, and all of them
// confirm an invalidation that the node took.
func (n *node) counts(members int) {
	n.t.Helper()
	testkit.Eventually(n.t, fmt.Sprintf("%d members confirm", members), func() error {
		if c, a := n.invalidateAll("web"); a.status != http.StatusOK || len(c.Confirmed) != members || c.Members != members {
			return fmt.Errorf("%v", a)
		}
		return nil
	})
}

// must runs a command, whose exit code must be 0, and returns what it printed.
func must(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errs := command(t, args...)
	if code != 0 {
		t.Fatalf("%v ends with %d: %s", args, code, errs)
	}
	return out
}

func (n *node) secret() string {
	n.t.Helper()
	text, err := os.ReadFile(filepath.Join(filepath.Dir(n.config), "secret"))
	if err != nil {
		n.t.Fatal(err)
	}
	return string(text)
}

// says waits until the node's /readyz contains this text.
func (n *node) says(what string) {
	n.t.Helper()
	n.awaits("it says "+what, "/readyz", func(a *answer) bool { return strings.Contains(string(a.body), what) })
}

// The steps are those that docs/operate/security.md gives for a leaked key.
func TestALeakedKeyIsChangedAndWhoCameWithItStaysOut(t *testing.T) {
	t.Parallel()
	c, all := sealedCluster(t, 4)
	at, thief := all[0], all[3]
	files := t.TempDir()
	key, old := filepath.Join(files, "new"), filepath.Join(files, "old")
	testkit.WriteFile(t, key, newKey+"\n")
	testkit.WriteFile(t, old, leakedKey+"\n")

	must(t, "members", "expel", "edge-4", "--address", at.admin)
	thief.says("expelled from the cluster")
	c.Seeds = 3
	disguised := launchSealed(t, c.Add())
	disguised.serves()
	disguised.says("give it a newer key")
	its := filepath.Join(files, "its")
	testkit.WriteFile(t, its, "a key of the one who was expelled\n")
	for _, args := range [][]string{{"members", "expel", "edge-1"}, {"keyring", "install", its}} {
		if code, out, _ := command(t, append(args, "--address", thief.admin)...); code == 0 {
			t.Errorf("an expelled node does %v: %s", args, out)
		}
	}
	must(t, "keyring", "install", key, "--address", at.admin)
	must(t, "keyring", "use", key, "--address", at.admin)
	must(t, "keyring", "remove", old, "--address", at.admin)
	if out := must(t, "keyring", "list", "--address", at.admin); strings.Contains(out, "edge-4") || strings.Contains(out, "edge-5") {
		t.Errorf("the keys of who was expelled are listed:\n%s", out)
	}
	for _, n := range all[:3] {
		n.counts(3)
		if got := n.secret(); got != newKey+"\n" {
			t.Errorf("a member has the keys %q", got)
		}
	}
	if got := disguised.secret(); got != leakedKey+"\n" {
		t.Errorf("a stranger was given a key: %q", got)
	}
	disguised.says("no key in common")

	thief.stop()
	thief = thief.again()
	thief.says("expelled from the cluster")
	thief.stop()
	dir := filepath.Dir(thief.config)
	if err := os.RemoveAll(filepath.Join(dir, "data")); err != nil {
		t.Fatal(err)
	}
	testkit.WriteFile(t, filepath.Join(dir, "secret"), newKey+"\n")
	thief = thief.again()
	thief.isSynced()
	at.counts(4)
}

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/compiler"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
)

// openBesideOthers is runNode without its search for goroutines, which would find those of the other nodes.
func openBesideOthers(t *testing.T, text string) (admin string) {
	t.Helper()
	cfg, _, err := config.Source{}.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	n, err := node.New(cfg, node.Options{Version: version(), Compile: compiler.Compile})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	if err := n.Open(); err != nil {
		t.Fatal(err)
	}
	return "http://" + n.Addrs().Admin
}

func TestStepsOfATokenReachTheParentsThatHaveIt(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(file, text string) {
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		testkit.WriteFile(t, file, text)
	}
	nobody, files := "127.0.0.1:"+testkit.Ports(t, 1)[0], map[string]string{}
	write("cluster/m/members-ca.pem", "")
	write("cluster/operator/client.token", "reads")
	for _, node := range []string{"m", "a", "b"} {
		leaf, parent := "of-members", ""
		if node != "m" {
			leaf, parent = "of-site", fmt.Sprintf("parent: {address: [%q]}\n", nobody)
			write("cluster/operator/below-"+node+"/leaf.token", leaf)
		}
		text := fmt.Sprintf(`node: {name: %s, data_dir: %q}
http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: leaf, sha256: %q, scopes: [read]}, {name: client, sha256: %q, scopes: [read]}]}
admin: {listen: "127.0.0.1:0", tokens: [{name: admin, sha256: %q, scopes: [admin]}]}
leaves: {tokens: [leaf]}
`, node, t.TempDir(), setup.Hash(leaf), setup.Hash("reads"), setup.Hash("rules-"+node)) + parent
		files[node] = text + fmt.Sprintf("cli: {address: %q, token_file: cluster/%s/admin.token}\n", openBesideOthers(t, text), node)
		write("cluster/"+node+"/admin.token", "rules-"+node)
		write("cluster/"+node+"/edgecache.yaml", files[node])
	}
	run := func(code int, says, args, node string) string {
		t.Helper()
		return expectRun(t, code, says, append(strings.Fields("token "+args), "--config", "cluster/"+node+"/edgecache.yaml")...)
	}
	away := files["b"][:strings.Index(files["b"], "cli:")] + fmt.Sprintf("cli: {address: \"http://%s\"}\n", nobody)

	write("cluster/b/edgecache.yaml", away)
	run(cli.ExitUnconfirmed, "leaf.token.next", "rotate leaf", "a")
	write("cluster/b/edgecache.yaml", files["b"])
	run(1, "b may still accept the old token (it has missed a step)", "rotate leaf --finish", "a")
	run(0, "valid on a, b\n", "rotate leaf", "a")
	run(0, "token rotate leaf --config cluster/a/edgecache.yaml --finish", "status leaf", "a")
	run(0, "only its newest secret is valid on a, b\n", "rotate leaf --finish", "a")

	if said := run(0, "valid on m, a, b\n", "rotate client", "m") + run(0, "once its users", "status client", "m"); strings.Contains(said, "leaves") {
		t.Errorf("a token that is not for leaves: %s", said)
	}
	write("cluster/b/edgecache.yaml", away)
	run(cli.ExitUnconfirmed, "token rotate client --config", "rotate client --finish --force", "m")
	if text, _ := os.ReadFile("cluster/b/edgecache.yaml"); string(text) != away {
		t.Errorf("the file of a node that has not taken the step is changed: %s", text)
	}
	write("cluster/b/edgecache.yaml", files["b"])
	run(0, "revoked on m, a, b\n", "revoke client", "m")
	run(0, "revoked on b", "status client", "b")
}

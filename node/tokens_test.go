package node

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

func TestARestartOpensNoPortThatAReloadLeavesClosed(t *testing.T) {
	t.Parallel()
	token := "tokens: [{name: a, scopes: [read], sha256: " + strings.Repeat("a", 64) + "}]"
	services := testkit.Files(t, "services.yaml", "services: []\n")
	write := func(ports string) {
		testkit.WriteFile(t, services+".node", "node: {data_dir: "+services+".data}\nregistries: [{name: r, type: file, path: "+services+"}]\n"+
			`http: {listen: "127.0.0.1:0", drain: 0s, `+ports+"}\n"+`admin: {listen: "127.0.0.1:0", `+ports+"}\n")
	}
	var n *Node
	start := func() {
		if n != nil {
			n.Close()
		}
		source := config.Source{File: services + ".node"}
		cfg, _, err := source.Load()
		if err != nil {
			t.Fatal(err)
		}
		n = openNode(t, cfg, Options{Source: source})
	}
	write("tokens: []")
	start()
	for _, step := range []struct{ ports, status string }{
		{"tokens: []", "200"}, {token, "401"}, {"tokens: []", "401"}, {"without_tokens: open", "200"}, {"tokens: []", "200"},
		{"without_tokens: closed", "401"}, {"without_tokens: open, " + token, "401"}, {"without_tokens: open", "200"},
	} {
		write(step.ports)
		if err := n.reload(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, after := range []string{"reload", "restart"} {
			if after == "restart" {
				start()
			}
			for _, address := range []string{n.Addrs().HTTP, n.Addrs().Admin} {
				if got := answerOf(t, address, "/v1/services", ""); !strings.HasPrefix(got, step.status) {
					t.Errorf("%s, after a %s: %s, want %s", step.ports, after, got, step.status)
				}
			}
		}
	}
}

// portWith returns the section of a data port with tokens that may read.
func portWith(names ...string) string {
	var entries []string
	for _, name := range names {
		entries = append(entries, fmt.Sprintf("{name: %s, sha256: %x, scopes: [read]}", name, sha256.Sum256([]byte("the-token-of-"+name))))
	}
	return "http: {listen: \"127.0.0.1:0\", tokens: [" + strings.Join(entries, ", ") + "]}\n"
}

// mustAccept checks which of the tokens a, b and c the data port accepts.
func (f fleetNode) mustAccept(t *testing.T, want string) {
	t.Helper()
	got := ""
	for _, name := range []string{"a", "b", "c"} {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+f.Addrs().HTTP+"/v1/services", nil)
		req.Close = true
		req.Header.Set("Authorization", "Bearer the-token-of-"+name)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusUnauthorized {
			got += name
		}
	}
	if got != want {
		t.Errorf("%s accepts %q, want %q", f.options.Name, got, want)
	}
}

func TestARefusedReloadEndsARemovedTokenAndAddsNone(t *testing.T) {
	t.Parallel()
	keys, _ := laneKeys(t)
	n := openFleetNode(t, "n", portWith("a", "b")+keys)
	for _, refused := range []string{
		keys + "cache: {ttl: soon}\n",
		keys + "tracing: {endpoint: \"http://127.0.0.1:1\"}\n",
		strings.Replace(keys, "m.wasm", "missing.wasm", 1),
	} {
		testkit.WriteFile(t, n.file, n.head+portWith("b", "c")+refused)
		if err := n.reload(t.Context()); err == nil || !strings.Contains(err.Error(), "in http.tokens has ended") {
			t.Errorf("with %s: %v", refused, err)
		}
		n.mustAccept(t, "b")

		testkit.WriteFile(t, n.file, n.head+portWith("a", "b")+keys)
		if err := n.reload(t.Context()); err != nil {
			t.Fatal(err)
		}
		n.mustAccept(t, "ab")
	}
}

func TestAFailedReloadOfTheClusterEndsARemovedTokenOnAllMembers(t *testing.T) {
	t.Parallel()
	keys, _ := laneKeys(t)
	first := keys + "gossip: {peer_listen: \"127.0.0.1:0\"}\n"
	one := openFleetNode(t, "one", portWith("a", "b")+first)
	second := keys + "gossip: {peer_listen: \"127.0.0.1:0\", join: [" + one.Addrs().Peer + "]}\n"
	two := openFleetNode(t, "two", portWith("a", "b")+second)
	both := []fleetNode{one, two}
	for _, n := range both {
		testkit.Until(t, "a cluster", func() bool { return n.gossip.Synced() && len(n.gossip.Peers()) == 1 && n.gossip.Peers()[0].Connected })
	}
	testkit.WriteFile(t, one.file, one.head+portWith("b", "c")+first)
	testkit.WriteFile(t, two.file, two.head+portWith("b", "c")+second+"cache: {ttl: soon}\n")
	one.reloadCluster(t, registry.RolloutRequest{DryRun: true}, "refused: two", nil)
	for _, n := range both {
		n.mustAccept(t, "ab")
	}
	one.reloadCluster(t, registry.RolloutRequest{}, "refused: two", nil)
	for _, n := range both {
		n.mustAccept(t, "b")
	}
}

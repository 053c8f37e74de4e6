package node

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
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

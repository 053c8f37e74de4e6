package node

import "testing"

// The client's token may not see all that it changes.
func TestTheProxyAsksForNamesWithTheRegistrysToken(t *testing.T) {
	cfg := parseConfig(t, "consul: {proxy: on}\nregistries: [{name: one, type: consul, token: the node's}]\n")
	u, err := new(Node).newUpstream(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	if token, err := u.Token(); token != "the node's" || err != nil {
		t.Errorf("got %q, %v", token, err)
	}
}

func TestTheProxyKnowsWhetherConsulHasAllServices(t *testing.T) {
	for rest, want := range map[string]bool{
		`kv: [app/]`:                           true,
		`watch: true}, {name: b, type: redis`:  true,
		`watch: true}, {name: b, type: consul`: false,
		`tags: [v1]`:                           false,
		`node_meta: {rack: a}`:                 false,
		`services: [web]`:                      false,
		`ask: "eu-{name}"`:                     false,
	} {
		cfg := parseConfig(t, "consul: {proxy: a}\nregistries: [{name: a, type: consul, "+rest+"}]\n")
		if got := isSole(cfg, &cfg.Registries[0]); got != want {
			t.Errorf("%s: %t", rest, got)
		}
	}
}

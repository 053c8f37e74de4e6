package node

import "testing"

// The client's token may not see all that it changes.
func TestTheProxyAsksForNamesWithTheRegistrysToken(t *testing.T) {
	cfg := parseConfig(t, "consul: {proxy: on}\nregistries: [{name: one, type: consul, token: the node's}]\n")
	u, err := newUpstream(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	if token, err := u.Token(); token != "the node's" || err != nil {
		t.Errorf("got %q, %v", token, err)
	}
}

package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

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

func TestLookupsWatchesAndTheProxyShareServersAndCounter(t *testing.T) {
	t.Parallel()
	var lostWrites, broken atomic.Int64
	first := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if broken.Add(1); r.Method == http.MethodPut {
			lostWrites.Add(1)
		}
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(first.Close)
	second := consultest.New("127.0.0.1:0")
	if err := second.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(second.Stop)
	second.Put(consultest.Instance{Name: "web", Port: 80})
	n := openFleetNode(t, "edge", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
consul: {proxy: on}
registries: [{name: c, type: consul, datacenter: dc1, timeout: 10m, warm: [web], address: [%q, %q]}]
`, first.URL, second.URL()))
	testkit.Until(t, "a watch", func() bool { return second.Waiting() > 0 })
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+n.Addrs().HTTP+"/v1/event/fire/a", nil)
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if resp.Body.Close(); lostWrites.Load() > 0 {
		t.Error("the write went to the server that the watch had left")
	}
	testkit.Until(t, "all requests are counted", func() bool { return int64(n.cache.Registries()[0].Calls) >= broken.Load()+second.Calls() })
}

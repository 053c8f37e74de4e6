package consul_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul/consultest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// movesOnlyChecks makes a change to a check, and expects that only the index of the
// list of checks moves.
func movesOnlyChecks(t *testing.T, n *facetest.Node, change func()) {
	t.Helper()
	before := map[string]string{"/v1/catalog/services": "", "/v1/catalog/nodes": "", "/v1/health/state/warning": ""}
	for path := range before {
		before[path] = n.Get(t, path).Header.Get("X-Consul-Index")
	}
	change()
	testkit.Until(t, "the check is listed", func() bool { return strings.Contains(n.Get(t, "/v1/health/state/warning").Body, "warning") })
	for path, was := range before {
		if now := n.Get(t, path).Header.Get("X-Consul-Index"); (now > was) != strings.Contains(path, "health") || now < was {
			t.Errorf("%s: the index went from %s to %s", path, was, now)
		}
	}
}

func TestACheckMovesNoIndexOfServicesOrNodes(t *testing.T) {
	t.Parallel()
	s := server(t)
	movesOnlyChecks(t, before(t, s.URL()), func() { s.SetHealth("web-2", consultest.Warning) })

	n := facetest.Serve(t, faces(), nil)
	n.Set(registry.KindService, "web", at("10.0.0.1"))
	movesOnlyChecks(t, n, func() {
		n.Set(registry.KindService, "web", func() *registry.Record {
			rec := at("10.0.0.1")()
			rec.Instances[0].Health = registry.HealthWarning
			return rec
		})
		n.Cache.Apply(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{All: true}}})
	})
}

func TestServicesComeFromConsulsOwnList(t *testing.T) {
	t.Parallel()
	s := server(t)
	n := before(t, s.URL())
	first := n.Get(t, "/v1/catalog/services")
	if !strings.Contains(first.Body, `"web":["eu","v1","v2"]`) {
		t.Errorf("%d %s", first.Status, first.Body)
	}
	changed := make(chan facetest.Reply, 1)
	go func() {
		changed <- n.Get(t, fmt.Sprint("/v1/catalog/services?wait=1m&index=", first.Header.Get("X-Consul-Index")))
	}()
	s.Put(consultest.Instance{ID: "db", Name: "db", Port: 5432, Tags: []string{"primary"}})
	if r := <-changed; !strings.Contains(r.Body, `"db":["primary"]`) {
		t.Errorf("after a new tag: %d %s", r.Status, r.Body)
	}
	if held := n.Cache.Memory().Entries; held != 0 {
		t.Errorf("the list has made the node look up %d services", held)
	}
}

// A registry beside Consul makes the view look up services, and wait in another way.
func TestAnotherPortEndsTheBlockingQueriesOfAllLists(t *testing.T) {
	t.Parallel()
	for _, changed := range []string{"consul", "other"} {
		for _, path := range []string{"/v1/catalog/services", "/v1/catalog/nodes", "/v1/health/state/any"} {
			s, other := server(t), registrytest.NewFake("other")
			place := map[string]func(port uint16){
				"consul": func(port uint16) { s.Put(consultest.Instance{ID: "db", Name: "db", Port: port}) },
				"other": func(port uint16) {
					other.Put("queue", registry.Instance{ID: "q", Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: port}}})
				},
			}
			place["consul"](1)
			place["other"](1)
			n := before(t, s.URL(), cache.Registry{Name: "other", Type: "fake", Kind: registry.KindService, Source: other, Watch: true})
			index := n.Get(t, path).Header.Get("X-Consul-Index")
			woken := make(chan facetest.Reply, 1)
			go func() { woken <- n.Get(t, path+"?wait=10m&index="+index) }()
			testkit.Until(t, "a waiting client", func() bool { return n.Cache.Stats().Subscriptions > 0 })
			place[changed](2)
			if now := (<-woken).Header.Get("X-Consul-Index"); now <= index {
				t.Errorf("%s, a change in %s: the index went from %s to %s", path, changed, index, now)
			}
		}
	}
}

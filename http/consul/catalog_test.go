package consul_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/http/prometheus"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/registry"
)

// lists are the routes about all services, and what each says of web at 10.0.0.1.
var lists = map[string]string{
	"/v1/catalog/services": `"web"`, "/v1/catalog/nodes": "10.0.0.1", "/v1/catalog/node/10.0.0.1": `"web"`, "/v1/health/state/any": `"web"`, "/sd/prometheus": "10.0.0.1:80",
}

func TestAnUnreadableServiceIsLeftOutOfLists(t *testing.T) {
	n := facetest.Serve(t, append(faces(), prometheus.Face()), nil)
	n.Set(registry.KindService, "web", at("10.0.0.1"))
	n.Set(registry.KindService, "odd", at("10.0.0.2:9000"))
	if r := n.Get(t, "/v1/health/service/odd"); r.Status != 500 {
		t.Errorf("the service itself: %d %s", r.Status, r.Body)
	}
	for path, want := range lists {
		if r := n.Get(t, path); r.Status != 200 || !strings.Contains(r.Body, want) || strings.Contains(r.Body, "odd") {
			t.Errorf("%s: %d %s", path, r.Status, r.Body)
		}
	}
}

func TestAListOfOnlyUnreadableServicesIsAnError(t *testing.T) {
	n := facetest.Serve(t, append(faces(), prometheus.Face()), nil)
	n.Set(registry.KindService, "odd", at("10.0.0.2:9000"))
	for path := range lists {
		if r := n.Get(t, path); r.Status < 500 {
			t.Errorf("%s: %d %s", path, r.Status, r.Body)
		}
	}
}

func TestInAnOutageListsHaveWhatTheNodeHolds(t *testing.T) {
	pass := registry.FilterFunc(func(registry.Attrs, *registry.Record, *registry.Selection) error { return nil })
	for want, filters := range map[string][]registry.NamedFilter{`{"db":[],"web":[]}`: nil, `{"web":[]}`: {{Name: "pass", Filter: pass}}} {
		n := facetest.Serve(t, append(faces(), prometheus.Face()), func(_ *cache.Options, _ *httpd.Options, a *registry.Answerer) {
			a.Filters = func() []registry.NamedFilter { return filters }
		})
		n.Set(registry.KindService, "web", at("10.0.0.1"))
		n.Set(registry.KindService, "db", at("10.0.0.2"))
		n.Get(t, "/v1/services?prefix=w") // with a filter, a list loads the records of its names
		n.Get(t, "/v1/services/web")
		n.Break(registry.KindService, errors.New("down"))
		for path, want := range lists {
			r := n.Get(t, path)
			if status := r.Header.Get("Cache-Status"); r.Status != 200 || !strings.Contains(r.Body, want) || !strings.Contains(status, "partial") || !strings.Contains(status, "ttl=-") {
				t.Errorf("%s: %d %q %s", path, r.Status, status, r.Body)
			}
		}
		if r := n.Get(t, "/v1/catalog/services"); r.Body != want {
			t.Errorf("with %d filters: %s, want %s", len(filters), r.Body, want)
		}
		if r := n.Get(t, "/v1/catalog/node/10.0.0.2"); r.Status != 500 {
			t.Errorf("the machine of a service that the node does not hold: %d %s", r.Status, r.Body)
		}
	}
}

// fabio makes routes only for services that have a check of their own.
func TestServicesThatShareAnIDAreAllListed(t *testing.T) {
	for id, want := range map[string]string{"10.0.0.1:80": `"ServiceID":"shop:10.0.0.1:80"`, "pod-1": `"ServiceID":"pod-1","ServiceName":"shop"`} {
		n := facetest.Serve(t, faces(), nil)
		for _, name := range []string{"api", "shop"} {
			n.Set(registry.KindService, name, func() *registry.Record {
				rec := at("10.0.0.1")()
				rec.Instances[0].ID, rec.Instances[0].Node = id, "m1"
				return rec
			})
		}
		if r := n.Get(t, "/v1/health/state/any"); strings.Count(r.Body, `"CheckID"`) != 3 || !strings.Contains(r.Body, want) {
			t.Errorf("checks: %s, want %s", r.Body, want)
		}
		if r := n.Get(t, "/v1/catalog/node/M1"); strings.Count(r.Body, `"Service":`) != 2 {
			t.Errorf("the machine: %s", r.Body)
		}
	}
}

// inFrontOfConsul starts a node without the proxy, whose services count as Consul's.
func inFrontOfConsul(t *testing.T) *facetest.Node {
	known := datacenter.New("", "service", datacenter.Registry{Name: "service", Datacenter: "dc1"})
	return facetest.Serve(t, []face.Face{consul.New(consul.Options{Node: "edge-1", Datacenters: func() *datacenter.Map { return known }})}, nil)
}

func TestWhatOnlyConsulKnowsIsNotCalledMissing(t *testing.T) {
	n := inFrontOfConsul(t)
	n.Set(registry.KindService, "web", at("10.0.0.1"))
	for _, path := range []string{"/v1/kv/a", "/v1/kv/a/?recurse&index=1", "/v1/kv/?keys", "/v1/query/a/execute", "/v1/session/list", "/v1/catalog/node/edge-1"} {
		if r := n.Get(t, path); r.Status != 403 || !strings.Contains(r.Body, "consul.proxy") {
			t.Errorf("%s: %d %s", path, r.Status, r.Body)
		}
	}
	for _, path := range []string{"/v1/health/service/web?node-meta=rack:a", "/v1/catalog/nodes?node-meta=rack:a", "/v1/catalog/service/web?filter=NodeMeta.rack==a"} {
		if r := n.Get(t, path); r.Status != 400 || !strings.Contains(r.Body, "documents: true") {
			t.Errorf("%s without Consul's own JSON: %d %s", path, r.Status, r.Body)
		}
	}
}

func TestWithoutConsulTheNodeIsAnAgentWithoutKeys(t *testing.T) {
	n := facetest.Serve(t, faces(), nil)
	if r := n.Get(t, "/v1/kv/a/?recurse"); r.Status != 404 || r.Body != "" {
		t.Errorf("a key: %d %q", r.Status, r.Body)
	}
	if r := n.Get(t, "/v1/catalog/node/edge-1"); !strings.Contains(r.Body, `"Node":"edge-1","Address":"127.0.0.1"`) {
		t.Errorf("its machine: %d %s", r.Status, r.Body)
	}
	self := n.Get(t, "/v1/agent/self").Body
	for _, field := range []string{"Revision", "DebugConfig", "Addr", "Port", "Tags", "ProtocolCur", "DelegateCur"} {
		if !strings.Contains(self, `"`+field+`":`) {
			t.Errorf("com.orbitz.consul needs %s in %s", field, self)
		}
	}
}

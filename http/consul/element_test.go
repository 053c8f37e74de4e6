package consul_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/registry"
)

func TestWeightsKeepTheirRatioAndMachinesHaveNoTaggedAddresses(t *testing.T) {
	n := facetest.Serve(t, faces(), nil)
	n.Set(registry.KindService, "web", func() *registry.Record {
		return &registry.Record{Instances: []registry.Instance{
			{ID: "a", Weight: 10, Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}},
			{ID: "b", Weight: 90, Endpoints: []registry.Endpoint{{Address: "10.0.0.2", Port: 80}}},
		}}
	})
	body := n.Get(t, "/v1/health/service/web").Body
	for _, want := range []string{`"Passing":1,`, `"Passing":9,`, `"TaggedAddresses":null`} {
		if !strings.Contains(body, want) {
			t.Errorf("no %s in %s", want, body)
		}
	}
}

func TestInstancesFromConsulKeepTheirMachineInAMerge(t *testing.T) {
	const element = `{"Node":{"Node":"m1","Address":"10.9.0.1","Meta":{"rack":"a"}},"Service":{"ID":"a","Service":"web","Address":"10.0.0.1","Port":80}}`
	n := facetest.Serve(t, faces(), func(o *cache.Options, _ *httpd.Options, _ *registry.Answerer) {
		o.Registries[1].Kind = registry.KindService
		o.Registries = append(o.Registries, cache.Registry{Name: "both", Type: "merge", Kind: registry.KindService, Of: []string{o.Registries[1].Name, "service"}})
	})
	n.Set(registry.KindService, "web", at("10.0.0.2"))
	n.Set(registry.KindMCP, "web", func() *registry.Record {
		rec := at("10.0.0.1")()
		rec.Document, rec.Instances[0].Raw = []byte("["+element+"]"), registry.Span{Off: 1, Len: uint32(len(element))}
		return rec
	})
	if r := n.Get(t, "/v1/health/service/web?node-meta=rack:a"); r.Body != "["+element+"]" {
		t.Errorf("%d %s, want Consul's own element", r.Status, r.Body)
	}
	if _, _, body := get(t, n.URL+"/v1/health/service/web"); ids(t, body) != "a service/a" {
		t.Errorf("got %v, want the instances of both parts", body)
	}
}

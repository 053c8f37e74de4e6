package consul_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/registry"
)

func TestConsulsOwnElementsGetTheWeightsOfAFilter(t *testing.T) {
	reweight := registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
		if rec.Key.Name == "shop" {
			sel.Reweighted = rec.Reweighted([]registry.Weighting{{Weight: 50}, {Weight: 250}, {Weight: 300}})
		}
		return nil
	})
	n := soleNode(t, http.NotFound, func(u *consul.Upstream, _ *httpd.Options, a *registry.Answerer) {
		u.Sole = false
		a.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "f", Filter: reweight}} }
	})
	n.Set(registry.KindService, "shop", func() *registry.Record {
		rec := &registry.Record{Wishes: registry.NoWishes, Document: []byte("[")}
		for i, health := range []registry.Health{registry.HealthPassing, registry.HealthWarning, registry.HealthPassing} {
			raw := fmt.Sprintf(`{"Node":{"Node":"n%d"},"Service":{"ID":"s","Weights":{"Passing":3,"Warning":2},"Future":true},"Checks":[]}`, i)
			rec.Instances = append(rec.Instances, registry.Instance{
				ID: fmt.Sprint(i), Health: health, Weight: 300, Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}},
				Raw: registry.Span{Off: uint32(len(rec.Document)), Len: uint32(len(raw))},
			})
			rec.Document = append(rec.Document, raw+","...)
		}
		rec.Document[len(rec.Document)-1] = ']'
		return rec
	})
	var elements []struct {
		Service struct {
			Weights struct{ Passing, Warning int }
			Future  bool
		}
	}
	r := n.Get(t, "/v1/health/service/shop")
	const want = "[{{{1 2} true}} {{{3 5} true}} {{{6 2} true}}]"
	if err := json.Unmarshal([]byte(r.Body), &elements); err != nil || fmt.Sprint(elements) != want {
		t.Errorf("%s, want %s", r.Body, want)
	}
	if r := n.Get(t, "/v1/catalog/service/shop"); !strings.Contains(r.Body, `"ServiceWeights":{"Passing":6,`) {
		t.Errorf("the catalog has %s", r.Body)
	}
}

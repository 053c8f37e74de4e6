package consul_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// at returns a service with one instance at an address.
func at(address string) func() *registry.Record {
	return func() *registry.Record {
		return &registry.Record{Wishes: registry.NoWishes, Instances: []registry.Instance{{ID: "a", Endpoints: []registry.Endpoint{{Address: address, Port: 80}}}}}
	}
}

func TestEachDatacenterIsAnsweredByItsRegistries(t *testing.T) {
	var known atomic.Pointer[datacenter.Map]
	known.Store(datacenter.New("", ""))
	n := facetest.Serve(t, []face.Face{consul.New(consul.Options{Datacenters: known.Load})}, func(o *cache.Options, _ *httpd.Options, _ *registry.Answerer) {
		for i := range o.Registries {
			o.Registries[i].Kind = registry.KindService
		}
	})
	n.Set(registry.KindService, "web", at("10.0.0.1"))
	n.Set(registry.KindService, "here", at("10.0.0.1"))
	n.Set(registry.KindMCP, "web", at("10.0.0.2"))
	n.Set(registry.KindAgent, "web", at("10.0.0.3"))
	n.Set(registry.KindAgent, "db", at("10.0.0.3"))
	if r := n.Get(t, "/v1/health/service/web"); !strings.Contains(r.Body, `"Datacenter":"dc1"`) {
		t.Errorf("before Consul has named the datacenter: %s", r.Body)
	}
	known.Store(datacenter.New("", "service", datacenter.Registry{Name: "service", Datacenter: "prod"},
		datacenter.Registry{Name: string(registry.KindMCP), Datacenter: "eu"}, datacenter.Registry{Name: string(registry.KindAgent), Datacenter: "eu"}))
	for path, want := range map[string]string{
		"/v1/health/service/web":         `"Address":"10.0.0.1","Datacenter":"prod"`,
		"/v1/health/service/web?dc=prod": "10.0.0.1",
		"/v1/health/service/web?dc=dc1":  "10.0.0.1",
		"/v1/health/service/web?dc=eu":   "10.0.0.2",
		"/v1/health/service/db?dc=eu":    "10.0.0.3",
		"/v1/catalog/services?dc=eu":     `{"db":[],"web":[]}`,
		"/v1/health/service/web?dc=us":   "No path to datacenter: this node answers for prod, eu;",
		"/v1/catalog/datacenters":        `["prod","eu"]`,
		"/v1/agent/self":                 `"Datacenter":"prod"`,
	} {
		if r := n.Get(t, path); !strings.Contains(r.Body, want) {
			t.Errorf("%s: %d %s, want %s", path, r.Status, r.Body, want)
		}
	}
	if r := n.Get(t, "/v1/health/service/here?dc=eu"); r.Body != "[]" {
		t.Errorf("a service of another datacenter: %d %s", r.Status, r.Body)
	}
}

func TestAStaleAnswerHasALeaderAndObeysMaxStale(t *testing.T) {
	n := facetest.Serve(t, faces(), nil)
	n.Set(registry.KindService, "web", at("10.0.0.1"))
	for _, stale := range []bool{false, true} {
		for _, path := range []string{"/v1/health/service/web", "/v1/catalog/services"} {
			r := n.Get(t, path)
			if r.Header.Get("X-Consul-KnownLeader") != "true" || (r.Header.Get("X-Consul-LastContact") != "0") != stale {
				t.Errorf("%s, stale %t: %v", path, stale, r.Header)
			}
			for query, refused := range map[string]bool{"?max_stale=1ns": stale, "?max_stale=1h": false, "?max_stale=1ns&cached": false} {
				if r := n.Get(t, path+query); (r.Status == 500) != refused {
					t.Errorf("%s%s, stale %t: %d %s", path, query, stale, r.Status, r.Body)
				}
			}
		}
		n.Break(registry.KindService, errors.New("down"))
		n.Cache.Apply(&registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}})
	}
}

// Each node of a cluster has another index for the absence of a service.
func TestWhoKnowsOfAnAbsenceFromAnotherNodeWaits(t *testing.T) {
	var waited atomic.Int64
	wrapped := faces()
	for i, r := range wrapped[0].Routes {
		wrapped[0].Routes[i].Serve = func(c face.Call) error { return r.Serve(impatient{c, &waited}) }
	}
	n := facetest.Serve(t, wrapped, nil)
	own, err := strconv.ParseUint(n.Get(t, "/v1/health/service/none").Header.Get("X-Consul-Index"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	for index, waits := range map[uint64]bool{own: true, own - 5<<12: true, own + 5<<12: true, own - 5<<12 + 7: false} {
		r := n.Get(t, fmt.Sprint("/v1/health/service/none?wait=1m&index=", index))
		if got := r.Header.Get("X-Consul-Index"); (got == fmt.Sprint(index)) != waits || (waited.Swap(0) >= int64(time.Minute)) != waits {
			t.Errorf("a client that knows %d gets %s; want it to wait: %t", index, got, waits)
		}
	}
}

// freeze freezes a service as it is now, with the age of an hour.
func freeze(t *testing.T, n *facetest.Node, name string) {
	t.Helper()
	a, err := n.Cache.Lookup(t.Context(), &registry.Query{Name: name, Kind: registry.KindService, MaxAge: -1, Timeout: testkit.Patience})
	if err != nil {
		t.Fatal(err)
	}
	n.Cache.FreezeOnly("service", []*registry.Entry{{Key: a.Record.Key, Record: a.Record, Verified: time.Now().Add(-time.Hour).UnixMilli()}})
}

func TestAFreezeIsNoOutage(t *testing.T) {
	n := facetest.Serve(t, faces(), nil)
	n.Set(registry.KindService, "web", at("10.0.0.1"))
	n.Set(registry.KindService, "db", at("10.0.0.2"))
	freeze(t, n, "web")
	lists := []string{"/v1/catalog/services", "/v1/health/state/any"}
	for _, path := range append([]string{"/v1/health/service/web", "/v1/catalog/service/web", "/v1/services/web"}, lists...) {
		queries := []string{"?stale&max_stale=1ns", "?wait=1ms&index=9000000000000123"}
		if path == "/v1/services/web" {
			queries = queries[1:]
		}
		for _, query := range queries {
			if r := n.Get(t, path+query); r.Status != 200 || !strings.Contains(r.Body, "web") {
				t.Errorf("%s%s: %d %s", path, query, r.Status, r.Body)
			}
		}
	}

	n.Break(registry.KindService, errors.New("down"))
	n.Cache.Apply(&registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}})
	for _, path := range lists {
		for query, want := range map[string]int{"?max_stale=1ns": 500, "?max_stale=50m": 200} {
			if r := n.Get(t, path+query); r.Status != want {
				t.Errorf("%s%s with an outage of the other service: %d %s", path, query, r.Status, r.Body)
			}
		}
	}
}

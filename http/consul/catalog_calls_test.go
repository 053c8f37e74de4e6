package consul_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"reflect"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	upstream "github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

// manyServices are more than the first page of a view.
const manyServices = 300

// answersWithFewCalls checks that a new node gives Consul's own answer on each route, without a call for each service.
func answersWithFewCalls(t *testing.T, address string, routes ...string) {
	t.Helper()
	target, _ := url.Parse(address)
	pass := httputil.NewSingleHostReverseProxy(target)
	pass.Transport, pass.ErrorHandler = &http.Transport{DisableKeepAlives: true}, func(http.ResponseWriter, *http.Request, error) {}
	for _, route := range routes {
		t.Run(route, func(t *testing.T) {
			var calls atomic.Int64
			front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { calls.Add(1); pass.ServeHTTP(w, r) }))
			t.Cleanup(front.Close)
			source, err := upstream.New(upstream.Options{Name: "consul", Address: registry.Strings{front.URL}, Documents: true, Timeout: testkit.Patience})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = source.Close() })
			n := facetest.Serve(t, faces(), func(o *cache.Options, h *httpd.Options, _ *registry.Answerer) {
				o.Registries = []cache.Registry{{Name: "consul", Type: "consul", Kind: registry.KindService, Source: source, Watch: true, Timeout: testkit.Patience}}
				h.Timeout = testkit.Patience
			})
			status, _, got := get(t, n.URL+route)
			if _, _, want := get(t, address+route); status != http.StatusOK || !reflect.DeepEqual(inOrder(got), inOrder(want)) {
				t.Errorf("status %d with\n%.2000v\nand Consul says\n%.2000v", status, fmt.Sprint(got), fmt.Sprint(want))
			}
			if n := calls.Load(); n > manyServices/3 {
				t.Errorf("%d calls for %d services", n, manyServices)
			}
		})
	}
}

func TestANewNodeListsAllServicesWithFewCalls(t *testing.T) {
	t.Parallel()
	s := consultest.New(testkit.Address(t))
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	for i := range manyServices {
		s.Put(consultest.Instance{Name: fmt.Sprint("s", i), Node: []string{consultest.LocalNode, "two"}[i%2], Port: 80,
			Check: &consultest.Check{Status: []string{consultest.Passing, consultest.Passing, consultest.Critical}[i%3]}})
	}
	answersWithFewCalls(t, s.URL(), "/v1/health/state/any", "/v1/health/state/critical", "/v1/catalog/nodes")
}

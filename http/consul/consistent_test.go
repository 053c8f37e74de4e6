package consul_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

func TestAConsistentReadOfKeysHasTheLastWriteOrFails(t *testing.T) {
	s := newKVStore("config/a", "config/routes/a")
	n := holding(t, s, "", consul.Options{AllowStale: []string{"kv/config/routes"}})
	expect(t, n, map[string]string{"/v1/kv/config/a": "200 config/a"})
	s.change("config/b")
	expect(t, n, map[string]string{"/v1/kv/config/b?consistent": "200 config/b"})
	s.change("-config/a")
	expect(t, n, map[string]string{"/v1/kv/config/a?consistent": "404 "})
	s.mu.Lock()
	s.down = true
	s.mu.Unlock()
	expect(t, n, map[string]string{
		"/v1/kv/config/b?consistent": "500 consul.allow_stale", "/v1/kv/config/?recurse&consistent": "500 consul.allow_stale",
		"/v1/kv/config/b": "200 config/b", "/v1/kv/config/routes?recurse&consistent": "200 config/routes/a", "/v1/kv/config/routes/b?consistent": "404 ",
	})
}

func TestOnlyWhatMayBeStaleIsKeptFromTheProxy(t *testing.T) {
	agent := httptest.NewServer(http.HandlerFunc(repeat))
	defer agent.Close()
	expect(t, holding(t, newKVStore("config/routes/a"), agent.URL, consul.Options{AllowStale: []string{"kv/config/routes", "services"}}), map[string]string{
		"/v1/kv/config/lock?consistent": "200 GET /v1/kv/config/lock", "/v1/kv/config/routes/a?consistent&raw": "200 secret",
		"/v1/health/service/web?consistent": "200 []", "/v1/health/state/any?consistent": "200 []",
	})
}

func TestALeafPassesNothingOffAsConsistent(t *testing.T) {
	expect(t, holding(t, newKVStore("config/a"), "", consul.Options{Leaf: true}), map[string]string{
		"/v1/kv/config/a?consistent": "400 consul.allow_stale", "/v1/health/service/web?consistent": "400 consul.allow_stale",
	})
}

func TestAConsistentReadOfServicesAsksTheLeader(t *testing.T) {
	t.Parallel()
	s := consultest.New("127.0.0.1:0")
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	s.Put(consultest.Instance{Name: "consul"}, consultest.Instance{Name: "web", Port: 80})
	var watched atomic.Bool
	lagging := s.Lagging()
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Path == "/v1/catalog/services" && r.URL.Query().Has("index") {
			watched.Store(true)
			<-r.Context().Done() // each answer would put the old list in the place of the leader's
			return
		}
		lagging(w, r, next)
	})
	n := before(t, s.URL())
	testkit.Until(t, "the watch has brought its list", watched.Load)
	expect(t, n, map[string]string{"/v1/health/service/web": `200 "Port":80`, "/v1/health/service/db": "200 []"})
	s.Put(consultest.Instance{Name: "web", Port: 81}, consultest.Instance{Name: "db", Port: 5432})
	expect(t, n, map[string]string{"/v1/health/service/web?consistent": `200 "Port":81`, "/v1/catalog/service/db?consistent": "200 5432"})
	expect(t, n, map[string]string{"/v1/catalog/services": "200 web", "/v1/health/state/any": "200 serfHealth"})
	s.Put(consultest.Instance{Name: "new", Port: 1, Node: "far", Check: &consultest.Check{CheckID: "first"}})
	expect(t, n, map[string]string{"/v1/catalog/services?consistent": "200 new"})
	s.SetCheck("first", consultest.Passing, "second")
	expect(t, n, map[string]string{"/v1/health/state/any?consistent": "200 second", "/v1/catalog/node/far?consistent&node-meta=a:b": "200 new"})
	s.SetFault(consultest.Status(http.StatusInternalServerError, "No cluster leader"))
	expect(t, n, map[string]string{"/v1/health/service/web?consistent": "500 consul.allow_stale", "/v1/health/service/web": `200 "Port":81`,
		"/v1/catalog/services?consistent": "500 consul.allow_stale"})
}

func TestAllowStaleNamesServicesOrKeys(t *testing.T) {
	for entry, good := range map[string]bool{"services": true, "kv/": true, "kv/traefik": true, "traefik": false, "kv": false, "": false, "kv/a*": false} {
		if err := consul.CheckAllowStale(entry); (err == nil) != good {
			t.Errorf("%q: %v", entry, err)
		}
	}
}

func TestConflictingModesAreRefused(t *testing.T) {
	n := through(t, nil, nil)
	for _, target := range []string{"/v1/catalog/datacenters?consistent&stale", "/v1/health/service/web?consistent&cached"} {
		if r := n.Get(t, target); r.Status != 400 {
			t.Errorf("%s: %d %s", target, r.Status, r.Body)
		}
	}
}

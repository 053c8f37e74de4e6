package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const oddServices = `services:
  - {name: web, instances: [{id: web-1, address: 10.0.0.1, port: 8080}, {id: web-2, address: 10.0.0.2, port: 808080}]}
  - {name: db, instances: [{id: db-1, address: "10.0.0.3,10.0.0.4", port: 5432}, {id: db-2, address: 10.0.0.5, port: 5432}]}
  - {name: cart, instances: [{id: cart-1, address: 10.0.0.6, port: 80}]}
`

func TestWhatIsLeftOutIsSeenByOperatorsOnly(t *testing.T) {
	t.Parallel()
	s := startServe(t, "--config", testkit.Files(t, "edgecache.yaml", twoPorts+"registries: [{name: files, type: file, path: DIR/services.yaml, warm: all}]\n",
		"services.yaml", oddServices))
	testkit.Until(t, "ready", func() bool { status, _ := s.request("GET", s.data+"/readyz"); return status == 200 })
	for name, want := range map[string]string{"web": "10.0.0.1:8080", "db": "10.0.0.5:5432", "cart": "10.0.0.6:80"} {
		if status, body := s.request("GET", s.data+"/v1/services/"+name+"?view=addresses"); status != 200 || strings.TrimSpace(body) != want {
			t.Errorf("%s: %d %q, want %s", name, status, body, want)
		}
	}
	code, out, errs := command(t, s.base, "status")
	for _, want := range []string{
		"degraded: registry files: 2 names are unreadable or held back, wholly or in part; the first: db: ",
		"registry files: 2 names are unreadable or held back, wholly or in part; that part is left out or served as it was:\n  db: ", `address "10.0.0.3,10.0.0.4": a host name or an IP address expected`, "\n  web: ", "808080",
	} {
		if code != 0 || !strings.Contains(out, want) {
			t.Errorf("status ended with %d, %s and lacks %q:\n%s", code, errs, want, out)
		}
	}
	if _, body := s.request("GET", s.base+"/metrics"); !strings.Contains(body, `edgecache_registry_left_out{registry="files"} 2`) {
		t.Errorf("metrics lack what is left out:\n%s", body)
	}
}

func TestABrokenInstanceIsSeenThoughNothingElseChanged(t *testing.T) {
	t.Parallel()
	config := testkit.Files(t, "edgecache.yaml", twoPorts+"registries: [{name: files, type: file, path: DIR/services.yaml}]\n", "services.yaml", "services: []")
	services := filepath.Join(filepath.Dir(config), "services.yaml")
	put := func(more string) {
		t.Helper()
		testkit.WriteFile(t, services+".new", "services: [{name: web, instances: [{address: 10.0.9.1, port: 80}"+more+"]}]")
		if err := os.Rename(services+".new", services); err != nil {
			t.Fatal(err)
		}
	}
	put("")
	s := startServe(t, "--config", config)
	for _, row := range []struct{ more, metric, logged string }{
		{"", "0", ""},
		{", {address: '10.0.9.3,10.0.9.4', port: 80}", "1", "10.0.9.3,10.0.9.4"},
		{"", "0", "nothing of this service is left out any more"},
	} {
		put(row.more)
		if status, body := s.request("GET", s.data+"/v1/services/web"); status != 200 || !strings.Contains(body, "10.0.9.1") {
			t.Fatalf("%d %s", status, body)
		}
		testkit.Until(t, "left out: "+row.metric, func() bool {
			_, metrics := s.request("GET", s.base+"/metrics")
			_, ready := s.request("GET", s.data+"/readyz")
			return strings.Contains(metrics, `edgecache_registry_left_out{registry="files"} `+row.metric) &&
				strings.Contains(ready, "what cannot be read is left out") == (row.metric == "1") && strings.Contains(s.log.String(), row.logged)
		})
	}
}

func TestStatusCountsOneThingAsOne(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{
		"GET /v1/status":     {200, `{"node":"edge-1","version":"1.0","ready":true,"memory":{"entries":1},"requests":{"a":{"hit":1,"stale":1,"miss":1,"negative":1,"error":1}}}`},
		"GET /v1/registries": {200, `{"registries":[]}`},
		"GET /v1/plugins":    {200, `{"plugins":[]}`},
	})
	if _, out, errs := command(t, node.URL, "status"); !strings.Contains(out, "memory: 1 entry, ") || !strings.Contains(out, "requests: 1 hit, 1 stale, 1 miss, 1 negative, 1 error\n") {
		t.Errorf("%s%s", out, errs)
	}
}

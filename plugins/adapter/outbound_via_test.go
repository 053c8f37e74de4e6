package adapter_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

func TestOnlyGrantedRequestsGoOverTheSocket(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || r.RequestURI != "/s/web" {
			t.Errorf("the socket got %s %s", r.Method, r.RequestURI)
		}
		empty(w, r)
	})}}
	server.Start()
	defer server.Close()
	o := echoOptions("http://LocalHost:1")
	o.Allow, o.Via = registry.Strings{"GET http://localhost:1/s/*"}, map[string]string{"http://localhost:1": path}
	o.Proxy = serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the proxy got %s", r.RequestURI) })
	a := openEcho(t, o, plugins.HostOptions{})
	if _, err := a.Lookup(t.Context(), "web", nil); err != nil {
		t.Error(err)
	}
	for _, head := range []string{"DELETE http://localhost:1/s/web", "GET http://localhost:1/names", "GET http://localhost:1/s/../names"} {
		_, _ = a.Lookup(t.Context(), "x-head:"+head, nil) // the status counts the denial
	}
	if s := a.Status(); s.Denied != 3 {
		t.Errorf("%d requests were denied, want 3", s.Denied)
	}
	o.Via = map[string]string{"http://localhost:1": path + "2"}
	if other := openEcho(t, o, plugins.HostOptions{}); other.Identity() == a.Identity() {
		t.Error("the records of another socket have the same identity")
	}
}

func TestMistakesInVia(t *testing.T) {
	for want, via := range map[string]map[string]string{
		"scheme, host and port":     {"docker": "/s"},
		"one http origin":           {"https://a.test": "/s"},
		"without networks":          {"http://*.test": "/s"},
		"absolute path":             {"http://a.test": "unix:///s"},
		"there twice":               {"http://a.test": "/s", "http://A.test:80": "/t"},
		"allow does not grant this": {"http://a.test:81": "/s"},
	} {
		o := echoOptions("http://*.test")
		o.Via = via
		if err := o.Validate(); err == nil || !strings.HasPrefix(err.Error(), "via: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %s", via, err, want)
		}
	}
}

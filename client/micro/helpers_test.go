package micro_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/micro/go-micro/registry"

	edgecache "github.com/edgecache/edgecache/client/micro"
	"github.com/edgecache/edgecache/internal/testkit"
)

// A node is a process of edgecache.
type node struct{ *testkit.Node }

// startNode starts a node with this section "registries".
func startNode(t testing.TB, registries string) *node {
	t.Helper()
	path, err := program()
	must(t, err)
	n := &node{testkit.NewNode(t, path, testkit.Address(t), testkit.Address(t))}
	n.Configure(registries)
	n.start()
	return n
}

func (n *node) start() {
	n.Start()
	n.AwaitOK("http://" + n.Data + "/v1/services")
}

// startBefore starts a node in front of an etcd, with further settings of the registry.
func startBefore(t testing.TB, e *etcdServer, settings string) *node {
	t.Helper()
	return startNode(t, fmt.Sprintf("registries: [{name: etcd, type: etcd, address: [%q], layout: go-micro, %s}]", e.address, settings))
}

// startFront returns the address of a proxy for a node. It passes on each request that
// intercept has not answered.
func startFront(t testing.TB, n *node, intercept func(w http.ResponseWriter, r *http.Request, body string) (answered bool)) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.Data})
	proxy.Transport, proxy.ErrorLog = web.Transport, log.New(io.Discard, "", 0)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.Body = io.NopCloser(bytes.NewReader(body)); !intercept(w, r, string(body)) {
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// open returns the registry of one process.
func open(t testing.TB, wrapped registry.Registry, addresses string, o ...edgecache.Option) *edgecache.Registry {
	r := edgecache.New(wrapped, addresses, o...)
	t.Cleanup(r.Stop)
	return r
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func text(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// serviceOf returns a service with nested endpoints and one node for each number.
func serviceOf(name, version string, numbers ...int) *registry.Service {
	s := &registry.Service{
		Name: name, Version: version, Metadata: map[string]string{"team": "<ünï>", "protocol": "of the service"},
		Endpoints: []*registry.Endpoint{{
			Name: "Greeter.Hello", Metadata: map[string]string{"stream": "false"},
			Request: &registry.Value{Name: "Request", Type: "Request", Values: []*registry.Value{
				{Name: "user", Type: "User", Values: []*registry.Value{{Name: "name", Type: "string"}, {Name: "tags", Type: "[]string", Values: []*registry.Value{}}}},
			}},
			Response: &registry.Value{Name: "Response", Type: "Response"},
		}, {Name: "Func", Metadata: map[string]string{"subscriber": "true", "topic": "events"}}},
	}
	for _, i := range numbers {
		s.Nodes = append(s.Nodes, &registry.Node{Id: fmt.Sprintf("node-%02d", i), Address: fmt.Sprintf("127.0.0.1:%d", 9000+i), Metadata: map[string]string{
			"broker": "http", "protocol": "mucp", "registry": "etcd", "server": "mucp", "transport": "http",
		}})
	}
	return s
}

func register(t testing.TB, r registry.Registry, services ...*registry.Service) {
	t.Helper()
	for _, s := range services {
		must(t, r.Register(s))
	}
}

// has returns nil once GetService returns these versions, or without any ErrNotFound.
func has(r registry.Registry, name string, want ...*registry.Service) func() error {
	return func() error {
		got, err := r.GetService(name)
		if len(want) == 0 && err == registry.ErrNotFound || len(want) > 0 && text(got) == text(want) {
			return nil
		}
		return fmt.Errorf("%s: %s, %v; want %s", name, text(got), err, text(want))
	}
}

// lists returns nil once ListServices returns these services.
func lists(r registry.Registry, want ...*registry.Service) func() error {
	return func() error {
		if got, err := r.ListServices(); err != nil || text(got) != text(append([]*registry.Service{}, want...)) {
			return fmt.Errorf("the list is %s, %v; want %s", text(got), err, text(want))
		}
		return nil
	}
}

func watch(t testing.TB, r registry.Registry, o ...registry.WatchOption) registry.Watcher {
	t.Helper()
	w, err := r.Watch(o...)
	must(t, err)
	t.Cleanup(w.Stop)
	return w
}

// expect fails the test unless the watcher's next result is this one.
func expect(t testing.TB, w registry.Watcher, action string, want *registry.Service) {
	t.Helper()
	defer time.AfterFunc(testkit.Patience, w.Stop).Stop()
	if got, err := w.Next(); err != nil || got.Action != action || text(got.Service) != text(want) {
		t.Fatalf("the result is %s, %v; want %s of %s", text(got), err, action, text(want))
	}
}

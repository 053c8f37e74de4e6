package http_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/apitest"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// filterFields has, for each operation of docs/openapi.yaml that takes a filter, the
// field in which the filter sees an instance's zone or, if it cannot, its node.
var filterFields = map[string]string{
	"GET /v1/services/{name}": "zone", "GET /v1/registries/{registry}/services/{name}": "zone",
	"POST /v1/lookup": "zone", "GET /v1/watch": "zone", "POST /v1/watch": "zone",
	"GET /v1/health/service/{service}": "Service.Meta.zone", "GET /v1/catalog/node/{node}": "Meta.zone",
	"GET /v1/catalog/service/{service}": "ServiceMeta.zone", "GET /v1/catalog/services": "ServiceMeta.zone",
	"GET /v1/health/checks/{service}": "Node", "GET /v1/health/state/{state}": "Node", "GET /v1/catalog/nodes": "Node",
}

// A filterRoute is an operation that takes a filter.
type filterRoute struct {
	method, path, field string
	blocks              bool // it has the parameter index
}

func (r filterRoute) String() string { return r.method + " " + r.path }

// filterRoutes finds the operations that take a filter. The tests of the contract
// see to it that docs/openapi.yaml has all routes.
func filterRoutes(t *testing.T) (routes []filterRoute) {
	t.Helper()
	for _, name := range append([]string{""}, http.FaceNames...) {
		spec, err := apitest.LoadFace("../docs/openapi.yaml", name)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range spec.Paths {
			for _, method := range p.Methods() {
				inputs := spec.Inputs(p.Operation(method))
				if method == "HEAD" || !slices.Contains(inputs, "filter") {
					continue
				}
				r := filterRoute{method: method, path: p.Template, blocks: slices.Contains(inputs, "index")}
				if r.field = filterFields[r.String()]; r.field == "" {
					t.Fatalf("%s takes a filter; add it to filterFields", r)
				}
				routes = append(routes, r)
			}
		}
	}
	if len(routes) != len(filterFields) {
		t.Fatalf("%d operations take a filter, and filterFields has %d", len(routes), len(filterFields))
	}
	return routes
}

// request returns a request about the service web. FIELD in the filter stands for
// the route's field.
func (r filterRoute) request(filter, query, connection string) string {
	filter = strings.ReplaceAll(filter, "FIELD", r.field)
	target, body := strings.NewReplacer("{name}", "web", "{service}", "web", "{registry}", "file", "{state}", "any", "{node}", "first").Replace(r.path), ""
	if r.method == "POST" {
		quoted, _ := json.Marshal(filter)
		body = fmt.Sprintf(`{"services":[{"name":"web"}],"filter":%s}`, quoted)
	} else {
		if r.path == "/v1/watch" {
			query += "&service=web"
		}
		target += "?filter=" + url.QueryEscape(filter) + query
	}
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: localhost\r\nConnection: %s\r\n", r.method, target, connection)
	if body != "" {
		head += fmt.Sprintf("Content-Type: application/json\r\nContent-Length: %d\r\n", len(body))
	}
	return head + "\r\n" + body
}

// answer returns the head and the body of the answer as one text. Of a watch, it
// has the events up to synced.
func (r filterRoute) answer(t *testing.T, s *http.Server, filter string) string {
	t.Helper()
	w := dial(t, s.Addr())
	defer w.Close()
	w.send(t, r.request(filter, "", "close"))
	var text strings.Builder
	for {
		line, err := w.r.ReadString('\n')
		text.WriteString(line)
		if err == io.EOF || line == "event: synced\n" {
			return text.String()
		} else if err != nil {
			t.Fatalf("%s: %v after %q", r, err, text.String())
		}
	}
}

// setLong gives web instances for which costlyFilter takes minutes on every route.
func (e *memoryEngine) setLong() {
	long := strings.Repeat("b", 200_000)
	e.mu.Lock()
	defer e.mu.Unlock()
	rec := &registry.Record{Key: registry.Key{Registry: "file", Name: "web"}, Kind: registry.KindService}
	for i, node := range []string{"first", long} {
		rec.Instances = append(rec.Instances, registry.Instance{ID: fmt.Sprint("web-", i), Health: registry.HealthPassing, Zone: long, Node: node,
			Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}})
	}
	rec.Seal(e.clock.Next(rec.ContentHash()))
	e.records["web"], e.index["web"] = rec, rec.Index
	e.changedLocked("web")
}

var costlyFilter = strings.Repeat(`FIELD matches "(b?){200}c" or `, 20) + `FIELD == x`

func serveFilters(t *testing.T, e *memoryEngine, timeout time.Duration) *http.Server {
	return serve(t, e, func(o *http.Options, d *http.Deps) {
		o.Timeout, d.Faces = timeout, []face.Face{consul.New(consul.Defaults())}
	})
}

func TestEveryRouteReadsAFilterAlike(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serveFilters(t, e, time.Hour)
	for _, r := range filterRoutes(t) {
		most := "the most is 1024"
		if r.field != "zone" { // one of Consul's routes
			most = "the most is 4096"
		}
		for filter, want := range map[string]string{
			strings.Repeat("(", 40) + "FIELD != x" + strings.Repeat(")", 40): "HTTP/1.1 200",
			`FIELD matches "(b?){1000}c"`:                                    "more than 1024 steps",
			`FIELD != "` + strings.Repeat("x", 4096) + `"`:                   most,
			`FIELD != x nad`: "and, or, or the end expected",
		} {
			got := r.answer(t, s, filter)
			if !strings.Contains(got, want) || strings.HasPrefix(got, "HTTP/1.1 400") == (want == "HTTP/1.1 200") {
				t.Errorf("%s with %.50s: %s\nwant %q", r, filter, got, want)
			}
		}
	}
}

func TestOnEveryRouteAFilterEndsWithItsTime(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.setLong()
	s := serveFilters(t, e, 20*time.Millisecond)
	check := func(r filterRoute, filter string) {
		if got := r.answer(t, s, filter); !strings.Contains(got, "longer than 20ms") || !strings.Contains(got, "400") {
			t.Errorf("%s with %.50s: %.400s\nwant 400 because of the time", r, filter, got)
		}
	}
	for _, r := range filterRoutes(t) {
		check(r, costlyFilter)
	}
	// The two checks of an instance make this 2^40 comparisons, without any pattern.
	check(filterRoute{method: "GET", path: "/v1/health/service/web"}, strings.Repeat("any Checks as c {", 40)+"c.Name == x"+strings.Repeat("}", 40))
}

// evaluating reports whether any goroutine evaluates a filter or waits to do so. So
// the test that uses it cannot be parallel.
func evaluating() bool {
	stacks := make([]byte, 1<<20)
	return strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "edgecache/http/internal/expr.")
}

// All requests wait before the costly instances come. Then the node shares the work
// among equal requests that keep their connection, and does it apart from them.
func TestOnEveryRouteAFilterEndsWithItsClient(t *testing.T) {
	e := newMemoryEngine()
	e.set("web", "a")
	s := serveFilters(t, e, time.Hour)
	var clients []*wire
	open := func(request string) {
		clients = append(clients, dial(t, s.Addr()))
		clients[len(clients)-1].send(t, request)
	}
	routes := filterRoutes(t)
	for _, r := range routes {
		query := ""
		if r.blocks {
			query = "&wait=10m&index=" + indexIn(t, r.answer(t, s, costlyFilter))
		} else if r.path != "/v1/watch" {
			continue
		}
		open(r.request(costlyFilter, query, "keep-alive"))
		open(r.request(costlyFilter, query, "close"))
	}
	testkit.Until(t, "all wait", func() bool { return s.Stats().Waiters == int64(len(clients)) })
	e.setLong()
	testkit.Until(t, "a filter is evaluated", evaluating)
	for _, r := range routes {
		open(r.request(costlyFilter, "", "keep-alive"))
	}
	testkit.Until(t, "all are connected", func() bool { return s.Stats().Connections >= int64(len(clients)) })
	for _, w := range clients {
		w.Close()
	}
	testkit.Until(t, "the work has ended", func() bool { return s.Stats().Connections == 0 && !evaluating() })
}

// indexIn returns the index that a blocking request for the same answer needs.
func indexIn(t *testing.T, answer string) string {
	t.Helper()
	for _, header := range []string{"X-Consul-Index: ", "Edgecache-Index: "} {
		if _, rest, ok := strings.Cut(answer, header); ok {
			return strings.Fields(rest)[0]
		}
	}
	t.Fatalf("no index in %s", answer)
	return ""
}

package nacos_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// groups counts the groups of the real server that tests have used.
var groups atomic.Int32

// A realGroup is a group of services that only one test uses.
type realGroup struct {
	t      testing.TB
	server *realServer
	name   string
	addrs  map[string][]string // of the instances of each service
}

func newGroup(t testing.TB) *realGroup {
	t.Helper()
	g := &realGroup{t: t, server: useServer(t), name: fmt.Sprintf("GROUP-%d", groups.Add(1)), addrs: map[string][]string{}}
	t.Cleanup(func() {
		for service := range g.addrs {
			g.remove(service)
		}
	})
	return g
}

func (g *realGroup) options() nacos.Options {
	o := g.server.options()
	o.Group, o.Poll = g.name, time.Second
	return o
}

func (g *realGroup) form(service, address string) url.Values {
	ip, port, err := net.SplitHostPort(address)
	if err != nil {
		g.t.Fatal(err)
	}
	return url.Values{"groupName": {g.name}, "serviceName": {service}, "ip": {ip}, "port": {port}}
}

// put gives a service instances at these addresses.
func (g *realGroup) put(service string, addrs ...string) {
	g.t.Helper()
	for _, a := range addrs {
		if !slices.Contains(g.addrs[service], a) {
			g.server.does(g.t, http.MethodPost, "/v3/client/ns/instance", g.form(service, a))
		}
	}
	for _, a := range g.addrs[service] {
		if !slices.Contains(addrs, a) {
			g.server.does(g.t, http.MethodDelete, "/v3/client/ns/instance", g.form(service, a))
		}
	}
	g.addrs[service] = addrs
}

// remove deletes a service, which Nacos allows only without instances.
func (g *realGroup) remove(service string) {
	g.t.Helper()
	g.put(service)
	delete(g.addrs, service)
	form := url.Values{"groupName": {g.name}, "serviceName": {service}}
	testkit.Until(g.t, "removal of "+service, func() bool {
		_, err := g.server.Send(http.MethodDelete, "/v3/admin/ns/service", form)
		return err == nil
	})
}

func TestConformsOverRealNacos(t *testing.T) {
	useServer(t)
	registrytest.Run(t, registrytest.Harness{OwnIDs: true, Deadline: deadline, Open: func(t testing.TB) registrytest.Upstream {
		g := newGroup(t)
		o := g.options()
		o.Transport = "grpc"
		source, err := nacos.New(o)
		if err != nil {
			t.Fatal(err)
		}
		return registrytest.Upstream{
			Source: source,
			Put: func(service string, list ...registry.Instance) {
				var addrs []string
				for _, in := range list {
					e := in.Main()
					addrs = append(addrs, net.JoinHostPort(e.Address, strconv.Itoa(int(e.Port))))
				}
				g.put(service, addrs...)
			},
			PutEmpty: func(service string) {
				g.put(service, "10.9.9.9:9")
				g.put(service)
			},
			Remove: g.remove,
			Close:  func() { _ = source.Close() },
		}
	}})
}

func TestRealNacosRefusesClearly(t *testing.T) {
	g := newGroup(t)
	g.put("web", "10.0.0.1:80")
	for _, transport := range []string{"grpc", "http"} {
		for _, row := range []struct {
			name  string
			spoil func(o *nacos.Options)
			want  string
		}{
			{"wrong password", func(o *nacos.Options) { o.Password = "wrong" }, `the login of the user "reader" is refused`},
			{"unknown user", func(o *nacos.Options) { o.Username = "nobody" }, `the login of the user "nobody" is refused`},
			{"no login", func(o *nacos.Options) { o.Username, o.Password = "", "" }, "the server wants a login"},
			{"no right", func(o *nacos.Options) { o.Namespace = "secret" }, `the user "reader" has no right to read this in the namespace "secret"`},
		} {
			t.Run(row.name+" over "+transport, func(t *testing.T) {
				o := g.options()
				o.Transport = transport
				row.spoil(&o)
				_, err := lookup(t, open(t, o), "web")
				fails(t, err, row.want)
				t.Log(err)
			})
		}
	}
}

func TestEveryGroupOfRealNacosIsCovered(t *testing.T) {
	one, two := newGroup(t), newGroup(t)
	one.put("web", "10.0.0.1:80")
	two.put("web", "10.0.0.2:81")
	o := one.options()
	o.Group = ""
	s := open(t, o)
	names, err := s.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range []*realGroup{one, two} {
		if !slices.Contains(names, g.name+"@@web") {
			t.Errorf("%s@@web is not in %q", g.name, names)
		}
	}
	view(t, s, two.name+"@@web").has(two.name+"@@web", 81)
}

func TestKilledRealNacosIsFollowedAgain(t *testing.T) {
	g := newGroup(t)
	g.put("web", "10.0.0.1:80")
	s := open(t, g.options())
	v := view(t, s, "web", "cart")
	v.has("web", 80)
	g.server.Kill()
	testkit.Until(t, "a failed lookup", func() bool {
		_, err := lookup(t, s, "web")
		if err != nil {
			fails(t, err)
		}
		return err != nil
	})
	v.has("web", 80) // what the engine holds is untouched
	if err := g.server.Start(); err != nil {
		t.Fatal(err)
	}
	g.addrs = map[string][]string{} // the server keeps such instances in memory only
	g.put("web", "10.0.0.1:82")
	g.put("cart", "10.0.0.1:83")
	v.has("web", 82)
	v.has("cart", 83)
}

func TestRealNacosIsMapped(t *testing.T) {
	g := newGroup(t)
	form := g.form("web", "10.0.0.1:80")
	for key, value := range map[string]string{"weight": "2.5", "clusterName": "HZ", "metadata": `{"version":"1.2","secure":"true","owner":"shop"}`} {
		form.Set(key, value)
	}
	g.addrs["web"] = nil
	g.server.does(t, http.MethodPost, "/v3/client/ns/instance", form)
	t.Cleanup(func() { g.server.does(t, http.MethodDelete, "/v3/client/ns/instance", form) })
	for _, transport := range []string{"grpc", "http"} {
		o := g.options()
		o.Transport, o.Documents, o.Clusters = transport, true, []string{"HZ"}
		rec, err := lookup(t, open(t, o), "web")
		if err != nil {
			t.Fatal(err)
		}
		in := rec.Instances[0]
		in.Raw = registry.Span{}
		want := registry.Instance{
			ID: "10.0.0.1:80@HZ", Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80, TLS: true}},
			Weight: 250, Health: registry.HealthPassing, Version: "1.2", Zone: "HZ",
			Metadata: registry.Metadata{{Key: "owner", Value: "shop"}, {Key: "secure", Value: "true"}, {Key: "version", Value: "1.2"}},
		}
		if fmt.Sprint(in) != fmt.Sprint(want) {
			t.Errorf("over %s: got %+v, want %+v", transport, in, want)
		}
		if !json.Valid(rec.Document) {
			t.Errorf("over %s: the document is %q", transport, rec.Document)
		}
		for _, o.Clusters = range [][]string{nil, {"DEFAULT", "HZ"}} {
			if rec, err := lookup(t, open(t, o), "web"); err != nil || len(rec.Instances) != 1 {
				t.Errorf("over %s, in the clusters %q: got %+v, %v, want the instance", transport, o.Clusters, rec, err)
			}
		}
		o.Clusters = []string{"SH"}
		if rec, err := lookup(t, open(t, o), "web"); err != nil || len(rec.Instances) != 0 {
			t.Errorf("over %s, in another cluster: got %+v, %v, want a service without instances", transport, rec, err)
		}
	}
	if _, err := lookup(t, open(t, g.options()), "none"); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("got %v, want ErrNotFound", err)
	}
}

// BenchmarkPushOfRealNacos measures the time from the beginning of a
// registration until a watch shows it, for ten services at a time. Nearly all of
// it is Nacos's own delay of pushes. Run it with
//
//	EDGECACHE_TEST_SERVERS=installed go test ./registry/nacos -run '^$' -bench Push -benchtime 200x
func BenchmarkPushOfRealNacos(b *testing.B) {
	const services = 10
	times := make(chan time.Duration, b.N)
	var left atomic.Int64
	left.Store(int64(b.N))
	var workers sync.WaitGroup
	for range services {
		g := newGroup(b)
		v := view(b, open(b, g.options()), "web")
		workers.Go(func() {
			addrs, ports := []string{"10.0.0.1:1000"}, []uint16{1000}
			g.put("web", addrs...)
			v.has("web", ports...)
			for port := uint16(1001); left.Add(-1) >= 0; port++ {
				addrs, ports = append(addrs, fmt.Sprintf("10.0.0.1:%d", port)), append(ports, port)
				began := time.Now()
				g.put("web", addrs...)
				v.has("web", ports...)
				times <- time.Since(began)
			}
		})
	}
	workers.Wait()
	close(times)
	all := slices.Sorted(func(yield func(time.Duration) bool) {
		for d := range times {
			yield(d)
		}
	})
	b.ReportMetric(float64(all[len(all)/2].Microseconds())/1000, "p50-ms")
	b.ReportMetric(float64(all[len(all)*99/100].Microseconds())/1000, "p99-ms")
}

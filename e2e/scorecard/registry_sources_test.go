//go:build linux

package scorecard_test

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

type object = map[string]any

// asJSON returns JSON, which is YAML too.
func asJSON(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // the rows pass only maps, lists, texts and numbers
	}
	return string(text)
}

// A service is known by its number. Its instances have an address of their own, and their version as the port.
type service int

func (s service) name() string    { return fmt.Sprint("s", int(s)) }
func (s service) address() string { return fmt.Sprintf("127.1.%d.%d", s/250, s%250+1) }

// A source is a registry that runs.
type source struct {
	addresses []string
	entry     func(relays []string) object // returns the keys of the registry, for a relay before each address
	put       func(version int, services ...service)
	remove    func(service)
}

func send(method, url string, body any) error {
	req, err := http.NewRequest(method, url, strings.NewReader(asJSON(body)))
	if err != nil {
		return err
	}
	resp, err := newClient(testkit.Patience).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %.300s", url, resp.Status, text)
	}
	return err
}

// maxOperations is the size of the largest transaction that Consul takes.
const maxOperations = 64

// openConsul gives each instance a check, and each machine ten instances.
func openConsul(t testing.TB, names int) source {
	c := testkit.StartConsul(t, "-log-level", "warn", "-hcl", "connect {enabled = false}",
		"-hcl", "limits {http_max_conns_per_client = 2000}") // all members have one address
	instances := 3
	if names > firstLoad {
		instances = 1
	}
	machines := names * instances / 10
	machine := func(s service, i int) string { return fmt.Sprint("m", (int(s)*instances+i)%machines) }
	apply := func(operations []object) {
		for some := range slices.Chunk(operations, maxOperations) {
			must(t, send(http.MethodPut, c.URL()+"/v1/txn", some))
		}
	}
	var nodes []object
	for i := range machines {
		nodes = append(nodes, object{"Node": object{"Verb": "set", "Node": object{"Node": machine(0, i), "Address": service(i).address()}}})
	}
	apply(nodes)
	return source{
		addresses: []string{c.HTTP},
		entry:     func(at []string) object { return object{"type": "consul", "address": "http://" + at[0]} },
		put: func(version int, services ...service) {
			var operations []object
			for _, s := range services {
				for i := range instances {
					instance := object{"ID": s.name(), "Service": s.name(), "Address": s.address(), "Port": version, "Tags": []string{"http", "prod"}, "Meta": object{"version": "1.2.3"}}
					check := object{"Node": machine(s, i), "CheckID": s.name(), "ServiceID": s.name(), "Name": "health", "Status": "passing", "Output": "HTTP GET /health: 200 OK"}
					operations = append(operations, object{"Service": object{"Verb": "set", "Node": machine(s, i), "Service": instance}}, object{"Check": object{"Verb": "set", "Check": check}})
				}
			}
			apply(operations)
		},
		remove: func(s service) {
			for i := range instances {
				must(t, send(http.MethodPut, c.URL()+"/v1/catalog/deregister", object{"Node": machine(s, i), "ServiceID": s.name()}))
			}
		},
	}
}

func openEtcd(t testing.TB, _ int) source {
	address, peer := testkit.Address(t), "http://"+testkit.Address(t)
	url := "http://" + address
	testkit.Start(t, testkit.Installed(t, "etcd", "usr/bin/etcd"), "--name", "one", "--initial-cluster", "one="+peer,
		"--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer).AwaitOK(url + "/health")
	key := func(s service) []byte { return []byte("/services/" + s.name() + "/one") }
	return source{
		addresses: []string{address},
		entry: func(at []string) object {
			return object{"type": "etcd", "address": "http://" + at[0], "layout": "json", "prefix": "/services"}
		},
		put: func(version int, services ...service) {
			for some := range slices.Chunk(services, maxOperations) {
				var puts []object
				for _, s := range some {
					puts = append(puts, object{"requestPut": object{"key": key(s), "value": []byte(asJSON(object{"address": s.address(), "port": version}))}})
				}
				must(t, send(http.MethodPost, url+"/v3/kv/txn", object{"success": puts}))
			}
		},
		remove: func(s service) { must(t, send(http.MethodPost, url+"/v3/kv/deleterange", object{"key": key(s)})) },
	}
}

func openRedis(t testing.TB, _ int) source {
	port := testkit.Ports(t, 1)[0]
	var conn net.Conn
	testkit.Start(t, testkit.Installed(t, "redis", "redis-server"), "--bind", "127.0.0.1", "--port", port, "--save", "").Await("Redis is up", func() (err error) {
		conn, err = net.Dial("tcp", "127.0.0.1:"+port)
		return err
	})
	t.Cleanup(func() { conn.Close() })
	answers := bufio.NewReader(conn)
	command := func(format string, args ...any) {
		fmt.Fprintf(conn, format+"\r\n", args...)
		if answer, err := answers.ReadString('\n'); !strings.HasPrefix(answer, ":") {
			t.Fatalf("Redis answers %q, %v", answer, err)
		}
	}
	return source{
		addresses: []string{"127.0.0.1:" + port},
		entry: func(at []string) object {
			return object{"type": "redis", "address": at[0], "kind": "service", "prefix": "services:", "ask": "services:{name}"}
		},
		put: func(version int, services ...service) {
			for _, s := range services {
				command("HSET services:%s one %s:%d", s.name(), s.address(), version)
			}
		},
		remove: func(s service) { command("DEL services:%s", s.name()) },
	}
}

func openKubernetes(t testing.TB, _ int) source {
	server := kubernetestest.Start()
	t.Cleanup(server.Close)
	clusterIP := object{"spec": object{"type": "ClusterIP"}}
	server.Put(kubernetestest.Services, "default", "kubernetes", clusterIP)
	return source{
		addresses: []string{strings.TrimPrefix(server.Address(), "http://")},
		entry: func(at []string) object {
			return object{"type": "kubernetes", "address": "http://" + at[0], "token": "a-token-of-the-scorecard", "ask": "shop/{name}"}
		},
		put: func(version int, services ...service) {
			for _, s := range services {
				server.Put(kubernetestest.Slices, "shop", s.name(), object{
					"metadata":    object{"labels": map[string]string{"kubernetes.io/service-name": s.name()}},
					"addressType": "IPv4", "ports": []any{object{"name": "http", "port": version}},
					"endpoints": []any{object{"addresses": []string{s.address()}, "conditions": object{"ready": true}}},
				})
				if version == firstVersion {
					server.Put(kubernetestest.Services, "shop", s.name(), clusterIP)
				}
			}
		},
		remove: func(s service) {
			server.Delete(kubernetestest.Services, "shop", s.name())
			server.Delete(kubernetestest.Slices, "shop", s.name())
		},
	}
}

func openNacos(t testing.TB, _ int) source {
	server, err := nacostest.Start(nacostest.Options{Major: 3})
	must(t, err)
	t.Cleanup(server.Close)
	web := netip.MustParseAddrPort(strings.TrimPrefix(server.Address(), "http://"))
	name := func(s service) nacostest.Service { return nacostest.Service{Group: "DEFAULT_GROUP", Name: s.name()} }
	return source{
		addresses: []string{web.String(), netip.AddrPortFrom(web.Addr(), web.Port()+1000).String()},
		entry: func(at []string) object {
			return object{"type": "nacos", "address": "http://" + at[0], "grpc_port": netip.MustParseAddrPort(at[1]).Port()}
		},
		put: func(version int, services ...service) {
			for _, s := range services {
				server.Put(name(s), nacostest.Host{IP: s.address(), Port: version, Weight: 1, Healthy: true, Enabled: true, ClusterName: "DEFAULT"})
			}
		},
		remove: func(s service) { server.Remove(name(s)) },
	}
}

func openHTTPJSON(t testing.TB, _ int) source {
	return serveJSON(t, func(url string) object {
		return object{"type": "httpjson", "address": url, "path": "/{name}", "list": "/names"}
	})
}

func openPlugin(config object) func(testing.TB, int) source {
	return func(t testing.TB, _ int) source {
		return serveJSON(t, func(url string) object {
			all := object{"url": url, "instances": "/instances"}
			maps.Copy(all, config)
			return object{"type": "wasm", "plugin": "builtin:json-over-http", "allow": []string{url}, "config": all}
		})
	}
}

// serveJSON has each service at /NAME, their names at /names, and everything at /all. It sends no ETag.
func serveJSON(t testing.TB, entry func(url string) object) source {
	var mu sync.Mutex // protects the two maps
	records, lists := map[string]string{}, map[string]string{}
	answer := func(path string) string {
		mu.Lock()
		defer mu.Unlock()
		if len(lists) == 0 {
			var names, all []string
			for _, name := range slices.Sorted(maps.Keys(records)) {
				names, all = append(names, `{"name":"`+name+`"}`), append(all, records[name])
			}
			lists["names"], lists["all"] = "["+strings.Join(names, ",")+"]", "["+strings.Join(all, ",")+"]"
		}
		return cmp.Or(records[path], lists[path])
	}
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := answer(r.URL.Path[1:])
		if body == "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", jsonType)
		fmt.Fprint(w, body)
	}))
	return source{
		addresses: []string{server.Listener.Addr().String()},
		entry:     func(at []string) object { return entry("http://" + at[0]) },
		put: func(version int, services ...service) {
			mu.Lock()
			defer mu.Unlock()
			clear(lists)
			for _, s := range services {
				records[s.name()] = asJSON(object{"name": s.name(), "instances": []object{{"address": s.address(), "port": version}}})
			}
		},
		remove: func(s service) {
			mu.Lock()
			defer mu.Unlock()
			clear(lists)
			delete(records, s.name())
		},
	}
}

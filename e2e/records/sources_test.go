package records_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

type object = map[string]any

func text(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // the tests pass only maps, lists, texts and numbers
	}
	return string(b)
}

// A source is a registry in one of its formats.
type source struct {
	name  string
	has   feature
	keyed bool // each instance has an id of its own there, so it remains one even if it repeats another
	open  func(t *testing.T, records []record) server
}

// A server is a registry that has the records.
type server struct {
	registries []object // of a node's configuration
	consul     *node    // the real Consul; nil: there is none
}

func configured(entry object) server {
	entry["name"] = "main"
	return server{registries: []object{entry}}
}

const (
	flat    = labels | largeNumber | notGRPC | twins
	native  = flat | namedPorts | dualStack
	grouped = flat | probes
)

var sources = []source{
	{name: "file", has: native, open: openFile(nativeRows)},
	{name: "files", has: native, open: openFiles},
	{name: "file_sd", has: grouped, open: openFile(targetGroups)},
	{name: "merge", has: grouped, open: openMerge},
	{name: "httpjson", has: native, open: openHTTP(nativeRows, object{})},
	{name: "httpjson with fields", has: flat, open: openHTTP(nativeRows,
		object{"instances": "/instances", "fields": object{"address": "/address", "port": "/port", "metadata": "/metadata"}})},
	{name: "http_sd", has: grouped, open: openHTTP(targetGroups, object{"format": "prometheus", "item_name": "/labels/job"})},
	{name: "json-over-http", has: flat, open: openAdapter},
	{name: "script", has: native &^ largeNumber, open: openScript}, // JavaScript rounds such a number
	{name: "redis", has: native, open: openRedis},
	{name: "etcd with json", has: flat, keyed: true, open: openEtcd("json", nativeInstance)},
	{name: "etcd with grpc", has: flat &^ notGRPC, keyed: true, open: openEtcd("grpc", func(in instance) object {
		return object{"Addr": hostPort(in.address, in.port), "Metadata": in.labels}
	})},
	{name: "consul", has: flat | dualStack, keyed: true, open: openConsul},
	{name: "consul with ports", has: native, keyed: true, open: openNewerConsul},
	{name: "kubernetes", has: namedPorts | dualStack, open: openKubernetes},
	{name: "nacos", has: flat &^ twins, open: openNacos},
}

func (r record) all() []instance { return slices.Concat(r.rows...) }

// texts returns the labels for a registry that has only strings.
func (in instance) texts() map[string]string {
	texts := map[string]string{}
	for key, value := range in.labels {
		texts[key] = fmt.Sprint(value)
	}
	return texts
}

func nativeInstance(in instance) object {
	o := object{"address": in.address, "metadata": in.labels}
	if in.port != 0 {
		o["port"] = in.port
	}
	if in.more != nil {
		endpoints := []object{{"name": in.portName, "port": in.port}}
		for _, e := range in.more {
			endpoints = append(endpoints, object{"name": e.name, "address": e.address, "port": e.port})
		}
		o["endpoints"] = endpoints
	}
	return o
}

func nativeInstances(list []instance) (all []object) {
	for _, in := range list {
		all = append(all, nativeInstance(in))
	}
	return all
}

func nativeRows(records []record) (rows []object) {
	for _, r := range records {
		for _, row := range r.rows {
			rows = append(rows, object{"name": r.name, "instances": nativeInstances(row)})
		}
	}
	return rows
}

func targetGroups(records []record) (groups []object) {
	for _, r := range records {
		for _, in := range r.all() {
			labels := object{"job": r.name}
			maps.Copy(labels, in.labels)
			groups = append(groups, object{"targets": []string{in.probe + hostPort(in.address, in.port)}, "labels": labels})
		}
	}
	return groups
}

func openFile(write func([]record) []object) func(*testing.T, []record) server {
	return func(t *testing.T, records []record) server {
		return configured(object{"type": "file", "path": testkit.Files(t, "services.json", text(write(records)))})
	}
}

// openFiles puts each row into a file of its own, as YAML.
func openFiles(t *testing.T, records []record) server {
	dir := t.TempDir()
	for i, row := range nativeRows(records) {
		testkit.WriteFile(t, fmt.Sprintf("%s/%02d.yaml", dir, i), "services:\n  - "+text(row))
	}
	return configured(object{"type": "file", "path": dir})
}

// openMerge unites two registries that have the same targets.
func openMerge(t *testing.T, records []record) server {
	s := server{registries: []object{{"name": "main", "type": "merge", "of": []string{"a", "b"}}}}
	for _, part := range []string{"a", "b"} {
		s.registries = append(s.registries, object{"name": part, "type": "file", "path": testkit.Files(t, "targets.json", text(targetGroups(records)))})
	}
	return s
}

// serve starts a server that answers each request with JSON, or for nil with 404.
func serve(t *testing.T, answer func(http.ResponseWriter, *http.Request) any) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := answer(w, r)
		if body == nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, text(body)) // the node may be gone
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func serveList(t *testing.T, list []object) string {
	return serve(t, func(http.ResponseWriter, *http.Request) any { return list })
}

func openHTTP(write func([]record) []object, keys object) func(*testing.T, []record) server {
	return func(t *testing.T, records []record) server {
		entry := object{"type": "httpjson", "address": serveList(t, write(records)), "list": "/list"}
		maps.Copy(entry, keys)
		return configured(entry)
	}
}

func openAdapter(t *testing.T, records []record) server {
	url := serveList(t, nativeRows(records))
	return configured(object{"type": "wasm", "plugin": "builtin:json-over-http", "allow": []string{url},
		"config": object{"url": url, "list": "{url}/list", "instances": "/instances", "poll_ms": 60_000}})
}

func openScript(t *testing.T, records []record) server {
	const script = `/* edgecache {name: rows, kind: adapter} */
export const poll = async () => (await fetch(config.url)).json();`
	url := serveList(t, nativeRows(records))
	return configured(object{"type": "wasm", "plugin": testkit.Files(t, "rows.js", script), "allow": []string{url}, "config": object{"url": url}})
}

// openRedis makes a list of each service.
func openRedis(t *testing.T, records []record) server {
	address := testkit.Address(t)
	p := testkit.Start(t, testkit.Installed(t, "redis", "redis-server"), "--bind", "127.0.0.1", "--port", portOf(address), "--save", "")
	var c net.Conn
	p.Await("Redis is up", func() (err error) {
		c, err = net.Dial("tcp", address)
		return err
	})
	defer c.Close()
	replies := bufio.NewReader(c)
	for _, r := range records {
		for _, in := range r.all() {
			_, err := fmt.Fprintf(c, "RPUSH %s '%s'\r\n", r.name, text(nativeInstance(in)))
			must(t, err)
			if reply, err := replies.ReadString('\n'); !strings.HasPrefix(reply, ":") {
				t.Fatalf("Redis says %q, %v", reply, err)
			}
		}
	}
	return configured(object{"type": "redis", "kind": "service", "address": address, "list": true})
}

func openEtcd(layout string, value func(instance) object) func(*testing.T, []record) server {
	return func(t *testing.T, records []record) server {
		url, peer := "http://"+testkit.Address(t), "http://"+testkit.Address(t)
		testkit.Start(t, testkit.Installed(t, "etcd", "usr/bin/etcd"), "--name", "one", "--initial-cluster", "one="+peer,
			"--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer).AwaitOK(url + "/health")
		for _, r := range records {
			for i, in := range r.all() {
				must(t, call(http.MethodPost, url+"/v3/kv/put", object{"key": fmt.Appendf(nil, "shop/%s/%d", r.name, i), "value": []byte(text(value(in)))}, nil))
			}
		}
		return configured(object{"type": "etcd", "address": url, "layout": layout, "prefix": "shop"})
	}
}

func consulService(name string, i int, in instance) object {
	s := object{"ID": fmt.Sprint(name, "-", i), "Service": name, "Address": in.address, "Port": in.port, "Meta": in.texts()}
	ports, tagged := []object{{"Name": in.portName, "Port": in.port, "Default": true}}, object{}
	for _, e := range in.more {
		if e.address == in.address {
			ports = append(ports, object{"Name": e.name, "Port": e.port})
			s["Ports"] = ports
			continue
		}
		for _, address := range []string{in.address, e.address} {
			tagged["lan_"+strings.ToLower(familyOf(address))] = object{"Address": address, "Port": in.port}
		}
		s["TaggedAddresses"] = tagged
	}
	return s
}

func familyOf(address string) string {
	if strings.Contains(address, ":") {
		return "IPv6"
	}
	return "IPv4"
}

func openConsul(t *testing.T, records []record) server {
	c := testkit.StartConsul(t, "-log-level", "warn", "-hcl", "connect {enabled = false}")
	for _, r := range records {
		for i, in := range r.all() {
			must(t, call(http.MethodPut, c.URL()+"/v1/catalog/register", object{"Node": "host", "Address": "10.9.9.9", "Service": consulService(r.name, i, in)}, nil))
		}
	}
	s := configured(object{"type": "consul", "address": c.URL()})
	s.consul = &node{t: t, data: c.HTTP, dns: c.DNS}
	return s
}

// openNewerConsul stands in for Consul 1.22, which has named ports. The real one of the tests is older.
func openNewerConsul(t *testing.T, records []record) server {
	answers, names := object{}, object{}
	for _, r := range records {
		var rows []object
		for i, in := range r.all() {
			rows = append(rows, object{"Node": object{"Node": "host", "Address": "10.9.9.9"}, "Service": consulService(r.name, i, in), "Checks": []object{}})
		}
		answers["/v1/health/service/"+r.name], names[r.name] = rows, []string{}
	}
	answers["/v1/catalog/services"] = names
	answers["/v1/agent/self"] = object{"Config": object{"Datacenter": "dc1"}}
	return configured(object{"type": "consul", "address": serve(t, func(w http.ResponseWriter, r *http.Request) any {
		if r.FormValue("index") == "7" {
			<-r.Context().Done()
		}
		w.Header().Set("X-Consul-Index", "7")
		return answers[r.URL.Path]
	})})
}

// openKubernetes makes a pod of each instance, with an EndpointSlice for each of its addresses.
func openKubernetes(t *testing.T, records []record) server {
	api := kubernetestest.Start()
	t.Cleanup(api.Close)
	for _, r := range records {
		spec := object{}
		for i, in := range r.all() {
			ports := map[string][]object{in.address: nil}
			if in.port != 0 {
				ports[in.address] = []object{{"name": in.portName, "port": in.port}}
			}
			for _, e := range in.more {
				if e.address != in.address {
					e.name = in.portName
				}
				ports[e.address] = append(ports[e.address], object{"name": e.name, "port": e.port})
			}
			for address := range ports {
				api.Put(kubernetestest.Slices, "shop", fmt.Sprint(r.name, "-", i, "-", strings.ToLower(familyOf(address))), object{
					"metadata":    object{"labels": map[string]string{"kubernetes.io/service-name": r.name}},
					"addressType": familyOf(address), "ports": ports[address],
					"endpoints": []object{{"addresses": []string{address}, "targetRef": object{"kind": "Pod", "name": "at-" + in.address}}},
				})
			}
			spec = object{"ipFamilies": []string{familyOf(in.address)}, "ports": ports[in.address]}
		}
		api.Put(kubernetestest.Services, "shop", r.name, object{"spec": spec})
	}
	return configured(object{"type": "kubernetes", "address": api.Address(), "ask": "shop/{name}"})
}

func openNacos(t *testing.T, records []record) server {
	nacos, err := nacostest.Start(nacostest.Options{Major: 3})
	must(t, err)
	t.Cleanup(nacos.Close)
	for _, r := range records {
		var hosts []nacostest.Host
		for _, in := range r.all() {
			hosts = append(hosts, nacostest.Host{IP: in.address, Port: in.port, Weight: 1, Healthy: true, Enabled: true, ClusterName: "DEFAULT", Metadata: in.texts()})
		}
		nacos.Put(nacostest.Service{Group: "DEFAULT_GROUP", Name: r.name}, hosts...)
	}
	return configured(object{"type": "nacos", "address": nacos.Address()})
}

//go:build linux

package promises_test

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func openConsul(r *run) *server {
	c := testkit.StartConsul(r.t, "-log-level", "warn", "-hcl", "connect {enabled = false}")
	return &server{
		addresses: []string{c.HTTP},
		entry:     func(w way) object { return object{"address": w.url(), "token": w.secret} },
		put: func(name, address string) error {
			return r.call(http.MethodPut, c.URL()+"/v1/catalog/register",
				object{"Node": machineOf(name), "Address": address, "Service": object{"Service": name, "Address": address, "Port": 80},
					"Check": object{"Name": "works", "Status": "passing", "Output": address}}, nil)
		},
		reset: func() {
			c.Kill()
			c.Start()
		},
	}
}

// openConsulKeys writes each name as a key below a folder.
func openConsulKeys(r *run) *server {
	s := openConsul(r)
	s.folder = "app/"
	s.put = func(name, address string) error {
		set := object{"Verb": "set", "Key": s.folder + name, "Value": []byte(address)}
		return r.call(http.MethodPut, "http://"+s.addresses[0]+"/v1/txn", []object{{"KV": set}}, nil)
	}
	return s
}

// machineOf returns the machine of a name in Consul, which has the name's address.
func machineOf(name string) string { return "host-" + strings.ReplaceAll(name, "/", "-") }

// newest returns the newest version of a server if that is installed, and else the
// oldest, with which the tests of its adapter run too.
func (r *run) newest(server, program string) string {
	if path, err := testkit.Find(server+"-newest", "bin", filepath.Base(program)); err == nil {
		return path
	}
	return testkit.Installed(r.t, server, program)
}

func openEtcd(r *run) *server {
	address, peer := r.address(), "http://"+r.address()
	url := "http://" + address
	p := testkit.NewProcess(r.t, r.newest("etcd", "usr/bin/etcd"), "--name", "one", "--data-dir", "data", "--initial-cluster", "one="+peer,
		"--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
	put := func(key, value string) error {
		return r.call(http.MethodPost, url+"/v3/kv/put", object{"key": []byte(key), "value": []byte(value)}, nil)
	}
	reset := func() {
		p.Kill()
		r.must(os.RemoveAll(filepath.Join(p.Dir, "data")))
		p.Start()
		p.Await("etcd is up", func() error { return put("/up", "") })
	}
	reset()
	return &server{
		addresses: []string{address}, reset: reset,
		entry: func(w way) object { return object{"address": w.url(), "layout": "json", "prefix": "/services"} },
		put: func(name, address string) error {
			return put("/services/"+name+"/one", text(object{"address": address, "port": 80}))
		},
	}
}

// tellRedis sends a command whose answer is one line.
func tellRedis(address, command string) error {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := fmt.Fprintf(c, "%s\r\n", command); err != nil {
		return err
	}
	line, err := bufio.NewReader(c).ReadString('\n')
	if strings.HasPrefix(line, "-") {
		return fmt.Errorf("%s: %s", command, line)
	}
	return err
}

func openRedis(r *run) *server {
	address := r.address()
	_, port, _ := net.SplitHostPort(address)
	p := testkit.NewProcess(r.t, r.newest("redis", "redis-server"), "--bind", "127.0.0.1", "--port", port, "--save", "")
	user := "ACL SETUSER edgecache on ~* +@all"
	for i := range mostNodes {
		user += " >" + secretOf(i)
	}
	reset := func() {
		p.Kill()
		p.Start()
		p.Await("Redis is up", func() error { return tellRedis(address, user) })
	}
	reset()
	return &server{
		addresses: []string{address}, reset: reset,
		entry: func(w way) object {
			return object{"address": w.addresses[0], "username": "edgecache", "password": w.secret, "list": true}
		},
		put: func(name, content string) error {
			return tellRedis(address, fmt.Sprintf("SET %s '%s'", name, text(record(name, content)["instances"])))
		},
		refuse: func(on bool) {
			r.must(tellRedis(address, "ACL SETUSER edgecache "+map[bool]string{true: "off", false: "on"}[on]))
		},
	}
}

// openFile gives the nodes a link to the directory, so that the file can change
// while they cannot read it.
func openFile(r *run) *server {
	dir, link := r.t.TempDir(), filepath.Join(r.t.TempDir(), "link")
	addresses := map[string]string{}
	save := func() {
		testkit.WriteFile(r.t, filepath.Join(dir, "services.json"), text(object{"services": records(addresses)}))
	}
	r.must(os.Symlink(dir, link))
	return &server{
		entry: func(way) object { return object{"path": filepath.Join(link, "services.json"), "poll": poll.String()} },
		put: func(name, address string) error {
			addresses[name] = address
			save()
			return nil
		},
		reset: func() {
			clear(addresses)
			save()
		},
		hide: func(on bool) {
			if r.must(os.RemoveAll(link)); !on {
				r.must(os.Symlink(dir, link))
			}
		},
	}
}

func openKubernetes(r *run) *server {
	const namespace = "shop"
	api := kubernetestest.Start()
	r.t.Cleanup(api.Close)
	api.Put(kubernetestest.Services, "default", "kubernetes", object{"spec": object{"type": "ClusterIP"}})
	known := map[string]bool{}
	return &server{
		addresses: []string{strings.TrimPrefix(api.Address(), "http://")}, folder: namespace + "/",
		entry: func(w way) object { return object{"address": w.url(), "token": w.secret} },
		put: func(name, address string) error {
			api.Put(kubernetestest.Slices, namespace, name, object{
				"metadata":    object{"labels": map[string]string{"kubernetes.io/service-name": name}},
				"addressType": "IPv4", "ports": []any{object{"name": "http", "port": 80}},
				"endpoints": []any{object{"addresses": []string{address}, "conditions": object{"ready": true}}},
			})
			if !known[name] {
				known[name] = true
				api.Put(kubernetestest.Services, namespace, name, object{"spec": object{"type": "ClusterIP"}})
			}
			return nil
		},
		reset: func() {
			clear(known)
			api.Restore(kubernetestest.Services, namespace, nil)
			api.Restore(kubernetestest.Slices, namespace, nil)
		},
		refuse: func(on bool) { api.Want(map[bool]string{true: "another token"}[on]) },
	}
}

func openMCP(r *run) *server {
	registry := &mcptest.Server{}
	r.must(registry.Start())
	r.t.Cleanup(registry.Stop)
	known := map[string]bool{}
	return &server{
		addresses: []string{strings.TrimPrefix(registry.URL(), "http://")},
		entry: func(w way) object {
			return object{"address": w.url(), "token": w.secret, "interval": poll.String(), "rescan": rescan.String(), "page_timeout": "2s"}
		},
		put: func(name, address string) error {
			known[name] = true
			registry.Put(mcptest.Entry{Name: name, Version: "1.0.0", Server: object{
				"description": address, "remotes": []object{{"type": "streamable-http", "url": "http://" + address + "/mcp"}}}})
			return nil
		},
		reset: func() {
			for name := range known {
				registry.Remove(name)
			}
		},
		refuse: func(on bool) {
			if registry.SetFault(nil); on {
				registry.SetFault(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusUnauthorized) })
			}
		},
	}
}

// openNacos asks for no login, because the server keeps only the token of the last.
func openNacos(r *run) *server {
	nacos, err := nacostest.Start(nacostest.Options{Major: 3})
	r.must(err)
	r.t.Cleanup(nacos.Close)
	portOf := func(address string) int {
		port, err := strconv.Atoi(address[strings.LastIndex(address, ":")+1:])
		r.must(err)
		return port
	}
	port, known := portOf(nacos.Address()), map[nacostest.Service]bool{}
	return &server{
		addresses: []string{fmt.Sprint("127.0.0.1:", port), fmt.Sprint("127.0.0.1:", port+1000)},
		entry: func(w way) object {
			return object{"address": w.url(), "grpc_port": portOf(w.addresses[1]), "poll": poll.String()}
		},
		put: func(name, address string) error {
			s := nacostest.Service{Group: "DEFAULT_GROUP", Name: name}
			known[s] = true
			nacos.Put(s, nacostest.Host{IP: address, Port: 80, Weight: 1, Healthy: true, Enabled: true, ClusterName: "DEFAULT"})
			return nil
		},
		reset: func() {
			for s := range known {
				nacos.Remove(s)
			}
		},
	}
}

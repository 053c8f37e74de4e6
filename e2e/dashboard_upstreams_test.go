package e2e_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nacosserver"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

// A movingService is one service of a registry, whose only instance a test moves.
type movingService struct {
	name   string
	entry  object // of the registry, without its name
	moveTo func(address string) error
}

func TestTheDashboardWithSimulatedRegistries(t *testing.T) {
	testkit.Integration(t, "Chromium")
	t.Parallel()
	api := kubernetestest.Start()
	t.Cleanup(api.Close)
	api.Put(kubernetestest.Services, "default", "web", object{"spec": object{"type": "ClusterIP"}})
	nacos, err := nacostest.Start(nacostest.Options{Major: 3})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nacos.Close)
	operate(t, movingService{"default/web", object{"type": "kubernetes", "address": api.Address()}, func(address string) error {
		api.Put(kubernetestest.Slices, "default", "web", sliceOfWeb(address))
		return nil
	}}, movingService{"web", object{"type": "nacos", "address": nacos.Address()}, func(address string) error {
		nacos.Put(nacostest.Service{Group: "DEFAULT_GROUP", Name: "web"}, nacostest.Host{IP: address, Port: 80, Weight: 1, Healthy: true, Enabled: true, ClusterName: "DEFAULT"})
		return nil
	}})
}

func TestTheDashboardWithRealRegistries(t *testing.T) {
	testkit.FurtherVersion(t, "Kubernetes, etcd and Nacos, which take long to start")
	t.Parallel()
	operate(t, realKubernetes(t), realEtcd(t), realNacos(t))
}

func sliceOfWeb(address string) object {
	return object{
		"metadata":    object{"labels": map[string]string{"kubernetes.io/service-name": "web"}},
		"addressType": "IPv4", "ports": []any{object{"name": "http", "port": 80}},
		"endpoints": []any{object{"addresses": []string{address}, "conditions": object{"ready": true}}},
	}
}

func realKubernetes(t *testing.T) movingService {
	cluster, err := kubernetestest.Open(testkit.Installed(t, "kubernetes"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	testkit.Eventually(t, "Kubernetes has the service", func() error {
		return cluster.Put(kubernetestest.Services, "default", "web", object{"spec": object{"ports": []any{object{"name": "http", "port": 80}}}})
	})
	entry := object{"type": "kubernetes", "address": cluster.Address(), "token": kubernetestest.AdminToken, "tls": object{"ca": cluster.CA()}}
	return movingService{"default/web", entry, func(address string) error {
		return cluster.Put(kubernetestest.Slices, "default", "web", sliceOfWeb(address))
	}}
}

func realEtcd(t *testing.T) movingService {
	clients, peers := "http://"+testkit.Address(t), "http://"+testkit.Address(t)
	testkit.NewProcess(t, testkit.Installed(t, "etcd", "usr/bin/etcd"), "--name", "one", "--data-dir", "data", "--initial-cluster", "one="+peers,
		"--listen-client-urls", clients, "--advertise-client-urls", clients, "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers).Start()
	return movingService{"web", object{"type": "etcd", "address": clients, "layout": "json", "prefix": "/services"}, func(address string) error {
		pair := object{"key": []byte("/services/web/one"), "value": []byte(text(object{"address": address, "port": 80}))}
		a, err := try(http.MethodPost, clients+"/v3/kv/put", text(pair))
		if err == nil && a.status != http.StatusOK {
			return fmt.Errorf("etcd answers %v", a)
		}
		return err
	}}
}

func realNacos(t *testing.T) movingService {
	server, err := nacosserver.New(testkit.Installed(t, "nacos"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	server.NoLogin = true
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	send := func(method, address string) error {
		_, err := server.Send(method, "/v3/client/ns/instance", url.Values{"serviceName": {"web"}, "ip": {address}, "port": {"80"},
			"metadata": {`{"preserved.heart.beat.timeout":"3600000","preserved.ip.delete.timeout":"3600000"}`}})
		return err
	}
	former := ""
	return movingService{"web", object{"type": "nacos", "address": server.Address()}, func(address string) error {
		if err := send(http.MethodPost, address); err != nil {
			return err
		}
		if former != "" {
			if err := send(http.MethodDelete, former); err != nil {
				return err
			}
		}
		former = address
		return nil
	}}
}

// operate uses each action of the dashboard on each service. The members read each registry
// twice: once by its watch, and once so that only an operator can bring them a change.
func operate(t *testing.T, services ...movingService) {
	var registries []string
	for _, s := range services {
		testkit.Eventually(t, "the registry takes the service", func() error { return s.moveTo("10.0.0.1") })
		watched, unwatched := maps.Clone(s.entry), maps.Clone(s.entry)
		maps.Copy(watched, object{"name": fmt.Sprint(s.entry["type"], "-watched")})
		maps.Copy(unwatched, object{"name": s.entry["type"], "watch": false, "warm": "watched", "ttl": "1h"})
		registries = append(registries, text(watched), text(unwatched))
	}
	members := startNodes(t, 3, "cache: {verify: 30s}\nregistries: ["+strings.Join(registries, ", ")+"]")
	b := openTab(t, members[0].admin+"/")
	b.shows("3 of 3 nodes in sync")
	for _, s := range services {
		in, others := fmt.Sprint(s.entry["type"]), members[1:]
		arrives := func(nodes []*node, in, address string) {
			t.Helper()
			for _, n := range nodes {
				n.awaits(in+" has "+address, "/v1/registries/"+in+"/services/"+s.name, func(a *answer) bool {
					return len(a.Instances) == 1 && a.Instances[0].Address == address && !a.Stale
				})
			}
		}
		moveTo := func(address string) {
			t.Helper()
			if err := s.moveTo(address); err != nil {
				t.Fatal(err)
			}
			members[0].awaits("the registry has "+address, "/v1/registries/"+in+"-watched/services/"+s.name+"?max_age=0s", func(a *answer) bool {
				return len(a.Instances) == 1 && a.Instances[0].Address == address
			})
		}
		arrives(members, in+"-watched", "10.0.0.1")
		arrives(members, in, "10.0.0.1")

		b.visit("/entries?q=web&registry=" + in + "-watched")
		b.click(s.name)
		b.showsFresh(members[0], in+"-watched", s.name, "10.0.0.1")
		moveTo("10.0.0.2")
		b.showsFresh(members[0], in+"-watched", s.name, "10.0.0.2")

		b.visit("/entry?" + url.Values{"registry": {in}, "name": {s.name}}.Encode())
		b.shows("10.0.0.1:80")
		haveInstance(others, in, s.name, "10.0.0.1")
		b.click("Invalidate on all nodes")
		b.ordered("Invalidate (verify): "+s.name, byAll)
		haveInstance(others, in, s.name, "10.0.0.2")

		moveTo("10.0.0.3")
		b.visit("/invalidate?by=registry&registry=" + in)
		b.click("hard")
		b.doubleClick("Invalidate on all nodes")
		b.shows("Invalidate all of " + in + " (hard) on all nodes?")
		haveInstance(others, in, s.name, "10.0.0.2")
		b.click("Yes, invalidate")
		b.ordered("Invalidate (hard): all of "+in, byAll)
		haveInstance(members, in, s.name, "10.0.0.3")

		arrives(members, in+"-watched", "10.0.0.3")
		members[0].obeys("freeze", "--registry", in+"-watched")
		moveTo("10.0.0.4")
		b.visit("/entries?q=web&registry=" + in + "-watched")
		b.shows("▲ frozen")
		b.click(s.name)
		b.shows("▲ frozen", "10.0.0.3:80")
		haveInstance(others, in+"-watched", s.name, "10.0.0.3")

		b.visit("/entry?" + url.Values{"registry": {in}, "name": {s.name}}.Encode())
		b.click("Fetch again on this node")
		b.ordered("Fetch again: "+s.name, "1 changed")
		b.shows("10.0.0.4:80")
		haveInstance(members[:1], in, s.name, "10.0.0.4")
	}
}

package nacos_test

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func inGroup(name string) nacostest.Service { return nacostest.Service{Group: group, Name: name} }

func at(port int) nacostest.Host {
	return nacostest.Host{IP: "10.0.0.1", Port: port, Weight: 1, Healthy: true, Enabled: true}
}

func TestAThousandServicesShareOneConnection(t *testing.T) {
	t.Parallel()
	const services = 1000
	server, o := start(t, nacostest.Options{Major: 3})
	t.Cleanup(server.Close)
	s := open(t, o)
	views := make([]*viewer, services)
	for i := range services {
		views[i] = view(t, s, fmt.Sprint("svc-", i))
	}
	testkit.Until(t, "all subscriptions", func() bool { return server.Subscriptions() == services })
	if n := server.Connections(); n != 1 {
		t.Errorf("got %d connections, want 1", n)
	}
	server.Put(inGroup("svc-617"), at(80))
	views[617].has("svc-617", 80)
	for i, v := range views {
		if i != 617 {
			v.close()
		}
	}
	if n := server.Subscriptions(); n != 1 {
		t.Errorf("%d subscriptions are left, want 1", n)
	}
	server.Put(inGroup("svc-617"), at(81))
	views[617].has("svc-617", 81)
}

func TestTheEndOfOneWatchDoesNotSilenceAnother(t *testing.T) {
	t.Parallel()
	server, o := start(t, nacostest.Options{Major: 3})
	t.Cleanup(server.Close)
	s := open(t, o)
	server.Put(inGroup("web"), at(80))
	for port := 81; port < 181; port++ {
		old := view(t, s, "web")
		old.has("web", uint16(port-1))
		go old.close() // while the next one subscribes
		next := view(t, s, "web")
		server.Put(inGroup("web"), at(port))
		next.has("web", uint16(port))
		next.close()
		old.close()
	}
}

func TestAServerSendsItsClientsToAnother(t *testing.T) {
	t.Parallel()
	servers := make([]*nacostest.Server, 3)
	var all registry.Strings
	var o nacos.Options
	for i := range servers {
		servers[i], o = start(t, nacostest.Options{Major: 3})
		t.Cleanup(servers[i].Close)
		servers[i].Put(inGroup("web"), at(80+i))
		all = append(all, o.Address...)
	}
	o.Address = all
	v := view(t, open(t, o), "web")
	v.has("web", 80)
	third, err := url.Parse(servers[2].Address())
	if err != nil {
		t.Fatal(err)
	}
	servers[0].Push("ConnectResetRequest", map[string]any{"serverIp": third.Hostname(), "serverPort": third.Port()})
	v.has("web", 82)
	servers[2].Push("ConnectResetRequest", map[string]any{"serverIp": "192.0.2.1", "serverPort": "8848"}) // which is not configured
	v.has("web", 80)
}

func TestWatchesMoveWhenAServerFails(t *testing.T) {
	t.Parallel()
	one, o := start(t, nacostest.Options{Major: 3})
	t.Cleanup(one.Close)
	two, second := start(t, nacostest.Options{Major: 3})
	t.Cleanup(two.Close)
	one.Put(inGroup("web"), at(80))
	two.Put(inGroup("web"), at(81))
	o.Address = append(o.Address, second.Address...)
	v := view(t, open(t, o), "web")
	v.has("web", 80)
	if err := one.Break(nacostest.Refuse); err != nil {
		t.Fatal(err)
	}
	v.has("web", 81)
}

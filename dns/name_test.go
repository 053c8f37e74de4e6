package dns_test

import (
	"sync/atomic"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// startDatacenters starts a node in the datacenter prod, with a second registry for dc2.
func startDatacenters(t *testing.T, consul ...string) (*node, *atomic.Pointer[datacenter.Map]) {
	t.Helper()
	far, known := registrytest.NewFake("far"), new(atomic.Pointer[datacenter.Map])
	(&node{from: far}).putElement("web", instance("z", "10.2.0.1", 80), `{"Node": {"Address": "10.2.0.1"}}`)
	far.Put("Orders", instance("z", "10.2.0.1", 81))
	known.Store(datacenter.New("", "r", datacenter.Registry{Name: "r", Datacenter: "prod"}, datacenter.Registry{Name: "far", Datacenter: "dc2"}))
	n := start(t, func(o *dns.Options, c *cache.Options) {
		o.Datacenters, o.Consul, o.Timeout = known.Load, consul, testkit.Patience
		c.Registries = append(c.Registries, cache.Registry{Name: "far", Type: "fake", Kind: registry.KindService, Source: far})
	})
	fill(n)
	n.putElement("ssh", instance("a", "10.0.0.1", 22), `{"Node": {"Address": "10.0.0.1"}}`)
	return n, known
}

func TestEachDatacenterHasItsOwnNames(t *testing.T) {
	n, _ := startDatacenters(t)
	for name, want := range map[string]string{
		"web.service": "10.0.0.1", "web.service.prod": "10.0.0.1", "web.service.dc1": "10.0.0.1", "_web._tcp.prod": "10.0.0.1", "host-a.node.prod": "10.0.0.1",
		"web.service.dc2": "10.2.0.1", "web.service.dc2.dc": "10.2.0.1", "_web._tcp.dc2": "10.2.0.1", "orders.service.dc2": "10.2.0.1",
		"host-z.node.dc2": "10.2.0.1", "0a020001.addr.dc2": "10.2.0.1", "0a020001.addr.mars": "10.2.0.1",
		"dc2": "NOERROR", "service.dc2": "NOERROR", "_tcp.dc2": "NOERROR", "dc2.dc": "NOERROR",
		"empty.service.dc2": "NXDOMAIN", "none.service": "NXDOMAIN",
		"web.service.consul": "NXDOMAIN", "web.service.consul.prod": "NXDOMAIN", // with a search domain
	} {
		n.expect(t, name+".consul", miekg.TypeA, want)
	}
	n.expect(t, "web.service.dc2.consul", miekg.TypeSRV, "1 1 80 0a020001.addr.dc2.consul., 10.2.0.1")
	n.expect(t, "_web._v1.dc1.consul", miekg.TypeSRV, "1 1 80 0a000001.addr.prod.consul., 10.0.0.1")
}

func TestARegistryIsNotPassedOverBecauseALaterOneIsInMemory(t *testing.T) {
	n, _ := startDatacenters(t)
	n.expect(t, "web.service.dc2.consul", miekg.TypeA, "10.2.0.1")
	n.expect(t, "web.service.consul", miekg.TypeA, "10.0.0.1")
}

func TestWhatOnlyConsulKnowsIsPassedOnAndNeverMissing(t *testing.T) {
	t.Parallel()
	alone, _ := startDatacenters(t)
	passing, _ := startDatacenters(t, serveDNS(t, answerWith("A 192.0.2.1")))
	for name, without := range map[string]string{
		"best.query": "REFUSED", "web.connect.dc2": "REFUSED", "web.service.mars": "REFUSED", "_web._tcp.mars": "REFUSED", "host-a.node.mars": "REFUSED",
		"web.service.east.peer": "REFUSED", "web.service.shop.ns.prod.dc": "REFUSED", "web.service.shop.prod": "REFUSED",
		"bastion.node": "SERVFAIL", "host-a.node.dc2": "SERVFAIL",
		"host-e.node": "SERVFAIL", // its service has no document, as with documents: false
	} {
		alone.expect(t, name+".consul", miekg.TypeA, without)
		passing.expect(t, name+".consul", miekg.TypeA, "192.0.2.1")
		passing.expect(t, name+".edgecache", miekg.TypeA, without)
	}
	for _, name := range []string{"query", "mars", "service.mars", "east.peer", "_tcp.mars"} {
		passing.expect(t, name+".consul", miekg.TypeA, "NOERROR")
	}
	passing.expect(t, "web.service.consul", miekg.TypeA, "10.0.0.1")
	passing.expect(t, "none.service.consul", miekg.TypeA, "NXDOMAIN")
	passing.expect(t, "www.example.com", miekg.TypeA, "REFUSED")
	passing.from.Put("alias", instance("a", "best.query.consul", 80))
	testkit.Until(t, "an alias is followed to Consul", func() bool {
		return describe(passing.ask(t, "udp", "alias.service.consul", miekg.TypeA, nil)) == "192.0.2.1, best.query.consul."
	})
}

func TestTheDatacenterMayBeLearnedLater(t *testing.T) {
	n, known := startDatacenters(t)
	known.Store(datacenter.New("", "r", datacenter.Registry{Name: "r"}))
	n.expect(t, "web.service.eu.west.consul", miekg.TypeA, "SERVFAIL")
	known.Store(datacenter.New("", "r", datacenter.Registry{Name: "r", Datacenter: "eu.west"}))
	n.expect(t, "v1.web.service.eu.west.consul", miekg.TypeSRV, "1 1 80 0a000001.addr.eu.west.consul., 10.0.0.1")
	n.expect(t, "0a000001.addr.eu.west.consul", miekg.TypeA, "10.0.0.1")
}

func TestANameMayChooseThePortOfSRVRecords(t *testing.T) {
	n, _ := startDatacenters(t)
	both := instance("a", "10.0.0.1", 80, "v1")
	both.Endpoints = append(both.Endpoints, registry.Endpoint{Name: "gRPC", Address: "10.0.1.1", Port: 9090})
	n.from.Put("ports", instance("b", "10.0.0.2", 80), both)
	for _, name := range []string{"_ports._tcp.service.grpc.port", "v1.ports.service.GRPC.port", "_ports._tcp.grpc.port",
		"ports.service.grpc.port.prod.dc", "ports.service.prod.dc.grpc.port"} {
		n.expect(t, name+".consul", miekg.TypeSRV, "1 1 9090 0a000101.addr.prod.consul., 10.0.1.1")
	}
	n.expect(t, "ports.service.grpc.port.consul", miekg.TypeA, "10.0.0.1, 10.0.0.2") // as in Consul
	n.expect(t, "none.service.grpc.port.consul", miekg.TypeSRV, "NXDOMAIN")
	n.expect(t, "ports.service.grpc.port.east.peer.consul", miekg.TypeSRV, "REFUSED")
	for _, name := range []string{"ports.service.other.port", "port", "grpc.port", "service.grpc.port", "_tcp.service.grpc.port", "port.prod.dc", "dc.grpc.port"} {
		n.expect(t, name+".consul", miekg.TypeSRV, "NOERROR")
	}
}

func TestOnlyConsulsOwnNamesGiveItsInstancesASecondFamily(t *testing.T) {
	n, _ := startDatacenters(t)
	in := instance("a", "10.0.0.1", 80)
	in.Endpoints = append(in.Endpoints, registry.Endpoint{Name: "public", Address: "2001:db8::1", Port: 80})
	n.from.Put("tagged", in)
	n.expect(t, "tagged.service.consul", miekg.TypeAAAA, "NOERROR")
}

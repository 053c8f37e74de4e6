package dns_test

import (
	"fmt"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/registry"
)

func TestRecordsOfUnusualInstances(t *testing.T) {
	n := start(t, nil)
	dual, byURL, named, socket := instance("a", "10.0.0.1", 80), instance("a", "", 0), instance("a", "", 0), instance("a", "/run/web", 0)
	dual.Endpoints = append(dual.Endpoints, registry.Endpoint{Name: "lan_ipv6", Address: "2001:db8::1", Port: 80}, registry.Endpoint{Name: "wan", Address: "192.0.2.1", Port: 80})
	byURL.Endpoints[0].URL, named.Endpoints[0].URL, socket.Endpoints[0].Protocol = "http://10.0.0.1:81/", "https://db.example.com/", "unix"
	light, heavy := instance("a", "10.0.0.1", 80), instance("b", "10.0.0.1", 81, "v2")
	light.Weight, heavy.Weight = 10, 90
	standby := instance("b", "10.0.0.2", 80, "spare")
	standby.Priority = 20
	n.from.Put("ranked", instance("a", "10.0.0.1", 80), standby)
	for name, list := range map[string][]registry.Instance{
		"dual": {dual}, "url": {byURL}, "named": {named}, "socket": {socket}, "weights": {light, heavy}, "noport": {instance("a", "10.0.0.1", 0)},
		"twice": {instance("a", "10.0.0.1", 80), instance("b", "10.0.0.1", 80, "v2")},
	} {
		n.from.Put(name, list...)
	}
	const target = " 0a000001.addr.dc1.consul."
	for _, c := range []struct {
		name string
		kind uint16
		want string
	}{
		{"ranked", miekg.TypeA, "10.0.0.1"},
		{"spare.ranked", miekg.TypeA, "10.0.0.2"},
		{"ranked", miekg.TypeSRV, "1 1 80" + target + ", 10.0.0.1, 10.0.0.2, 21 1 80 0a000002.addr.dc1.consul."},
		{"dual", miekg.TypeA, "10.0.0.1"},
		{"dual", miekg.TypeAAAA, "2001:db8::1"},
		{"url", miekg.TypeA, "10.0.0.1"},
		{"url", miekg.TypeSRV, "1 1 81" + target + ", 10.0.0.1"},
		{"named", miekg.TypeA, "db.example.com."},
		{"named", miekg.TypeSRV, "1 1 443 db.example.com."},
		{"socket", miekg.TypeA, "NOERROR"},
		{"socket", miekg.TypeSRV, "NOERROR"},
		{"noport", miekg.TypeSRV, "1 1 0" + target + ", 10.0.0.1"},
		{"twice", miekg.TypeA, "10.0.0.1"},
		{"twice", miekg.TypeSRV, "1 1 80" + target + ", 10.0.0.1"},
		{"v2.twice", miekg.TypeSRV, "1 1 80" + target + ", 10.0.0.1"},
		{"weights", miekg.TypeSRV, "1 1 80" + target + ", 1 9 81" + target + ", 10.0.0.1"},
		{"v2.weights", miekg.TypeSRV, "1 9 81" + target + ", 10.0.0.1"},
	} {
		n.expect(t, c.name+".service.consul", c.kind, c.want)
	}
}

// bothFamilies returns so many instances with IPv4, and as many with IPv6.
func bothFamilies(each int) (list []registry.Instance) {
	for i := range each {
		list = append(list, instance(fmt.Sprint("a", i), fmt.Sprint("10.0.0.", i+1), 80), instance(fmt.Sprint("b", i), fmt.Sprint("2001:db8::", i+1), 80))
	}
	return list
}

func TestTheLimitOfAddressesDependsOnTheTransport(t *testing.T) {
	for _, c := range []struct{ udpLimit, limit, plain, other int }{{3, 0, 3, 6}, {0, 0, 6, 6}, {3, 1, 1, 1}, {3, 4, 3, 4}, {0, 4, 4, 4}} {
		n := start(t, func(o *dns.Options, _ *cache.Options) { o.UDPAnswerLimit, o.ARecordLimit = c.udpLimit, c.limit })
		n.from.Put("web", bothFamilies(6)...)
		n.from.Put("alias", instance("a", "web.service.consul", 80))
		expect := func(want int, network, name string, kind uint16, change func(*miekg.Msg)) {
			t.Helper()
			if m := n.ask(t, network, name+".service.consul", kind, change); len(m.Answer) != want || m.Truncated {
				t.Errorf("%+v: %d records (truncated: %v), want %d", c, len(m.Answer), m.Truncated, want)
			}
		}
		for _, kind := range []uint16{miekg.TypeA, miekg.TypeAAAA} {
			expect(c.plain, "udp", "web", kind, nil)
			expect(c.plain+1, "udp", "alias", kind, nil)
			expect(c.other, "udp", "web", kind, withEDNS)
			expect(c.other, "tcp", "web", kind, nil)
		}
		expect(12, "tcp", "web", miekg.TypeSRV, nil)
	}
}

func TestPlainUDPGetsAnyThreeAddresses(t *testing.T) {
	n := start(t, nil)
	n.from.Put("web", bothFamilies(5)...)
	sets := map[string]bool{}
	for range 300 {
		sets[describe(n.ask(t, "udp", "web.service.consul", miekg.TypeA, nil))] = true
	}
	if len(sets) != 10 {
		t.Errorf("got %v, want all ten sets of three out of five", sets)
	}
}

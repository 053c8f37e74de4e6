package dns_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// Whoever has node.consul as a search domain asks for a machine with each name that
// does not exist.
func TestAMistypedNameDoesNotLoadALargeRegistry(t *testing.T) {
	n := start(t, nil)
	for i := range 300 {
		n.from.Put(fmt.Sprint("s", i), instance("a", "10.0.0.1", 80))
	}
	if got := describe(n.ask(t, "udp", "host-x.node.consul", miekg.TypeA, nil)); got != "SERVFAIL" {
		t.Errorf("got %s", got)
	}
	if got := n.from.Calls("s0"); got != 0 {
		t.Errorf("the registry was asked %d times for s0", got)
	}
}

// Consul describes the machine of each instance. Containers have other addresses.
func TestAMachineHasItsOwnAddress(t *testing.T) {
	n := start(t, nil)
	document := []byte(`[{"Node": {"Node": "Host-a", "Address": "10.9.0.1"}, "Service": {"Address": "172.17.0.2"}}]`)
	in := instance("a", "172.17.0.2", 80)
	in.Raw = registry.Span{Off: 1, Len: uint32(len(document) - 2)}
	n.from.PutRecord(&registry.Record{Key: registry.Key{Name: "web"}, Instances: []registry.Instance{in}, Document: document, Wishes: registry.NoWishes})
	second := instance("c", "10.9.0.3", 80)
	second.Node = "Host-b"
	n.from.Put("db", instance("b", "10.9.0.2", 80), second)
	for name, want := range map[string]string{"host-a": "10.9.0.1", "host-b": "10.9.0.2, 10.9.0.3", "host-c": "NXDOMAIN"} {
		if got := describe(n.ask(t, "udp", name+".node.consul", miekg.TypeA, nil)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

// putElement registers a service with one instance, as Consul describes it.
func (n *node) putElement(name string, in registry.Instance, element string) {
	in.Raw = registry.Span{Off: 1, Len: uint32(len(element))}
	n.from.PutRecord(&registry.Record{Key: registry.Key{Name: name}, Instances: []registry.Instance{in}, Document: []byte("[" + element + "]"), Wishes: registry.NoWishes})
}

func TestAMachineHasConsulsRecords(t *testing.T) {
	n, long := start(t, nil), strings.Repeat("x", 300)
	n.putElement("web", instance("a", "10.9.0.1", 80), `{"Node": {"Address": "10.9.0.1", "TaggedAddresses": {"lan_ipv6": "2001:db8::9", "wan": "192.0.2.1"},
		"Meta": {"rack": "a", "rfc1035-spf": "v=spf1", "long": "`+long+`"}}, "Service": {"Address": ""}}`)
	n.putElement("box", instance("a", "172.17.0.2", 80), `{"Node": {"Address": "10.9.0.1", "TaggedAddresses": {"lan_ipv6": "2001:db8::9"},
		"Meta": {"rack": "a", "rfc1035-spf": "v=spf1", "long": "`+long+`"}}, "Service": {"Address": "172.17.0.2"}}`)
	n.putElement("db", instance("b", "web.service.consul", 80), `{"Node": {"Address": "web.service.consul"}, "Service": {}}`)
	n.putElement("self", instance("c", "self.service.consul", 80), `{"Node": {"Address": "10.9.0.3"}, "Service": {"Address": "self.service.consul"}}`)
	n.expect(t, "self.service.consul", miekg.TypeA, "10.9.0.3")
	n.expect(t, "host-a.node.consul", miekg.TypeA, "10.9.0.1")
	n.expect(t, "host-a.node.consul", miekg.TypeAAAA, "2001:db8::9")
	n.expect(t, "host-a.node.consul", miekg.TypeTXT, `"long=`+long[:250]+`" "`+long[250:]+`", "rack=a", "v=spf1"`)
	n.expect(t, "host-b.node.consul", miekg.TypeA, "10.9.0.1, web.service.consul.")
	n.expect(t, "web.service.consul", miekg.TypeAAAA, "2001:db8::9")
	n.expect(t, "box.service.consul", miekg.TypeAAAA, "NOERROR") // the machine's address is not the container's
}

func TestAMachineWithManyAddressesIsTruncated(t *testing.T) {
	n := start(t, nil)
	var list []registry.Instance
	for i := range 100 {
		list = append(list, instance(fmt.Sprint(i), fmt.Sprint("10.1.0.", i), 80))
		list[i].Node = "big"
	}
	n.from.Put("web", list...)
	if m := n.ask(t, "udp", "big.node.consul", miekg.TypeA, nil); !m.Truncated || len(m.Answer) == 0 { // this client reads no more than 512 bytes
		t.Errorf("got %v", m)
	}
}

func TestAMachineIsAsFreshAsItsService(t *testing.T) {
	t.Parallel()
	n := start(t, staleAtOnce)
	n.from.Put("web", instance("a", "10.0.0.1", 80))
	n.expect(t, "host-a.node.consul", miekg.TypeA, "10.0.0.1")
	n.from.Put("web", instance("a", "10.0.0.2", 80))
	testkit.Until(t, "the machine has moved, although nobody asks for its service", func() bool {
		dns.ExpireLists(n.server)
		return describe(n.ask(t, "udp", "host-a.node.consul", miekg.TypeA, nil)) == "10.0.0.2"
	})
	n.fail()
	dns.ExpireLists(n.server)
	if m := n.ask(t, "udp", "host-a.node.consul", miekg.TypeA, withEDNS); describe(m) != "10.0.0.2" || explains(m) != miekg.ExtendedErrorCodeStaleAnswer {
		t.Errorf("in an outage: %v", m)
	}
}

func TestAMachineShowsWhatTheFiltersKeepOfIt(t *testing.T) {
	hide := registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		if rec.Key.Name == "secret" {
			return &registry.Deny{Filter: "hide"}
		}
		return nil
	})
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Answerer.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "hide", Filter: hide}} }
	})
	n.from.Put("web", instance("a", "10.0.0.1", 80))
	n.from.Put("secret", instance("a", "10.0.0.2", 80), instance("b", "10.0.0.3", 80))
	n.putElement("db", instance("c", "172.17.0.2", 80), `{"Node": {"Address": "10.9.0.3"}, "Service": {"Address": "172.17.0.2"}}`)
	for name, want := range map[string]string{"host-a": "10.0.0.1", "host-b": "REFUSED", "host-c": "10.9.0.3"} {
		n.expect(t, name+".node.consul", miekg.TypeA, want)
	}
}

func TestAFilterThatTakesLongIsNotAskedByTheListener(t *testing.T) {
	slow := registry.FilterFunc(func(a registry.Attrs, _ *registry.Record, _ *registry.Selection) error {
		if a.(registry.NonBlockingAttrs).NonBlocking() {
			return registry.ErrFilterFailed
		}
		return nil
	})
	var nonBlocking atomic.Int32
	counted := registry.FilterFunc(func(a registry.Attrs, _ *registry.Record, _ *registry.Selection) error {
		if a.(registry.NonBlockingAttrs).NonBlocking() {
			nonBlocking.Add(1)
		}
		return nil
	})
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Answerer.Filters = func() []registry.NamedFilter {
			return []registry.NamedFilter{{Name: "counted", Filter: counted}, {Name: "slow", Filter: slow}}
		}
	})
	n.from.Put("web", instance("a", "10.0.0.1", 80))
	for range 2 {
		n.expect(t, "web.service.consul", miekg.TypeA, "10.0.0.1")
		n.expect(t, "host-a.node.consul", miekg.TypeA, "10.0.0.1")
	}
	if nonBlocking.Load() == 0 {
		t.Error("the listener does not say that it must not block")
	}
}

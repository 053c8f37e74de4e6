package dns_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/registry"
)

func fill(n *node) {
	ill := instance("c", "10.0.0.3", 80, "v1")
	ill.Health = registry.HealthCritical
	n.from.Put("web", instance("a", "10.0.0.1", 80, "v1"), instance("b", "2001:db8::1", 81, "v2"), ill)
	n.from.Put("far", instance("d", "lb.example.com", 443))
	n.from.Put("shop/cart", instance("e", "10.0.0.9", 90))
	n.from.Put("empty")
}

func TestAnswers(t *testing.T) {
	n := start(t, nil)
	fill(n)
	for _, c := range []struct {
		name string
		kind uint16
		want string
	}{
		{"web.service.consul", miekg.TypeA, "10.0.0.1"},
		{"WEB.Service.Consul", miekg.TypeAAAA, "2001:db8::1"},
		{"web.service.edgecache", miekg.TypeA, "10.0.0.1"},
		{"web.service.dc1.consul", miekg.TypeA, "10.0.0.1"},
		{"web.service.dc1.dc.consul", miekg.TypeA, "10.0.0.1"},
		{"web.service.mars.consul", miekg.TypeA, "NXDOMAIN"},
		{"v1.web.service.consul", miekg.TypeA, "10.0.0.1"},
		{"v2.web.service.consul", miekg.TypeA, "NOERROR"},
		{"web.service.consul", miekg.TypeSRV, "1 1 80 0a000001.addr.dc1.consul., 1 1 81 20010db8000000000000000000000001.addr.dc1.consul., 10.0.0.1, 2001:db8::1"},
		{"_web._tcp.service.consul", miekg.TypeSRV, "1 1 80 0a000001.addr.dc1.consul., 1 1 81 20010db8000000000000000000000001.addr.dc1.consul., 10.0.0.1, 2001:db8::1"},
		{"_web._v1.service.dc1.consul", miekg.TypeSRV, "1 1 80 0a000001.addr.dc1.consul., 10.0.0.1"},
		{"_web._tcp.consul", miekg.TypeA, "10.0.0.1"},
		{"web.service.consul", miekg.TypeANY, "10.0.0.1, 2001:db8::1"}, // as from Consul
		{"far.service.consul", miekg.TypeA, "lb.example.com."},
		{"far.service.consul", miekg.TypeSRV, "1 1 443 lb.example.com."},
		{"cart.shop.service.consul", miekg.TypeA, "NXDOMAIN"},
		{"shop.cart.service.consul", miekg.TypeA, "10.0.0.9"},
		{"empty.service.consul", miekg.TypeA, "NOERROR"},
		{"none.service.consul", miekg.TypeA, "NXDOMAIN"},
		{"0a000001.addr.consul", miekg.TypeA, "10.0.0.1"},
		{"20010db8000000000000000000000001.addr.dc1.consul", miekg.TypeAAAA, "2001:db8::1"},
		{"0a00001.addr.consul", miekg.TypeA, "NXDOMAIN"},
		{"host-a.node.consul", miekg.TypeA, "10.0.0.1"},
		{"host-x.node.consul", miekg.TypeA, "NXDOMAIN"},
		{"consul", miekg.TypeNS, "ns.consul."},
		{"ns.consul", miekg.TypeA, "127.0.0.1"},
		{"ns.consul", miekg.TypeAAAA, "NOERROR"}, // these names have others below them, or no records of this type
		{"service.consul", miekg.TypeA, "NOERROR"},
		{"dc1.consul", miekg.TypeA, "NOERROR"},
		{"service.dc1.consul", miekg.TypeA, "NOERROR"},
		{"dc1.dc.consul", miekg.TypeA, "NOERROR"},
		{"_tcp.service.consul", miekg.TypeA, "NOERROR"},
		{"_tcp.consul", miekg.TypeA, "NOERROR"},
		{"cart.service.consul", miekg.TypeA, "NOERROR"},
		{"mars.consul", miekg.TypeA, "NXDOMAIN"},
		{"best-web.query.consul", miekg.TypeA, "REFUSED"}, // a client may ask Consul next
		{"web.virtual.dc1.consul", miekg.TypeA, "REFUSED"},
		{"example.com", miekg.TypeA, "REFUSED"},
		{"consul.example.com", miekg.TypeA, "REFUSED"},
		{".", miekg.TypeNS, "REFUSED"},
	} {
		for _, network := range []string{"udp", "tcp"} {
			if got := describe(n.ask(t, network, c.name, c.kind, nil)); got != c.want {
				t.Errorf("%s %s over %s: got %s, want %s", c.name, miekg.TypeToString[c.kind], network, got, c.want)
			}
		}
	}
}

// Consul's answers have the instances that warn, and a service may have no others.
func TestInstancesThatWarn(t *testing.T) {
	for only, want := range map[bool]string{false: "1 1 81 0a000002.addr.dc1.consul., 10.0.0.2", true: "NOERROR"} {
		n := start(t, func(o *dns.Options, _ *cache.Options) { o.OnlyPassing = only })
		slow, ill := instance("b", "10.0.0.2", 81), instance("c", "10.0.0.3", 82)
		slow.Health, ill.Health = registry.HealthWarning, registry.HealthCritical
		n.from.Put("web", slow, ill)
		if got := describe(n.ask(t, "udp", "web.service.consul", miekg.TypeSRV, nil)); got != want {
			t.Errorf("only_passing %v: got %s, want %s", only, got, want)
		}
	}
}

func TestNoTTLOutlastsAValueThatExpires(t *testing.T) {
	n := start(t, nil)
	w := registry.NoWishes
	w.Expires = 1 // it is stale when it comes
	n.from.PutRecord(&registry.Record{Key: registry.Key{Name: "web"}, Instances: []registry.Instance{instance("a", "10.0.0.1", 80)}, Wishes: w})
	if m := n.ask(t, "udp", "web.service.consul", miekg.TypeA, nil); len(m.Answer) != 1 || m.Answer[0].Header().Ttl != 0 {
		t.Errorf("got %v", m)
	}
}

// NXDOMAIN makes resolvers forget the name, so it needs a registry that said no.
func TestWhatNobodyKnowsIsNoMissingName(t *testing.T) {
	n := start(t, func(_ *dns.Options, o *cache.Options) { o.TTL, o.Jitter = 1, 0 }) // stale at once
	fill(n)
	n.ask(t, "udp", "web.service.consul", miekg.TypeA, nil)
	n.from.SetError(&registry.UpstreamError{Registry: "r", Err: errors.New("refused")})
	edns := func(m *miekg.Msg) { m.SetEdns0(4096, false) }
	stale := n.ask(t, "udp", "web.service.consul", miekg.TypeA, edns)
	if got := describe(stale); got != "10.0.0.1" || stale.Answer[0].Header().Ttl != 30 || explains(stale) != miekg.ExtendedErrorCodeStaleAnswer {
		t.Errorf("a stale answer: %v", stale)
	}
	if m := n.ask(t, "udp", "host-d.node.consul", miekg.TypeA, nil); describe(m) != "SERVFAIL" { // it runs far, which the node never had
		t.Errorf("a machine that may exist: %v", m)
	}
	unknown := n.ask(t, "udp", "far.service.consul", miekg.TypeA, edns)
	if describe(unknown) != "SERVFAIL" || explains(unknown) == 0 {
		t.Errorf("what the node never had: %v", unknown)
	}
}

// Queries come from anybody. Each gets an answer that fits it, or none.
func TestOddQueries(t *testing.T) {
	n := start(t, nil)
	fill(n)
	for what, c := range map[string]struct {
		change func(*miekg.Msg)
		want   string
	}{
		"an update":        {func(m *miekg.Msg) { m.Opcode = miekg.OpcodeUpdate }, "NOTIMP"},
		"two questions":    {func(m *miekg.Msg) { m.Question = append(m.Question, m.Question[0]) }, "FORMERR"},
		"another class":    {func(m *miekg.Msg) { m.Question[0].Qclass = miekg.ClassCHAOS }, "REFUSED"},
		"EDNS of tomorrow": {func(m *miekg.Msg) { m.SetEdns0(1232, false); m.IsEdns0().SetVersion(7) }, "BADVERS"},
		"a cookie": {func(m *miekg.Msg) {
			m.SetEdns0(1232, true)
			m.IsEdns0().Option = []miekg.EDNS0{&miekg.EDNS0_COOKIE{Code: miekg.EDNS0COOKIE, Cookie: "0011223344556677"}}
		}, "10.0.0.1"},
	} {
		r := n.ask(t, "udp", "web.service.consul", miekg.TypeA, c.change)
		if got := strings.Replace(describe(r), "BADSIG", "BADVERS", 1); got != c.want {
			t.Errorf("%s: got %s, want %s", what, got, c.want)
		}
	}
}

// explains returns the code of the extended error, or 0.
func explains(m *miekg.Msg) uint16 {
	for _, o := range m.IsEdns0().Option {
		if e, ok := o.(*miekg.EDNS0_EDE); ok {
			return e.InfoCode
		}
	}
	return 0
}

func TestLongAnswersAreCutOverUDP(t *testing.T) {
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.UDPAnswerLimit = 0 })
	var list []registry.Instance
	for i := range 500 {
		list = append(list, instance(fmt.Sprint(i), fmt.Sprintf("10.1.%d.%d", i/250, i%250), 80))
	}
	n.from.Put("web", list...)
	for _, kind := range []uint16{miekg.TypeA, miekg.TypeSRV} {
		plain := n.ask(t, "udp", "web.service.consul", kind, nil) // this client reads no more than 512 bytes
		large := n.ask(t, "udp", "web.service.consul", kind, func(m *miekg.Msg) { m.SetEdns0(4096, false) })
		whole := n.ask(t, "tcp", "web.service.consul", kind, nil)
		if !plain.Truncated || !large.Truncated || whole.Truncated || len(whole.Answer) != 500 || len(plain.Answer) == 0 || len(large.Answer) <= len(plain.Answer) {
			t.Errorf("%s: %d, %d and %d records; truncated %v %v %v", miekg.TypeToString[kind], len(plain.Answer), len(large.Answer), len(whole.Answer),
				plain.Truncated, large.Truncated, whole.Truncated)
		}
	}
}

// HAProxy asks for up to 8192 bytes, and takes a reply that is cut for all servers
// that there are.
func TestClientsOnThisMachineGetLongAnswersOverUDP(t *testing.T) {
	n := start(t, nil)
	var list []registry.Instance
	for i := range 60 {
		list = append(list, instance(fmt.Sprint(i), fmt.Sprintf("10.1.0.%d", i), 80))
	}
	n.from.Put("web", list...)
	near := n.ask(t, "udp", "web.service.consul", miekg.TypeSRV, func(m *miekg.Msg) { m.SetEdns0(8192, false) })
	if near.Truncated || len(near.Answer) != 60 {
		t.Errorf("on this machine: %d records, truncated %v", len(near.Answer), near.Truncated)
	}
	var far miekg.Msg
	raw := query(t, "web.service.consul", miekg.TypeSRV)
	binary.BigEndian.PutUint16(raw[len(raw)-8:], 8192) // the class of the last record, which is that for EDNS
	reply := dns.NewWorker(n.server).AnswerTo(netip.MustParseAddr("192.0.2.1"), nil, raw)
	if err := far.Unpack(reply); err != nil || !far.Truncated || len(reply) > 1232 {
		t.Errorf("through a network: %d bytes, truncated %v, %v", len(reply), far.Truncated, err)
	}
}

func TestADenialIsRefused(t *testing.T) {
	deny := registry.FilterFunc(func(a registry.Attrs, _ *registry.Record, _ *registry.Selection) error {
		if !a.ClientIP().IsLoopback() {
			return errors.New("no client")
		}
		return &registry.Deny{Filter: "company"}
	})
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Answerer.Filters = func() []registry.NamedFilter {
			return []registry.NamedFilter{{Name: "company", Filter: deny, FailClosed: true}}
		}
	})
	fill(n)
	for _, name := range []string{"web.service.consul", "host-a.node.consul"} {
		if got := describe(n.ask(t, "udp", name, miekg.TypeA, nil)); got != "REFUSED" {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestOtherNamesAreForwarded(t *testing.T) {
	resolver := start(t, func(o *dns.Options, _ *cache.Options) { o.Domains = []string{"example.com."} })
	resolver.from.Put("www", instance("a", "192.0.2.1", 80))
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward = []string{resolver.address} })
	for _, network := range []string{"udp", "tcp"} {
		if got := describe(n.ask(t, network, "www.service.example.com", miekg.TypeA, nil)); got != "192.0.2.1" {
			t.Errorf("%s: got %s", network, got)
		}
	}
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	dead := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Forward, o.Timeout = []string{silent.LocalAddr().String()}, 50*time.Millisecond
	})
	if got := describe(dead.ask(t, "udp", "www.example.com", miekg.TypeA, nil)); got != "SERVFAIL" {
		t.Errorf("without a resolver: got %s", got)
	}
}

// What is not there is remembered for as long as the SOA record says (RFC 2308).
func TestHowLongNothingCounts(t *testing.T) {
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.TTL = 7 * time.Second })
	fill(n)
	for name, code := range map[string]int{"None.Service.Consul": miekg.RcodeNameError, "Web.Service.Consul": miekg.RcodeSuccess} {
		r := n.ask(t, "udp", name, miekg.TypeMX, nil)
		if r.Rcode != code || len(r.Ns) != 1 {
			t.Fatalf("%s: %v", name, r)
		}
		if soa, ok := r.Ns[0].(*miekg.SOA); !ok || soa.Hdr.Name != "Consul." || soa.Hdr.Ttl != 7 || soa.Minttl != 7 {
			t.Errorf("%s: %v", name, r.Ns[0])
		}
	}
}

// systemd-resolved asks with this bit, and takes a server that drops it for one
// without EDNS.
func TestTheBitForDNSSECComesBack(t *testing.T) {
	n := start(t, nil)
	fill(n)
	for _, secure := range []bool{true, false} {
		r := n.ask(t, "udp", "web.service.consul", miekg.TypeA, func(m *miekg.Msg) { m.SetEdns0(65494, secure) })
		if r.IsEdns0() == nil || r.IsEdns0().Do() != secure || describe(r) != "10.0.0.1" {
			t.Errorf("DNSSEC OK %v: %v", secure, r)
		}
	}
}

// The resolver of Go's standard library reads the whole answer.
func TestGoFindsServices(t *testing.T) {
	n := start(t, nil)
	fill(n)
	r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, n.address)
	}}
	hosts, err := r.LookupHost(t.Context(), "Web.service.consul.")
	if slices.Sort(hosts); err != nil || !slices.Equal(hosts, []string{"10.0.0.1", "2001:db8::1"}) {
		t.Errorf("%v, %v", hosts, err)
	}
	if _, list, err := r.LookupSRV(t.Context(), "web", "tcp", "service.consul."); err != nil || len(list) != 2 {
		t.Errorf("%v, %v", list, err)
	}
	if _, err := r.LookupHost(t.Context(), "none.service.consul."); err == nil || !err.(*net.DNSError).IsNotFound {
		t.Errorf("a missing service: %v", err)
	}
}

func TestMistakes(t *testing.T) {
	o := dns.Options{Listen: "7453", Domains: []string{"*.consul"}, TTL: -1, Forward: []string{"dns.example"}, Consul: []string{"127.0.0.1"}}
	err := o.Validate()
	for _, want := range []string{`listen: "7453": host:port expected`, `domains[0]: "*.consul": a domain expected`, "ttl: -1ns: 0 to 1h0m0s expected",
		`forward[0]: "dns.example": the address of a resolver expected`, `consul[0]: "127.0.0.1": the address of Consul's DNS port expected`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestEachAnswerTellsWhoReadWhat(t *testing.T) {
	read := make(chan string, 10)
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Read = func(client netip.Addr, service registry.Key) {
			read <- client.String() + " " + service.Registry + " " + service.Name
		}
	})
	fill(n)
	n.ask(t, "udp", "web.service.consul", miekg.TypeA, nil)
	n.ask(t, "udp", "none.service.consul", miekg.TypeA, nil)
	n.ask(t, "tcp", "WEB.service.consul", miekg.TypeSRV, nil)
	for range 2 {
		if got := <-read; got != "127.0.0.1 r web" {
			t.Errorf("%q was read", got)
		}
	}
	if len(read) > 0 {
		t.Errorf("%q was read too", <-read)
	}
}

func TestAnUnfilteredAnswerHasAnExtendedError(t *testing.T) {
	fails := registry.FilterFunc(func(registry.Attrs, *registry.Record, *registry.Selection) error { return errors.New("trap") })
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Answerer.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "zone", Filter: fails}} }
	})
	fill(n)
	m := n.ask(t, "udp", "web.service.consul", miekg.TypeA, func(m *miekg.Msg) { m.SetEdns0(1232, false) })
	if len(m.Answer) == 0 || len(m.IsEdns0().Option) != 1 || explains(m) != miekg.ExtendedErrorCodeOther {
		t.Errorf("got %v", m)
	}
}

func TestDomainsAndNetworksThatNoQueryHasMatchedAreNamed(t *testing.T) {
	resolver := start(t, nil)
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Domains = []string{"consul.", "Corp.", "crop."}
		o.Forward, o.ForwardFor = []string{resolver.address}, []string{"127.0.0.0/8", "192.0.2.0/24"}
	})
	n.ask(t, "udp", "web.service.corp", miekg.TypeA, nil)
	n.ask(t, "udp", "www.example.com", miekg.TypeA, nil)
	if got := n.server.Unmatched(); len(got) != 2 || got[0].Value != "crop." || got[1].Value != "192.0.2.0/24" {
		t.Errorf("got %v", got)
	}
}

package dns_test

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func instance(id, address string, port uint16, tags ...string) registry.Instance {
	return registry.Instance{ID: id, Health: registry.HealthPassing, Weight: registry.DefaultWeight, Tags: tags, Node: "Host-" + id,
		Endpoints: []registry.Endpoint{{Address: address, Port: port}}}
}

// A node is a server in front of a registry in memory.
type node struct {
	address string
	from    *registrytest.Fake
	server  *dns.Server
}

// start starts a server. change may edit its options and those of the cache, or
// be nil.
func start(t testing.TB, change func(*dns.Options, *cache.Options)) *node {
	t.Helper()
	n := &node{from: registrytest.NewFake("r")}
	o, co := dns.Defaults(), cache.Defaults()
	o.Listen, o.Datacenter, o.Answerer = "127.0.0.1:0", "dc1", &registry.Answerer{}
	co.Registries = []cache.Registry{{Name: "r", Type: "fake", Kind: registry.KindService, Source: n.from}}
	if change != nil {
		change(&o, &co)
	}
	c, err := cache.New(co)
	if err == nil {
		err = c.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	o.Answerer.Engine = c
	s, err := dns.New(o)
	if err == nil {
		err = s.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	n.address, n.server = s.Addr(), s
	return n
}

// ask sends a query and returns the answer.
func (n *node) ask(t testing.TB, network, name string, kind uint16, change func(*miekg.Msg)) *miekg.Msg {
	t.Helper()
	m := new(miekg.Msg)
	m.SetQuestion(miekg.Fqdn(name), kind)
	if change != nil {
		change(m)
	}
	c := miekg.Client{Net: network, Timeout: testkit.Patience}
	r, _, err := c.ExchangeContext(t.Context(), m, n.address)
	if err != nil {
		t.Fatalf("%s %s: %v", name, miekg.TypeToString[kind], err)
	}
	return r
}

// expect asks over UDP and TCP, and compares the description of each answer.
func (n *node) expect(t testing.TB, name string, kind uint16, want string) {
	t.Helper()
	for _, network := range []string{"udp", "tcp"} {
		if got := describe(n.ask(t, network, name, kind, nil)); got != want {
			t.Errorf("%s %s over %s: got %s, want %s", name, miekg.TypeToString[kind], network, got, want)
		}
	}
}

func withEDNS(m *miekg.Msg) { m.SetEdns0(1232, false) }

// staleAtOnce makes each lookup ask the registry, and wait for it.
func staleAtOnce(o *dns.Options, c *cache.Options) {
	c.Registries[0].Source.(*registrytest.Fake).Caps = registry.Capabilities{List: true}
	c.TTL, c.NegativeTTL, c.Jitter, c.Verify, o.Timeout = 1, 1, 0, 20*time.Second, testkit.Patience
}

// fail begins an outage of the registry.
func (n *node) fail() {
	n.from.SetError(&registry.UpstreamError{Registry: "r", Err: errors.New("refused")})
}

// serveDNS starts another server on UDP and TCP, and returns its address.
func serveDNS(t testing.TB, handler miekg.HandlerFunc) string {
	t.Helper()
	tcp := testkit.Listen(t, testkit.Address(t))
	udp, err := net.ListenPacket("udp", tcp.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*miekg.Server{{Listener: tcp}, {PacketConn: udp}} {
		started := make(chan struct{})
		s.Handler, s.NotifyStartedFunc = handler, func() { close(started) }
		go func() { _ = s.ActivateAndServe() }()
		<-started
		t.Cleanup(func() { _ = s.Shutdown() })
	}
	return tcp.Addr().String()
}

// replyTo returns a reply with records like "A 192.0.2.1".
func replyTo(q *miekg.Msg, records ...string) *miekg.Msg {
	m := new(miekg.Msg).SetReply(q)
	m.Compress = true
	for _, text := range records {
		rr, _ := miekg.NewRR(q.Question[0].Name + " " + text) // a mistake shows in the answer
		m.Answer = append(m.Answer, rr)
	}
	return m
}

func answerWith(records ...string) miekg.HandlerFunc {
	return func(w miekg.ResponseWriter, q *miekg.Msg) { _ = w.WriteMsg(replyTo(q, records...)) }
}

// describe returns the code and the records of an answer.
func describe(m *miekg.Msg) string {
	var out []string
	for _, list := range [][]miekg.RR{m.Answer, m.Extra} {
		for _, rr := range list {
			if rr.Header().Rrtype != miekg.TypeOPT {
				out = append(out, strings.ReplaceAll(strings.TrimPrefix(rr.String(), rr.Header().String()), "\t", " "))
			}
		}
	}
	slices.Sort(out)
	if code := miekg.RcodeToString[m.Rcode]; code != "NOERROR" || len(out) == 0 {
		out = append([]string{code}, out...)
	}
	return strings.Join(out, ", ")
}

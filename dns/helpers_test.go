package dns_test

import (
	"slices"
	"strings"
	"testing"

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

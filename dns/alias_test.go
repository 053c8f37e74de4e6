package dns_test

import (
	"fmt"
	"strings"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/testkit"
)

// Programs that ask this server directly do not follow aliases on their own.
func TestAliasesAreFollowed(t *testing.T) {
	resolver := start(t, func(o *dns.Options, _ *cache.Options) { o.Domains = []string{"example.com."} })
	resolver.from.Put("db", instance("a", "192.0.2.1", 80), instance("b", "2001:db8::9", 80))
	resolver.from.Put("cdn", instance("a", "db.service.example.com", 80))
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward = []string{resolver.address} })
	fill(n)
	n.from.Put("near", instance("a", "web.service.consul", 80))
	n.from.Put("db", instance("a", "db.service.example.com.", 80))
	n.from.Put("cdn", instance("a", "cdn.service.example.com", 80))
	n.from.Put("lost", instance("a", "none.service.consul", 80))
	n.from.Put("loop", instance("a", "loop.service.consul", 80))
	n.from.Put("mixed", instance("a", "db.service.example.com", 80), instance("b", "10.0.0.7", 80))
	for _, c := range []struct {
		name string
		kind uint16
		want string
	}{
		{"near", miekg.TypeA, "10.0.0.1, web.service.consul."},
		{"near", miekg.TypeAAAA, "2001:db8::1, web.service.consul."},
		{"near", miekg.TypeCNAME, "web.service.consul."},
		{"near", miekg.TypeSRV, "1 1 80 web.service.consul."},
		{"db", miekg.TypeA, "192.0.2.1, db.service.example.com."},
		{"cdn", miekg.TypeAAAA, "2001:db8::9, cdn.service.example.com., db.service.example.com."},
		{"lost", miekg.TypeA, "none.service.consul."},
		// Resolvers would take an alias for the answer to the other questions, too.
		{"mixed", miekg.TypeA, "10.0.0.7"},
		{"mixed", miekg.TypeAAAA, "NOERROR"},
		{"mixed", miekg.TypeCNAME, "NOERROR"},
	} {
		for _, network := range []string{"udp", "tcp"} {
			if got := describe(n.ask(t, network, c.name+".service.consul", c.kind, nil)); got != c.want {
				t.Errorf("%s %s over %s: got %s, want %s", c.name, miekg.TypeToString[c.kind], network, got, c.want)
			}
		}
	}
	if r := n.ask(t, "udp", "loop.service.consul", miekg.TypeA, nil); len(r.Answer) != 1 {
		t.Errorf("an alias of itself: %v", r)
	}
}

func TestAnAliasOfWhatNobodyKnowsIsAFailure(t *testing.T) {
	n := start(t, staleAtOnce)
	n.from.Put("near", instance("a", "web.service.consul", 80))
	n.from.Put("web", instance("a", "10.0.0.1", 80))
	n.expect(t, "near.service.consul", miekg.TypeCNAME, "web.service.consul.")
	n.fail()
	n.expect(t, "near.service.consul", miekg.TypeA, "SERVFAIL, web.service.consul.")
}

func TestAnAliasGetsAllAddressesOfALongAnswer(t *testing.T) {
	resolver := serveDNS(t, func(w miekg.ResponseWriter, q *miekg.Msg) {
		m := replyTo(q, manyAddresses(100)...)
		if w.LocalAddr().Network() == "udp" {
			m.Truncate(512)
		}
		_ = w.WriteMsg(m)
	})
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward, o.Timeout = []string{resolver}, testkit.Patience })
	n.from.Put("db", instance("a", "db.example.com", 80))
	if m := n.ask(t, "tcp", "db.service.consul", miekg.TypeA, nil); len(m.Answer) != 101 {
		t.Errorf("%d records, want the alias and 100 addresses", len(m.Answer))
	}
}

func manyAddresses(n int) (records []string) {
	for i := range n {
		records = append(records, fmt.Sprint("A 192.0.2.", i))
	}
	return records
}

func TestAnAliasThatDoesNotFitIsTruncated(t *testing.T) {
	n, long := start(t, nil), strings.Repeat(strings.Repeat("x", 57)+".", 4)
	n.from.Put("db", instance("a", long+"long.example.com", 80, long[:len(long)-1]))
	if m := n.ask(t, "udp", long+"db.service.consul", miekg.TypeA, nil); !m.Truncated || len(m.Answer)+len(m.Ns) > 0 {
		t.Errorf("got %v", m)
	}
}

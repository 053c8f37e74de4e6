package dns_test

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/testkit"
)

// silent returns the address of a resolver that never answers, and a channel with an
// element for each query that it got.
func silent(t *testing.T) (address string, asked <-chan struct{}) {
	t.Helper()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	queries := make(chan struct{}, 100)
	go func() {
		for buffer := make([]byte, 4096); ; {
			if _, _, err := c.ReadFrom(buffer); err != nil {
				return
			}
			queries <- struct{}{}
		}
	}()
	return c.LocalAddr().String(), queries
}

func TestADeadResolverHoldsUpOneQuery(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	dead, asked := silent(t)
	refusing := start(t, nil)
	resolver := start(t, func(o *dns.Options, _ *cache.Options) { o.Domains = []string{"example.com."} })
	resolver.from.Put("www", instance("a", "192.0.2.1", 80))
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Forward, o.Timeout = []string{dead, refusing.address, resolver.address}, 9*time.Second
	})
	for range 3 {
		if got := describe(n.ask(t, "udp", "www.service.example.com", miekg.TypeA, nil)); got != "192.0.2.1" {
			t.Errorf("got %s", got)
		}
	}
	if len(asked) != 1 {
		t.Errorf("the dead resolver was asked %d times", len(asked))
	}
	if got := describe(n.ask(t, "tcp", "www.example.org", miekg.TypeA, nil)); got != "REFUSED" { // by both that answer
		t.Errorf("what every resolver refuses: %s", got)
	}
}

func TestNonsenseOfAResolverIsNoAnswer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = c.Read(make([]byte, 4096))
			_, _ = c.Write([]byte{0, 1, 0})
			_ = c.Close()
		}
	}()
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward = []string{l.Addr().String()} })
	if got := describe(n.ask(t, "tcp", "www.example.com", miekg.TypeA, nil)); got != "SERVFAIL" {
		t.Errorf("got %s", got)
	}
}

// joinsAFlight matches the stack of a query that waits for the exchange of another.
var joinsAFlight = regexp.MustCompile(`WaitGroup\)\.Wait\(.*\n.*\n.*singleflight`)

// The other forwarder changes what dnsmasq or unbound would change. It answers the
// first query only once that has come back to the node. The test looks at all goroutines, so it runs alone.
func TestALoopOfForwardersEndsAfterOneRound(t *testing.T) {
	queries, release := make(chan *miekg.Msg, 2), make(chan struct{})
	other := serveDNS(t, func(w miekg.ResponseWriter, q *miekg.Msg) {
		queries <- q.Copy()
		select {
		case <-release:
			_ = w.WriteMsg(replyTo(q, "A 192.0.2.1"))
		case <-t.Context().Done():
		}
	})
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward, o.Timeout = []string{other}, testkit.Patience })
	server := netip.MustParseAddrPort(n.address)
	first, back := clientOf(t, server.Addr()), &miekg.Conn{Conn: dialUDP(t, n.address)}
	sendQuery(t, first, server, "www.example.com")
	again := <-queries
	again.Id, again.Question[0].Name = again.Id+1, "wWw.Example.com."
	again.IsEdns0().Option = []miekg.EDNS0{&miekg.EDNS0_COOKIE{Code: miekg.EDNS0COOKIE, Cookie: "0011223344556677"}}
	if err := back.WriteMsg(again); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "it waits for the first", func() bool {
		var stacks strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 2) // a builder takes all
		return joinsAFlight.MatchString(stacks.String())
	})
	close(release)
	if got := nextReply(t, first); got != "192.0.2.1 from 127.0.0.1" {
		t.Errorf("the first client got %s", got)
	}
	if m, err := back.ReadMsg(); err != nil || m.Id != again.Id || m.Question[0] != again.Question[0] || describe(m) != "192.0.2.1" {
		t.Errorf("the second client got %v, %v", m, err)
	}
	if len(queries) > 0 {
		t.Error("the query went round again")
	}
}

func dialUDP(t *testing.T, address string) net.Conn {
	t.Helper()
	c, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(testkit.Patience))
	return c
}

func TestAForwardedAnswerObeysTheClientsLimit(t *testing.T) {
	resolver := serveDNS(t, answerWith(manyAddresses(100)...)) // whatever the query allows
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward, o.Timeout = []string{resolver}, testkit.Patience })
	if m := n.ask(t, "udp", "www.example.com", miekg.TypeA, nil); !m.Truncated || m.Rcode != miekg.RcodeSuccess {
		t.Errorf("without EDNS: %v", m)
	}
	if m := n.ask(t, "udp", "www.example.com", miekg.TypeA, func(m *miekg.Msg) { m.SetEdns0(4096, false) }); m.Truncated || len(m.Answer) != 100 {
		t.Errorf("with room: %d records, truncated %v", len(m.Answer), m.Truncated)
	}
}

// Consul sorts the answer of a prepared query by the client's subnet.
func TestTheClientsSubnetAndSignatureAreForwarded(t *testing.T) {
	resolver := serveDNS(t, func(w miekg.ResponseWriter, q *miekg.Msg) {
		_ = w.WriteMsg(replyTo(q, fmt.Sprintf(`TXT "%v %v %d"`, q.IsEdns0().Option, q.IsEdns0().Do(), len(q.Extra))))
	})
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward, o.Timeout = []string{resolver}, testkit.Patience })
	for want, more := range map[string][]miekg.RR{
		`"[192.0.2.0/24/0] true 1"`:                  nil,
		`"[0011223344556677 192.0.2.0/24/0] true 2"`: {&miekg.SIG{RRSIG: miekg.RRSIG{Hdr: miekg.RR_Header{Name: ".", Rrtype: miekg.TypeSIG}, SignerName: "key."}}},
	} {
		m := n.ask(t, "udp", "www.example.com", miekg.TypeTXT, func(m *miekg.Msg) {
			m.SetEdns0(1232, true).IsEdns0().Option = []miekg.EDNS0{&miekg.EDNS0_COOKIE{Code: miekg.EDNS0COOKIE, Cookie: "0011223344556677"},
				&miekg.EDNS0_SUBNET{Code: miekg.EDNS0SUBNET, Family: 1, SourceNetmask: 24, Address: net.IPv4(192, 0, 2, 0)}}
			m.Extra = append(m.Extra, more...)
		})
		if got := describe(m); got != want {
			t.Errorf("the resolver saw %s, want %s", got, want)
		}
	}
}

func TestAnAnswerToAnotherQuestionIsIgnored(t *testing.T) {
	resolver := serveDNS(t, func(w miekg.ResponseWriter, q *miekg.Msg) {
		other := q.Copy()
		other.Question[0].Name = "ftp.example.com."
		_ = w.WriteMsg(replyTo(other, "A 192.0.2.66"))
		_ = w.WriteMsg(replyTo(q, "A 192.0.2.1"))
	})
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward, o.Timeout = []string{resolver}, testkit.Patience })
	if got := describe(n.ask(t, "udp", "www.example.com", miekg.TypeA, nil)); got != "192.0.2.1" {
		t.Errorf("got %s", got)
	}
}

package dns_test

import (
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/testkit"
)

func needLinux(t *testing.T) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux answers for all of 127.0.0.0/8")
	}
}

// clientOf opens a socket on the first loopback address of a family. The kernel would
// choose this address as the source of a reply, too.
func clientOf(t *testing.T, server netip.Addr) *net.UDPConn {
	t.Helper()
	local := net.IPv4(127, 0, 0, 1)
	if server.Is6() {
		local = net.IPv6loopback
	}
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: local})
	if err != nil && server.Is6() {
		t.Skip("the loopback has no IPv6: ", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(testkit.Patience))
	return c
}

func sendQuery(t *testing.T, c *net.UDPConn, to netip.AddrPort, name string) {
	t.Helper()
	if _, err := c.WriteToUDPAddrPort(query(t, name, miekg.TypeA), to); err != nil {
		t.Fatal(err)
	}
}

// nextReply returns the records of a reply, and the address that it came from.
func nextReply(t *testing.T, c *net.UDPConn) string {
	t.Helper()
	buffer := make([]byte, 4096)
	n, from, err := c.ReadFromUDPAddrPort(buffer)
	var m miekg.Msg
	if err == nil {
		err = m.Unpack(buffer[:n])
	}
	if err != nil {
		t.Fatal(err)
	}
	return describe(&m) + " from " + from.Addr().String()
}

// wildcard gives a node a socket on all addresses, which it reads after a call of serve.
func (n *node) wildcard(t *testing.T, network string) (port uint16, serve func(batches bool)) {
	t.Helper()
	c, err := net.ListenUDP(network, nil)
	if err == nil {
		serve, err = dns.AddSocket(n.server, c)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Port(), serve
}

func onBothPaths(t *testing.T, test func(t *testing.T, batches bool)) {
	needLinux(t)
	t.Run("batches", func(t *testing.T) { test(t, true) })
	t.Run("singly", func(t *testing.T) { test(t, false) })
}

// On a dual-stack socket this also shows that Linux takes what x/net writes for
// an IPv4 client: an address and a control message of IPv4.
func TestAReplyComesFromTheAddressThatWasAsked(t *testing.T) {
	resolver := start(t, func(o *dns.Options, _ *cache.Options) { o.Domains = []string{"example.com."} })
	resolver.from.Put("www", instance("a", "192.0.2.1", 80))
	onBothPaths(t, func(t *testing.T, batches bool) {
		for _, c := range []struct{ network, asked string }{
			{"udp4", "127.0.0.2"}, {"udp", "127.0.0.2"}, {"udp", "::1"}, {"udp6", "::1"},
		} {
			t.Run(c.network+" "+c.asked, func(t *testing.T) {
				asked := netip.MustParseAddr(c.asked)
				client := clientOf(t, asked)
				n := start(t, func(o *dns.Options, _ *cache.Options) {
					o.Forward, o.Timeout = []string{resolver.address}, testkit.Patience/2
				})
				n.from.Put("web", instance("a", "10.0.0.7", 80))
				port, serve := n.wildcard(t, c.network)
				serve(batches)
				for _, q := range []struct{ how, name, want string }{
					{"at once", "0a000001.addr.consul", "10.0.0.1"},
					{"after a fetch", "web.service.consul", "10.0.0.7"},
					{"forwarded", "www.service.example.com", "192.0.2.1"},
				} {
					sendQuery(t, client, netip.AddrPortFrom(asked, port), q.name)
					if got, want := nextReply(t, client), q.want+" from "+c.asked; got != want {
						t.Errorf("%s: %s, want %s", q.how, got, want)
					}
				}
			})
		}
	})
}

// The queries wait in the socket before the server reads it, so they share batches. One
// of them gets no reply, and one goes to an address that cannot be a source.
func TestEachReplyOfABatchHasItsOwnSource(t *testing.T) {
	onBothPaths(t, func(t *testing.T, batches bool) {
		n, client := start(t, nil), clientOf(t, netip.MustParseAddr("127.0.0.1"))
		port, serve := n.wildcard(t, "udp")
		missing := map[string]bool{}
		for i := range byte(40) {
			asked := netip.AddrFrom4([4]byte{127, 0, 0, 1 + i%5})
			want := fmt.Sprintf("10.0.0.%d from %s", i, asked)
			switch i {
			case 3:
				_, _ = client.WriteToUDPAddrPort([]byte("short"), netip.AddrPortFrom(asked, port))
			case 7:
				asked, want = netip.MustParseAddr("127.255.255.255"), "10.0.0.7 from 127.0.0.1"
			}
			missing[want] = true
			sendQuery(t, client, netip.AddrPortFrom(asked, port), fmt.Sprintf("0a0000%02x.addr.consul", i))
		}
		serve(batches)
		for len(missing) > 0 {
			got := nextReply(t, client)
			if !missing[got] {
				t.Fatalf("%s, want one of %v", got, missing)
			}
			delete(missing, got)
		}
	})
}

func TestAServerOnAllAddressesAnswersOnASecondOne(t *testing.T) {
	needLinux(t)
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Listen = "0.0.0.0:0" })
	n.address = fmt.Sprint("127.0.0.2:", netip.MustParseAddrPort(n.address).Port())
	if got := describe(n.ask(t, "udp", "0a000001.addr.consul", miekg.TypeA, nil)); got != "10.0.0.1" {
		t.Errorf("got %s", got)
	}
	n.expect(t, "ns.consul", miekg.TypeA, "127.0.0.1")
}

func TestASilentResolverHoldsUpOnlyItsOwnNames(t *testing.T) {
	t.Parallel()
	consul := serveDNS(t, answerWith("A 192.0.2.1"))
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Forward, o.Consul, o.Timeout = []string{consul}, []string{consul}, testkit.Patience
	})
	fill(n)
	dns.TakePlaces(n.server, false)
	server := netip.MustParseAddrPort(n.address)
	sendQuery(t, clientOf(t, server.Addr()), server, "www.example.com")
	testkit.Until(t, "the query is dropped", func() bool { return n.server.Stats().Refused == 1 })
	n.expect(t, "shop.cart.service.consul", miekg.TypeA, "10.0.0.9")
	n.expect(t, "host-a.node.consul", miekg.TypeA, "10.0.0.1")
	n.expect(t, "best.query.consul", miekg.TypeA, "192.0.2.1")
}

func TestHeldNamesAreAnsweredWhenTooManyWaitForARegistry(t *testing.T) {
	n := start(t, staleAtOnce)
	fill(n)
	n.from.Put("BILLING", instance("f", "10.0.0.8", 80))
	held := map[string]string{"web.service": "10.0.0.1", "billing.service": "10.0.0.8", "shop.cart.service": "10.0.0.9", "host-a.node": "10.0.0.1"}
	for name, want := range held {
		n.expect(t, name+".consul", miekg.TypeA, want)
	}
	n.fail()
	dns.TakePlaces(n.server, true)
	for name, want := range held {
		n.expect(t, name+".consul", miekg.TypeA, want)
	}
}

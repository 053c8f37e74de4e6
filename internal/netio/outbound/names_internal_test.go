package outbound

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
)

// connectedTo returns names with a connection to the first address of the host.
func connectedTo(t *testing.T) (*Names, *host) {
	names := new(Names)
	found, err := names.Lookup(t.Context(), nil, nameserver.Host)
	if err != nil {
		t.Fatal(err)
	}
	names.Track(nil, nameserver.Host, found[0])
	return names, names.hosts[nameserver.Host]
}

func TestTheFirstRequestAfterAQuietTimeWaitsForDNS(t *testing.T) {
	dns := nameserver.Start(t, nameserver.OldIP)
	testkit.Until(t, "the move is known at once", func() bool { // a busy machine may outlast the wait
		dns.Set(nameserver.OldIP)
		names, h := connectedTo(t)
		h.asked = h.asked.Add(-time.Minute)
		dns.Set(nameserver.NewIP)
		return names.LastMove(t.Context(), nameserver.Host) == 1
	})
}

func TestOnlyTheFirstRequestWaitsForDNSThatHangs(t *testing.T) {
	dns := nameserver.Start(t, nameserver.OldIP)
	names, h := connectedTo(t)
	h.asked = h.asked.Add(-time.Minute)
	dns.Hang()
	names.LastMove(t.Context(), nameserver.Host)
	first := runningLookup(names, h)
	for range 100 { // if each waited, the resolver would give up meanwhile
		names.Moves(t.Context())
		if found, err := names.Lookup(t.Context(), nil, nameserver.Host); err != nil || found[0].String() != nameserver.OldIP {
			t.Fatalf("got %v, %v", found, err)
		}
		if first == nil || runningLookup(names, h) != first {
			t.Fatal("the requests have waited for the end of the lookup")
		}
	}
}

func runningLookup(names *Names, h *host) *lookup {
	names.mu.Lock()
	defer names.mu.Unlock()
	return h.lookup
}

func TestAKeptConnectionCostsNoAllocationAndNoLookup(t *testing.T) {
	testkit.WithoutRace(t)
	nameserver.Start(t, nameserver.OldIP)
	names, h := connectedTo(t)
	h.pause = testkit.Patience
	if n := testing.AllocsPerRun(100, func() { names.LastMove(context.Background(), nameserver.Host) }); n != 0 || h.lookup != nil {
		t.Errorf("%v allocations, and the lookup %v", n, h.lookup)
	}
}

func TestTheOtherIPVersionIsTriedToo(t *testing.T) {
	l := testkit.Listen(t, testkit.Address(t))
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	open, closed := netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()
	for _, order := range [][]netip.Addr{{open, closed}, {closed, open}} {
		got := dialFamilies(t.Context(), new(net.Dialer), order, port)
		if got.err != nil || got.addr != open {
			t.Fatalf("%v: %+v", order, got)
		}
		got.conn.Close()
	}
}

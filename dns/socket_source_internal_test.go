package dns

import (
	"bytes"
	"net"
	"runtime"
	"testing"

	"golang.org/x/net/ipv6"
)

// received returns the control message with which a query for an address arrives. In
// IPv6 it has the same form as that of a reply.
func received(t *testing.T, asked net.IP, ifIndex int) []byte {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("x/net has no control messages for Windows")
	}
	return (&ipv6.ControlMessage{Src: asked, IfIndex: ifIndex}).Marshal()
}

// The loopback has a single address of IPv6, so no real query can show this.
func TestAnIPv6ReplyNamesAnInterfaceOnlyIfItIsLinkLocal(t *testing.T) {
	for address, ifIndex := range map[string]int{"2001:db8::53": 0, "fe80::53": 7} {
		asked := net.ParseIP(address)
		if got, want := sourceOf(received(t, asked, 7)), received(t, asked, ifIndex); !bytes.Equal(got, want) {
			t.Errorf("%s: %x, want %x", address, got, want)
		}
	}
}

func TestSourcesAreRememberedWithinABound(t *testing.T) {
	s, asked := sources{}, net.ParseIP("2001:db8::")
	for i := range 3 * mostSources {
		asked[14], asked[15] = byte(i>>8), byte(i)
		if got, want := s.of(received(t, asked, 1)), received(t, asked, 0); !bytes.Equal(got, want) || len(s) > mostSources {
			t.Fatalf("%s: %x with %d remembered, want %x with at most %d", asked, got, len(s), want, mostSources)
		}
	}
	again := received(t, asked, 1)
	if n := testing.AllocsPerRun(100, func() { s.of(again) }); n != 0 {
		t.Errorf("%v allocations for a known address, want 0", n)
	}
}

func TestASocketOnOneAddressGetsNoControlMessages(t *testing.T) {
	udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	if c, err := newSocket(udp); err != nil || c.controlSize != 0 {
		t.Errorf("room for %d bytes, %v; want none", c.controlSize, err)
	}
}

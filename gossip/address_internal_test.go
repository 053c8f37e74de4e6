package gossip

import (
	"net"
	"net/netip"
	"strings"
	"testing"
)

func TestTheAddressOfMostStreamsIsAdvertised(t *testing.T) {
	const machine = "127.0.0.1 fe80::1 2001:db8::7 172.17.0.1 10.0.0.7"
	for _, c := range []struct{ listener, present, streams, interfaces, want string }{
		{"10.1.1.1:7402", "", "10.0.0.7", machine, "10.1.1.1:7402"},
		{"127.0.0.1:7402", "", "", machine, "127.0.0.1:7402"},
		{"[::]:7402", "", "", machine, "172.17.0.1:7402"},
		{"[::]:7402", "10.0.0.7", "", machine, "10.0.0.7:7402"},
		{"[::]:7402", "10.0.0.6", "127.0.0.1", "127.0.0.1 10.0.0.7", "10.0.0.7:7402"},
		{"[::]:7402", "172.17.0.1", "127.0.0.1 127.0.0.1 10.0.0.7", machine, "10.0.0.7:7402"},
		{"[::]:7402", "172.17.0.1", "172.17.0.1 10.0.0.7 10.0.0.7", machine, "10.0.0.7:7402"},
		{"[::]:7402", "10.0.0.7", "172.17.0.1 10.0.0.7", machine, "10.0.0.7:7402"},
		{"0.0.0.0:7402", "", "", "127.0.0.1 fe80::1 2001:db8::7", "[2001:db8::7]:7402"},
		{"[::]:7402", "", "", "127.0.0.1 fe80::1", "[::1]:7402"},
		{"0.0.0.0:7402", "", "", "", "127.0.0.1:7402"},
	} {
		listener, err := net.ResolveTCPAddr("tcp", c.listener)
		if err != nil {
			t.Fatal(err)
		}
		present, _ := netip.ParseAddr(c.present)
		var streams []netip.Addr
		for host := range strings.FieldsSeq(c.streams) {
			streams = append(streams, netip.MustParseAddr(host))
		}
		host := chooseHost(present, streams, func() (list []net.Addr, _ error) {
			for host := range strings.FieldsSeq(c.interfaces) {
				list = append(list, &net.IPNet{IP: net.ParseIP(host), Mask: net.CIDRMask(128, 128)})
			}
			return list, nil
		})
		if got := withHost(listener, host); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestNeighborsAreTheMembersOfThisMachine(t *testing.T) {
	for own, others := range map[string][]string{
		"127.0.0.2:7402":   {"127.0.0.3:7402", "[::1]:7402", "10.0.0.1:7402"},
		"10.0.0.1:7402":    {"10.0.0.1:7412", "10.0.0.1:7422", "10.0.0.2:7402", ""},
		"edge-1.test:7402": {"edge-1.test:7412", "edge-1.test:7422", "edge-2.test:7402"},
		"10.0.0.9:7402":    {"10.0.0.9:7412", "10.0.0.9:7422", "10.0.0.9:7422", "10.0.0.9:7402"}, // members that have lost their disks
	} {
		if n := countNeighbors(own, others); n != 2 {
			t.Errorf("%s has %d neighbors in %v, want 2", own, n, others)
		}
	}
}

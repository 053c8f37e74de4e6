//go:build linux

package dns

import (
	"encoding/binary"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

// The loopback has no link-local address, so no real query can show this.
func TestALinkLocalClientKeepsItsInterface(t *testing.T) {
	raw := unix.RawSockaddrInet6{
		Family: unix.AF_INET6, Port: binary.NativeEndian.Uint16([]byte{1, 2}), Addr: netip.MustParseAddr("fe80::1").As16(), Scope_id: 7,
	}
	if got, want := addrPortOf(&raw).String(), "[fe80::1%7]:258"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

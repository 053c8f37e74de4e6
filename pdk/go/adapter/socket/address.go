package socket

import (
	"net"
	"net/netip"
)

// addresses returns those of a connection. The host tells neither the local address
// nor what a name was resolved to.
func addresses(network, address string) (local, remote net.Addr) {
	if network == "unix" {
		return &net.UnixAddr{Net: network}, &net.UnixAddr{Net: network, Name: address}
	}
	if literal, err := netip.ParseAddrPort(address); err == nil {
		return &net.TCPAddr{}, net.TCPAddrFromAddrPort(literal)
	}
	return &net.TCPAddr{}, named(address)
}

// A named is a host's name with a port.
type named string

func (named) Network() string  { return "tcp" }
func (n named) String() string { return string(n) }

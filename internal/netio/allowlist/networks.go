package allowlist

import (
	"net/netip"
	"slices"
)

// special has networks that a grant of a larger network does not include. They
// lead to this machine, to its own link, or to groups of machines. Some belong
// to the services with which clouds give a machine its credentials.
var special = append(metadata,
	netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128"),
	netip.MustParsePrefix("169.254.0.0/16"), netip.MustParsePrefix("fe80::/10"),
	netip.MustParsePrefix("224.0.0.0/4"), netip.MustParsePrefix("ff00::/8"),
	netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("::/128"), netip.MustParsePrefix("255.255.255.255/32"),
)

// metadata has the addresses of such services that are not link-local. Most
// clouds use 169.254.0.0/16, and OpenStack also uses fe80::a9fe:a9fe.
var metadata = []netip.Prefix{
	netip.MustParsePrefix("fd00:ec2::/32"),                                                      // AWS
	netip.MustParsePrefix("fd20:ce::254/128"),                                                   // Google Cloud
	netip.MustParsePrefix("168.63.129.16/32"),                                                   // Azure: its wire server
	netip.MustParsePrefix("100.100.100.200/32"), netip.MustParsePrefix("fd00:100::100:200/128"), // Alibaba Cloud
	netip.MustParsePrefix("192.0.0.192/32"), netip.MustParsePrefix("fd00:c1::a9fe:a9fe/128"), // Oracle Cloud
	netip.MustParsePrefix("fd00:a9fe:a9fe::1/128"), // Akamai, once Linode
	netip.MustParsePrefix("fd00:42::42/128"),       // Scaleway
}

// private has networks to which the names of public registries do not resolve
// (RFC 6890). A grant must name such a network to include it. Some of these
// IPv6 addresses contain an IPv4 address.
var private = []netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("192.0.0.0/24"), netip.MustParsePrefix("198.18.0.0/15"),
	netip.MustParsePrefix("240.0.0.0/4"), netip.MustParsePrefix("fc00::/7"), netip.MustParsePrefix("64:ff9b::/96"),
	netip.MustParsePrefix("64:ff9b:1::/48"), netip.MustParsePrefix("2002::/16"), netip.MustParsePrefix("2001::/32"),
	netip.MustParsePrefix("fec0::/10"), netip.MustParsePrefix("::/96"),
}

// translators has the IPv6 networks whose addresses end with the IPv4 address
// to which they lead.
var translators = []netip.Prefix{netip.MustParsePrefix("64:ff9b::/96"), netip.MustParsePrefix("64:ff9b:1::/48"), netip.MustParsePrefix("::/96")}

// admits reports whether the grant allows connections to an address.
func (g *Grant) admits(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	if len(g.nets) == 0 {
		return least(addr) == 0 && !slices.ContainsFunc(private, func(n netip.Prefix) bool { return n.Contains(addr) })
	}
	bits := least(addr)
	return slices.ContainsFunc(g.nets, func(n netip.Prefix) bool { return n.Contains(addr) && n.Bits() >= bits })
}

// least returns the shortest prefix that a grant's network must have to include
// an address. For an ordinary address that is 0. For a special address it is
// the prefix of its special network. If an IPv6 address leads to a special IPv4
// address, the grant must name exactly this address.
func least(addr netip.Addr) int {
	for _, n := range special {
		if n.Contains(addr) {
			return n.Bits()
		}
	}
	if inner, ok := translated(addr); ok && least(inner) > 0 {
		return addr.BitLen()
	}
	return 0
}

// translated returns the IPv4 address to which an IPv6 address leads through a
// gateway. That can be NAT64 (RFC 6052), 6to4 (RFC 3056) or an IPv4-compatible
// address.
func translated(addr netip.Addr) (inner netip.Addr, ok bool) {
	if !addr.Is6() {
		return inner, false
	}
	b := addr.As16()
	if b[0] == 0x20 && b[1] == 0x02 {
		return netip.AddrFrom4([4]byte(b[2:6])), true
	}
	within := slices.ContainsFunc(translators, func(n netip.Prefix) bool { return n.Contains(addr) })
	return netip.AddrFrom4([4]byte(b[12:])), within
}

// IsPublic reports whether an address belongs to no private or special network.
// Only such addresses may be reached without a grant.
func IsPublic(addr netip.Addr) bool { return (&Grant{}).admits(addr) }

// IsPrivate reports whether an address belongs to a private network, and is none of the special
// ones, such as the loopback or a cloud's metadata service.
func IsPrivate(addr netip.Addr) bool { return least(addr.Unmap().WithZone("")) == 0 && !IsPublic(addr) }

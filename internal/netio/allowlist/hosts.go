package allowlist

import (
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/idna"
)

// hostOf returns the host of a URL in the form that normal returns.
func hostOf(u *url.URL) string { return normal(u.Hostname()) }

// normal returns the form of a host that is used for comparisons. Names are in
// lower case and ASCII, like those that are resolved. Addresses are as Go
// prints them.
func normal(host string) string {
	if strings.ContainsFunc(host, func(r rune) bool { return r >= utf8.RuneSelf }) {
		if ascii, err := idna.Lookup.ToASCII(host); err == nil {
			host = ascii
		}
	}
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Unmap().WithZone("").String()
	}
	return host
}

// shorthand reads an IPv4 address that is not written in the usual way, but
// that some resolvers accept. It has up to four decimal, octal or hexadecimal
// numbers, and the last one fills the remaining bytes.
func shorthand(host string) (addr netip.Addr, ok bool) {
	parts := strings.Split(host, ".")
	if _, err := netip.ParseAddr(host); err == nil || len(parts) > 4 {
		return addr, false
	}
	n, last := uint64(0), len(parts)-1
	for i, part := range parts {
		base, bits := 10, 8
		if i == last {
			bits = 8 * (4 - last)
		}
		if digits, hex := strings.CutPrefix(part, "0x"); hex {
			part, base = digits, 16
		} else if len(part) > 1 && part[0] == '0' {
			base = 8
		}
		v, err := strconv.ParseUint(part, base, bits)
		if err != nil {
			return addr, false
		}
		n = n<<bits | v
	}
	return netip.AddrFrom4([4]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)}), true
}

// usual returns the host and port of a URL. It writes an IPv4 address in its
// usual form, so that the address that is checked is the one that is used.
func usual(u *url.URL) string {
	host := hostOf(u)
	addr, ok := shorthand(host)
	if !ok {
		addr, _ = netip.ParseAddr(host)
	}
	if !addr.Is4() {
		return u.Host
	}
	if u.Port() == "" {
		return addr.String()
	}
	return net.JoinHostPort(addr.String(), u.Port())
}

// Of returns the origin of a URL as an entry of allow would name it.
func Of(u *url.URL) string {
	host := hostOf(u)
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	if u.Port() != "" {
		host += ":" + u.Port()
	}
	return u.Scheme + "://" + host
}

func portOf(u *url.URL) string {
	switch {
	case u.Port() != "":
		return u.Port()
	case u.Scheme == "https":
		return "443"
	}
	return "80"
}

package server

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
)

// purgeSender returns the address from which a request has set out, or the zero value if that is in doubt.
// A proxy often has a listed address, such as the loopback, and must not lend it to its visitors. So a request
// with any sign of a proxy has a sender only if trusted proxies vouch for the whole of its way.
func (c *conn) purgeSender() netip.Addr {
	r := &c.request
	client := c.guest.ClientIP()
	if !slices.ContainsFunc(r.fields, func(f mirror.Field) bool { return f.Name == "Via" || mirror.IsForwarded(f.Name) }) {
		return client
	}
	first, _, _ := strings.Cut(r.get("X-Forwarded-For"), ",")
	if named, err := netip.ParseAddr(trim(first)); err == nil && named.Unmap() == client && c.guest.FromTrustedProxy() {
		return client
	}
	return netip.Addr{}
}

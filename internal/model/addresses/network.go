package addresses

import (
	"fmt"
	"net/netip"
)

// ParseNetwork reads a network such as 10.1.0.0/16, or a single address.
func ParseNetwork(text string) (netip.Prefix, error) {
	if n, err := netip.ParsePrefix(text); err == nil {
		return n.Masked(), nil
	}
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), nil
	}
	return netip.Prefix{}, fmt.Errorf("%q: an address or a network like 10.1.0.0/16 expected", text)
}

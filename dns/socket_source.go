package dns

import (
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// mostSources bounds what a socket remembers. A machine may answer for all
// addresses of a network, as it does for 127.0.0.0/8.
const mostSources = 1024

// sources maps the control message of a query, which names the address that was
// asked, to the control message that sends a reply from that address. Parsing
// and writing them allocates, and a machine has few addresses.
type sources map[string][]byte

// of returns the control message for a reply, or nil to let the kernel choose
// the source address. The result never changes, so a delayed reply may keep it.
func (s sources) of(received []byte) []byte {
	if len(received) == 0 {
		return nil
	}
	source, known := s[string(received)]
	if !known {
		if len(s) == mostSources {
			clear(s)
		}
		source = sourceOf(received)
		s[string(received)] = source
	}
	return source
}

// sourceOf names no interface, because the route to a client may lead through
// another one than its query came from. Only a link-local address needs one.
func sourceOf(received []byte) []byte {
	var v4 ipv4.ControlMessage
	if v4.Parse(received) == nil && v4.Dst != nil {
		return (&ipv4.ControlMessage{Src: v4.Dst}).Marshal()
	}
	var v6 ipv6.ControlMessage
	switch {
	case v6.Parse(received) != nil || v6.Dst == nil:
		return nil
	case v6.Dst.To4() != nil: // a dual-stack socket; package ipv6 would leave such a source out
		return (&ipv4.ControlMessage{Src: v6.Dst}).Marshal()
	case v6.Dst.IsLinkLocalUnicast():
		return (&ipv6.ControlMessage{Src: v6.Dst, IfIndex: v6.IfIndex}).Marshal()
	}
	return (&ipv6.ControlMessage{Src: v6.Dst}).Marshal()
}

package addresses

import (
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// Selected returns the endpoint with this name, or else the main one.
func Selected(in *registry.Instance, name string) registry.Endpoint {
	if name != "" {
		if at := in.Endpoint(name); at >= 0 {
			return in.Endpoints[at]
		}
	}
	return in.Main()
}

// IsSocket reports whether the address of an endpoint is the path of a Unix socket.
func IsSocket(e registry.Endpoint) bool {
	return e.Protocol == "unix" || strings.HasPrefix(e.Address, "/")
}

// Text returns host:port, [v6]:port or unix:/path. Without a port it returns the host alone, and
// without a host "".
func Text(e registry.Endpoint) string {
	switch e = FromURL(e); {
	case e.Address == "":
		return ""
	case IsSocket(e):
		return "unix:" + e.Address
	case e.Port == 0:
		return e.Address
	}
	return net.JoinHostPort(e.Address, strconv.Itoa(int(e.Port)))
}

// TargetKey is the key of an instance's metadata that has its target for Prometheus, if that is not
// the [Text] of its main endpoint. The URL of a probe is an example. Prometheus has the same label.
const TargetKey = "__address__"

// These are Consul's names for the two addresses of a dual-stack instance.
const (
	LANv4 = "lan_ipv4"
	LANv6 = "lan_ipv6"
)

// IsNetwork reports whether the name of an endpoint is one of those that Consul reserves for an
// instance's address in a network. Any other names a port.
func IsNetwork(name string) bool {
	switch name {
	case "lan", LANv4, LANv6, "wan", "wan_ipv4", "wan_ipv6", "virtual", "consul-virtual":
		return true
	}
	return false
}

// OtherFamily returns the second address of a dual-stack instance, which is not valid if there
// is none. It is that of an endpoint in the other family, with the main port or without one.
// Addresses in other networks do not count.
func OtherFamily(in *registry.Instance) netip.Addr {
	if len(in.Endpoints) < 2 {
		return netip.Addr{}
	}
	main := FromURL(in.Main())
	first, err := netip.ParseAddr(main.Address)
	if err != nil {
		return netip.Addr{}
	}
	for _, e := range in.Endpoints[1:] {
		if e = FromURL(e); e.Port != main.Port && e.Port != 0 || IsNetwork(e.Name) && e.Name != LANv4 && e.Name != LANv6 {
			continue
		}
		if a, err := netip.ParseAddr(e.Address); err == nil && a.Unmap().Is4() != first.Unmap().Is4() {
			return a.Unmap().WithZone("")
		}
	}
	return netip.Addr{}
}

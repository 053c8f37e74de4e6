package dns

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/weights"
	"github.com/edgecache/edgecache/registry"
)

// A layout has the instances of a record as DNS needs them. The record keeps it for
// the next query, which takes a small part of the record's own size.
type layout struct {
	hosts  []host  // without duplicates; the first is empty, and stands for none
	places []place // one for each instance, or with firsts one for each endpoint
	firsts []int32 // the place of each instance's main endpoint; nil: there are no others
}

// A host has either an address or a name.
type host struct {
	address netip.Addr
	name    string
}

// A place says where an instance is.
type place struct {
	srv
	v4, v6 int32 // the hosts for A and AAAA
	twin   int32 // the first place with the same SRV record
}

// An srv is what an SRV record says.
type srv struct {
	host                   int32
	priority, weight, port uint16
}

// hostOf returns the empty host if the text is no address and no name for DNS.
func hostOf(text string) host {
	if a, err := netip.ParseAddr(text); err == nil {
		return host{address: a.Unmap().WithZone("")}
	}
	if strings.Contains(text, "/") || !new(reply).host(text) {
		return host{}
	}
	return host{name: text}
}

// families returns the addresses for A and AAAA, which need not be valid. As in
// Consul, the tagged addresses lan_ipv4 and lan_ipv6 come before the main one.
func families(main host, tagged4, tagged6 string) (v4, v6 netip.Addr) {
	if main.address.Is4() {
		v4 = main.address
	} else {
		v6 = main.address
	}
	if a, _ := netip.ParseAddr(tagged4); a.Unmap().Is4() {
		v4 = a.Unmap()
	}
	if a, _ := netip.ParseAddr(tagged6); a.Unmap().Is6() {
		v6 = a.WithZone("")
	}
	return v4, v6
}

// mainOf returns the host and the port of an instance.
func mainOf(in *registry.Instance) (host, uint16) { return reach(in.Main()) }

// reach returns the host and the port of an endpoint.
func reach(e registry.Endpoint) (host, uint16) {
	if e = addresses.FromURL(e); e.Protocol == "unix" {
		return host{}, 0
	}
	return hostOf(e.Address), e.Port
}

// familiesOf returns the addresses of an instance for A and AAAA. Consul takes none from its other tagged
// addresses, so for its instances the node does not either.
func (s *Server) familiesOf(rec *registry.Record, in *registry.Instance, main host) (v4, v6 netip.Addr) {
	tagged4, tagged6 := taggedOf(rec, in)
	v4, v6 = families(main, tagged4, tagged6)
	part, _, merged := strings.Cut(in.ID, "/")
	if known := s.o.Datacenters(); known.IsConsul(rec.Key.Registry) || merged && known.IsConsul(part) {
		return v4, v6
	}
	other := addresses.OtherFamily(in)
	if other.Is4() {
		return cmp.Or(v4, other), v6
	}
	return v4, cmp.Or(v6, other)
}

// taggedOf returns lan_ipv4 and lan_ipv6 of an instance. One that is registered
// without an address has those of its machine.
func taggedOf(rec *registry.Record, in *registry.Instance) (v4, v6 string) {
	if at := in.Endpoint(addresses.LANv4); at >= 0 {
		v4 = in.Endpoints[at].Address
	}
	if at := in.Endpoint(addresses.LANv6); at >= 0 {
		v6 = in.Endpoints[at].Address
	}
	// Parsing is slow, and a machine with one family has nothing to add.
	if raw := rawOf(rec, in); v6 == "" && bytes.Contains(raw, []byte(`"lan_ipv6"`)) {
		if e, ok := parseElement(raw); ok && e.Service.Address == "" {
			return cmp.Or(v4, e.Node.TaggedAddresses["lan_ipv4"]), e.Node.TaggedAddresses["lan_ipv6"]
		}
	}
	return v4, v6
}

// isNameOf reports whether a name is that of the service itself.
func (s *Server) isNameOf(rec *registry.Record, name string) bool {
	rest, ok := strings.CutPrefix(canonical(name), canonical(rec.Key.Name)+".service.")
	return ok && slices.ContainsFunc(s.domains, func(d domain) bool { return d.text == rest })
}

// layoutOf returns the layout of the main endpoints or, with named, of all.
func (s *Server) layoutOf(rec *registry.Record, named bool) *layout {
	owner := &s.read
	if named {
		owner = &s.ports
	}
	if kept, ok := rec.Derived(owner).(*layout); ok {
		return kept
	}
	l := &layout{hosts: make([]host, 1, 1+len(rec.Instances)), places: make([]place, 0, len(rec.Instances))}
	hosts, twins, scale := map[host]int32{{}: 0}, map[srv]int32{}, weights.Of(rec.Instances)
	number := func(h host) int32 {
		at, known := hosts[h]
		if !known {
			at = int32(len(l.hosts))
			hosts[h], l.hosts = at, append(l.hosts, h)
		}
		return at
	}
	add := func(in *registry.Instance, e registry.Endpoint) {
		h, port := reach(e)
		if h.name != "" && s.isNameOf(rec, h.name) { // it cannot be its own alias, so Consul takes the machine
			if e, ok := parseElement(rawOf(rec, in)); ok {
				h = hostOf(e.Node.Address)
			}
		}
		var p place
		if !named {
			v4, v6 := s.familiesOf(rec, in, h)
			p.v4, p.v6 = number(host{address: v4}), number(host{address: v6})
		}
		p.srv = srv{number(h), max(in.Priority+1, in.Priority), scale.Whole(in.Weight), port} // Consul's priorities begin with 1
		if _, known := twins[p.srv]; !known {
			twins[p.srv] = int32(len(l.places))
		}
		p.twin = twins[p.srv]
		l.places = append(l.places, p)
	}
	for i := range rec.Instances {
		in := &rec.Instances[i]
		if !named {
			add(in, in.Main())
			continue
		}
		l.firsts = append(l.firsts, int32(len(l.places)))
		for _, e := range in.Endpoints {
			add(in, e)
		}
	}
	return rec.Derive(owner, l).(*layout)
}

package dns

import (
	"bytes"
	"net/netip"

	"github.com/edgecache/edgecache/internal/model/datacenter"
)

// A target is what a name stands for.
type target struct {
	what       byte     // one of the constants below
	service    []byte   // a part of the question
	tag        []byte   // only instances with this tag; empty: all
	port       []byte   // the name of the port for SRV records; empty: the main one
	datacenter string   // the one that answers; it may be a part of the question
	registries []string // to ask, in this order; "" stands for all
	address    netip.Addr
}

const (
	nothing   = iota // there is no such name
	ofConsul         // only Consul itself knows it: a prepared query, a part of the mesh, a peer
	elsewhere        // it is in a datacenter that no registry is known to cover
	apex             // the domain itself
	above            // a name that has no records, but names below it
	ofServer         // the name of this server in the records NS and SOA
	ofService
	ofNode
	ofAddress
)

// target finds out what the question asks for. domain is how many labels at the
// end belong to the domain. passesOn says that Consul's own names have answers
// here, so that the names above them exist.
func (q *question) target(domain int, datacenters *datacenter.Map, passesOn bool) target {
	end := q.labels - domain
	switch {
	case end == 0:
		return target{what: apex}
	case q.strange:
		return target{}
	}
	kind, parts, rest := q.split(end)
	if len(kind) == 0 {
		return q.withoutKind(end, datacenters, passesOn)
	}
	t := q.located(rest, end, datacenters)
	switch string(kind) {
	case "addr": // the name has the address, wherever that is
		if parts == 0 {
			return target{what: above}
		}
		if address, ok := unhex(q.label(0)); ok && parts == 1 {
			return target{what: ofAddress, address: address}
		}
		return target{}
	case "query", "connect", "virtual", "ingress":
		t.what = ofConsul
	}
	protocol := parts == 1 && string(kind) == "service" && isProtocol(q.label(0))
	switch {
	case (parts == 0 || protocol) && (t.registries != nil && t.what != ofConsul || passesOn):
		t.what = above
	case t.what != ofService:
	case string(kind) == "node":
		t.what, t.service = ofNode, q.between(0, parts)
	case parts == 2 && q.label(0)[0] == '_' && q.label(1)[0] == '_':
		return q.rfc2782(t)
	default:
		t.service, t.tag = q.label(parts-1), q.between(0, parts-1)
	}
	return t
}

// split finds the label before end that says what kind of name this is. parts is
// how many labels stand before it, and rest is the first one after it. A name like
// _web._tcp needs no such label.
func (q *question) split(end int) (kind []byte, parts, rest int) {
	for i := end - 1; i >= 0; i-- {
		switch string(q.label(i)) {
		case "service", "node", "addr", "query", "connect", "virtual", "ingress":
			return q.label(i), i, i + 1
		}
	}
	if end >= 2 && q.label(0)[0] == '_' && q.label(1)[0] == '_' {
		return serviceKind, 2, 2
	}
	return nil, 0, 0
}

var serviceKind = []byte("service")

// located reads the labels that say where to look, like dc1, dc1.dc or east.peer, and before or
// after them the name of a port, like grpc.port. The target is ofService if this node answers for that place.
func (q *question) located(from, end int, datacenters *datacenter.Map) target {
	domain := q.label(end)
	var port []byte
	switch {
	case end-from < 2:
	case string(q.label(end-1)) == "port":
		port, end = q.label(end-2), end-2
	case string(q.label(from+1)) == "port":
		port, from = q.label(from), from+2
	}
	if from < end && string(q.label(end-1)) == "dc" {
		end--
	}
	name := asString(q.between(from, end))
	if registries := datacenters.Registries(name); registries != nil {
		if registries[0] == "" {
			name = datacenters.Local()
		}
		return target{what: ofService, port: port, datacenter: name, registries: registries}
	}
	for i := from; i < end; i++ {
		switch {
		case bytes.Equal(q.label(i), domain): // a client has appended its search domain to a whole name
			return target{}
		case i > from && isScope(q.label(i)):
			return target{what: ofConsul}
		}
	}
	return target{what: elsewhere}
}

// withoutKind judges a name that is at best the end of others. Resolvers that tell
// each server as little as possible ask for such ends (RFC 9156), and look no
// further if one does not exist.
func (q *question) withoutKind(end int, datacenters *datacenter.Map, passesOn bool) target {
	from, last := 0, q.label(end-1)
	if q.label(0)[0] == '_' || string(q.label(0)) == "port" {
		from++
	}
	switch {
	case end == 1 && string(last) == "ns":
		return target{what: ofServer}
	case q.located(from, end, datacenters).what == ofService,
		end-from == 1 && !datacenters.Complete(),
		passesOn && (end-from == 1 || isScope(last) || string(last) == "dc"):
		return target{what: above}
	}
	return target{}
}

// isScope reports whether a label makes the one before it a namespace, a
// partition, a peer or a sameness group of Consul.
func isScope(label []byte) bool {
	return string(label) == "ns" || string(label) == "ap" || string(label) == "peer" || string(label) == "sg"
}

func isProtocol(label []byte) bool { return string(label) == "_tcp" || string(label) == "_udp" }

// rfc2782 reads _web._tcp and _web._tag into a target.
func (q *question) rfc2782(t target) target {
	if t.service = q.label(0)[1:]; len(t.service) == 0 {
		return target{}
	}
	if !isProtocol(q.label(1)) {
		t.tag = q.label(1)[1:]
	}
	return t
}

const hexDigits = "0123456789abcdef"

// appendHex appends the label that stands for an address.
func appendHex(dst []byte, a netip.Addr) []byte {
	if a.Is4() {
		for _, b := range a.As4() {
			dst = append(dst, hexDigits[b>>4], hexDigits[b&15])
		}
		return dst
	}
	for _, b := range a.As16() {
		dst = append(dst, hexDigits[b>>4], hexDigits[b&15])
	}
	return dst
}

func unhex(label []byte) (a netip.Addr, ok bool) {
	var raw [16]byte
	if len(label) != 8 && len(label) != 32 {
		return a, false
	}
	for i, c := range label {
		digit := bytes.IndexByte([]byte(hexDigits), c)
		if digit < 0 {
			return a, false
		}
		raw[i/2] = raw[i/2]<<4 | byte(digit)
	}
	if len(label) == 8 {
		return netip.AddrFrom4([4]byte(raw[:4])), true
	}
	return netip.AddrFrom16(raw), true
}

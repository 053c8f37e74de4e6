package dns

import (
	"cmp"
	"encoding/binary"
	"math"
	"net/netip"
	"slices"
)

// marks is a set of small numbers that is reused.
type marks []uint64

// reset empties the set, and makes room for the numbers below n.
func (m *marks) reset(n int) {
	*m = slices.Grow((*m)[:0], n/64+1)[:n/64+1]
	clear(*m)
}

// add reports whether the number is new.
func (m marks) add(i int32) bool {
	word, bit := &m[i/64], uint64(1)<<(i%64)
	isNew := *word&bit == 0
	*word |= bit
	return isNew
}

// maxAddresses returns how many addresses of a service go into a reply of at most size bytes.
// glibc sorts addresses (RFC 3484, rule 9), so only a random subset spreads its lookups. The
// reply is not marked as truncated, or the client would fetch the rest over TCP. SRV has no
// limit, because its clients choose by the priorities and weights of all records.
func (s *Server) maxAddresses(size int) int {
	most := cmp.Or(s.o.ARecordLimit, math.MaxInt)
	if size <= plainSize {
		return min(most, cmp.Or(s.o.UDPAnswerLimit, most))
	}
	return most
}

// draw takes a random instance out of w.undrawn. In a run of neighbours, a client that sorts
// would find the same ones best more often.
func (w *worker) draw() int32 {
	at, last := w.random.IntN(len(w.undrawn)), len(w.undrawn)-1
	drawn := w.undrawn[at]
	w.undrawn[at] = w.undrawn[last]
	w.undrawn = w.undrawn[:last]
	return drawn
}

// instances writes the records of the selected instances in random
// order, so that clients that take the first spread over all. No record comes
// twice (RFC 2181, section 5).
func (w *worker) instances(datacenter string, ttl uint32) {
	rec, selected := w.result.Record, &w.result.Selection
	if w.q.kind != typeSRV {
		selected.DropStandbys(rec)
	}
	l, n := w.s.layoutOf(rec, selected.Port != ""), selected.Len(rec)
	if n == 0 {
		return
	}
	w.written.reset(len(l.hosts) + len(l.places))
	if w.q.kind == typeSRV {
		w.prepareTargets(datacenter)
	}
	w.undrawn = slices.Grow(w.undrawn[:0], n)[:n]
	for i := range w.undrawn {
		w.undrawn[i] = int32(i)
	}
	name, addressed, room := "", false, w.maxAddresses
	for len(w.undrawn) > 0 && !w.r.truncated() {
		at := w.draw()
		if !selected.All {
			at = selected.Picks[at]
		}
		if selected.Port != "" {
			at = l.firsts[at] + int32(max(rec.Instances[at].Endpoint(selected.Port), 0))
		}
		p := &l.places[at]
		if w.q.kind == typeSRV {
			w.srv(l, p, ttl)
			continue
		}
		for _, h := range [...]int32{p.v4, p.v6} {
			addressed = addressed || h != 0
			if a := l.hosts[h].address; h != 0 && w.wants(a) && w.written.add(h) {
				w.addresses(ttl, a)
				if room--; room == 0 {
					return
				}
			}
		}
		if name == "" {
			name = l.hosts[p.host].name
		}
	}
	if w.q.kind == typeSRV {
		w.extra(ttl)
	} else if name != "" && !addressed {
		w.alias(name, ttl)
	}
}

// prepareTargets sets what follows the address in the target of an SRV record. The
// datacenter only informs, so it is left out if DNS cannot carry it.
func (w *worker) prepareTargets(datacenter string) {
	const longestAddress = 1 + 32
	r := reply{data: append(w.suffix[:0], "\x04addr"...)}
	if longestAddress+len(r.data)+1+len(datacenter)+len(w.domainName()) <= longestName && r.host(datacenter) {
		r.data = r.data[:len(r.data)-1] // the domain follows
	}
	w.suffix, w.extras = r.data, w.extras[:0]
}

// srv writes where an instance is. An address stands there as a name, whose
// addresses come with the answer. As in Consul, the port is 0 if there is none.
func (w *worker) srv(l *layout, p *place, ttl uint32) {
	if p.host == 0 || !w.written.add(int32(len(l.hosts))+p.twin) {
		return
	}
	r, h := &w.r, &l.hosts[p.host]
	before := r.length()
	data := r.record(headerLength, typeSRV, ttl)
	r.data = append(r.data, byte(p.priority>>8), byte(p.priority), byte(p.weight>>8), byte(p.weight), byte(p.port>>8), byte(p.port))
	if h.name != "" {
		r.host(h.name)
	} else {
		w.addressName(h.address)
		r.data = append(r.data, w.domainName()...)
	}
	r.end(data)
	if r.keep(before) && h.name == "" && len(w.extras) < mostExtra && w.written.add(p.host) {
		w.extras = append(w.extras, h.address)
	}
}

// addressName writes the name that stands for an address, up to the domain.
func (w *worker) addressName(a netip.Addr) {
	w.r.data = append(appendHex(append(w.r.data, byte(a.BitLen()/4)), a), w.suffix...)
}

// domainName returns the domain of the question, as it stands there.
func (w *worker) domainName() []byte {
	return w.r.data[w.r.begin+w.r.domain : w.r.begin+w.q.end-4]
}

// extra adds the addresses of the names in SRV records, as far as there is room.
func (w *worker) extra(ttl uint32) {
	r := &w.r
	for _, a := range w.extras {
		before := r.length()
		// The name is written out, because the one in the record may be too far
		// away for a pointer.
		w.addressName(a)
		r.data = binary.BigEndian.AppendUint16(r.data, uint16(pointer|r.domain))
		r.bare(a, ttl)
		if !r.fits(before) {
			return
		}
		r.more++
	}
}

// mostExtra bounds the records that a client may not need.
const mostExtra = 64

package dns

import (
	"encoding/binary"
	"net/netip"
)

// A reply is an answer that is being written. Offsets count from its beginning.
type reply struct {
	data     []byte // from begin on
	begin    int    // where in data the reply begins
	limit    int    // bytes
	domain   int    // the offset of the domain's name in the question
	more     uint16 // records after the answers
	explains int    // the info code of an extended error (RFC 8914); 0: none
	edns     bool
	secure   bool // the bit DNSSEC OK of the query
	alias    bool // the answer is another name
}

// The bits of the second and third word of a header.
const (
	flagReply      = 0x80
	flagAuthority  = 0x04
	flagTruncated  = 0x02
	flagRecursion  = 0x01 // the client asked for it
	flagRecursive  = 0x80 // of the third word: the server can do it
	pointer        = 0xc000
	optLength      = 11 // of the record for EDNS without options
	explainsLength = 6  // of an extended error without a text
)

// The info codes that this package uses.
const (
	explainOther        = 0x100 // code 0, since only the low byte is sent, and 0 stands for no error here
	explainStale        = 3
	explainProhibited   = 18
	explainNotSupported = 21
	explainUnreachable  = 22
	explainNetwork      = 23
)

// start begins the reply to a query at the end of data. limit is the most bytes
// that it may have.
func (r *reply) start(data, query []byte, q *question, limit int, recursive bool) {
	r.begin, r.limit, r.more, r.explains, r.edns, r.secure, r.domain, r.alias = len(data), limit, 0, 0, q.edns, q.secure, 0, false
	if q.edns {
		r.limit -= optLength + explainsLength
	}
	r.data = append(data, query[0], query[1], flagReply|flagAuthority|query[2]&(0x78|flagRecursion), 0, 0, 0, 0, 0, 0, 0, 0, 0)
	if recursive {
		r.data[r.begin+3] = flagRecursive
	}
	if q.end > 0 {
		r.data[r.begin+5] = 1
		r.data = append(r.data, query[headerLength:q.end]...)
	}
}

// finish ends the reply with a code, and returns the data.
func (r *reply) finish(code int) []byte {
	if r.edns {
		r.more++
		length := 0
		if r.explains != 0 {
			length = explainsLength
		}
		flags := byte(0)
		if r.secure {
			flags = 0x80 // systemd-resolved takes a server that drops the bit for an old one
		}
		r.data = append(r.data, 0, 0, typeOPT, mostSize>>8, mostSize&0xff, byte(code>>4), 0, flags, 0, 0, byte(length))
		if length > 0 {
			r.data = append(r.data, 0, 15, 0, 2, 0, byte(r.explains))
		}
	}
	r.data[r.begin+3] |= byte(code & 15)
	binary.BigEndian.PutUint16(r.data[r.begin+10:], r.more)
	return r.data
}

// fits reports whether the reply has not become longer than its limit. If it
// has, fits cuts it at a length.
func (r *reply) fits(length int) bool {
	if len(r.data)-r.begin <= r.limit {
		return true
	}
	r.data = r.data[:r.begin+length]
	return false
}

// keep counts the answer that begins at a length. If that does not fit, keep takes
// it back, marks the reply as truncated, and returns false.
func (r *reply) keep(length int) bool {
	if !r.fits(length) {
		r.truncate()
		return false
	}
	r.count(answers)
	return true
}

func (r *reply) length() int { return len(r.data) - r.begin }

// count adds a record to one of the counters in the header.
func (r *reply) count(at int) {
	n := binary.BigEndian.Uint16(r.data[r.begin+at:]) + 1
	binary.BigEndian.PutUint16(r.data[r.begin+at:], n)
}

const (
	answers   = 6
	authority = 8
)

func (r *reply) truncate() { r.data[r.begin+2] |= flagTruncated }

func (r *reply) truncated() bool { return r.data[r.begin+2]&flagTruncated != 0 }

// record begins a record about the name at an offset. The caller appends what it
// says, and then calls end.
func (r *reply) record(name int, kind uint16, ttl uint32) (data int) {
	r.data = binary.BigEndian.AppendUint16(r.data, uint16(pointer|name))
	return r.after(kind, ttl)
}

// after appends what follows the name of a record.
func (r *reply) after(kind uint16, ttl uint32) (data int) {
	r.data = binary.BigEndian.AppendUint16(r.data, kind)
	r.data = binary.BigEndian.AppendUint16(r.data, classINET)
	r.data = binary.BigEndian.AppendUint32(r.data, ttl)
	r.data = append(r.data, 0, 0)
	return len(r.data)
}

func (r *reply) end(data int) {
	binary.BigEndian.PutUint16(r.data[data-2:], uint16(len(r.data)-data))
}

// address appends a record with an address.
func (r *reply) address(name int, a netip.Addr, ttl uint32) {
	r.data = binary.BigEndian.AppendUint16(r.data, uint16(pointer|name))
	r.bare(a, ttl)
}

// bare appends such a record without its name.
func (r *reply) bare(a netip.Addr, ttl uint32) {
	if a.Is4() {
		data := r.after(typeA, ttl)
		raw := a.As4()
		r.data = append(r.data, raw[:]...)
		r.end(data)
		return
	}
	data := r.after(typeAAAA, ttl)
	raw := a.As16()
	r.data = append(r.data, raw[:]...)
	r.end(data)
}

// host appends a host name. It returns false, and appends nothing, if that is
// none.
func (r *reply) host(name string) bool {
	if name != "" && name[len(name)-1] == '.' {
		name = name[:len(name)-1]
	}
	if name == "" || len(name) > longestName-2 {
		return false
	}
	begin, label := len(r.data), len(r.data)
	r.data = append(r.data, 0)
	for i := 0; i <= len(name); i++ {
		if i < len(name) && name[i] != '.' {
			r.data = append(r.data, name[i])
			continue
		}
		n := len(r.data) - label - 1
		if n == 0 || n > longestLabel {
			r.data = r.data[:begin]
			return false
		}
		r.data[label] = byte(n)
		label = len(r.data)
		r.data = append(r.data, 0)
	}
	return true
}

// text appends a TXT record, whose strings have at most 255 bytes each.
func (r *reply) text(name int, text string, ttl uint32) {
	data := r.record(name, typeTXT, ttl)
	for more := true; more; more = text != "" {
		n := min(len(text), 255)
		r.data = append(append(r.data, byte(n)), text[:n]...)
		text = text[n:]
	}
	r.end(data)
}

// soa appends the record that says for how long a client may remember that
// there is nothing.
func (r *reply) soa(ttl uint32, serial uint32) {
	data := r.record(r.domain, typeSOA, ttl)
	r.data = append(r.data, "\x02ns"...)
	r.data = binary.BigEndian.AppendUint16(r.data, uint16(pointer|r.domain))
	r.data = append(r.data, "\x0ahostmaster"...)
	r.data = binary.BigEndian.AppendUint16(r.data, uint16(pointer|r.domain))
	for _, n := range [...]uint32{serial, 3600, 600, 86400, ttl} {
		r.data = binary.BigEndian.AppendUint32(r.data, n)
	}
	r.end(data)
}

package core

import (
	"bytes"
	"net/textproto"
	"slices"
	"strconv"

	"golang.org/x/net/http/httpguts"
)

// These are from RFC 7541.
const (
	staticEntries = 61
	entryOverhead = 32

	staticStatus200     = 8
	staticContentLength = 28
)

// A prefix begins a representation of HPACK, and leaves some bits of its byte to a number.
type prefix struct{ pattern, mask byte }

var (
	indexed       = prefix{0x80, 0x7f}
	literalToKeep = prefix{0x40, 0x3f}
	sizeUpdate    = prefix{0x20, 0x1f}
	literal       = prefix{0x00, 0x0f}
	plainString   = prefix{0x00, 0x7f}
)

func (p prefix) append(dst []byte, n int) []byte {
	if n < int(p.mask) {
		return append(dst, p.pattern|byte(n))
	}
	dst = append(dst, p.pattern|p.mask)
	for n -= int(p.mask); n >= 0x80; n >>= 7 {
		dst = append(dst, byte(n)|0x80)
	}
	return append(dst, byte(n))
}

func appendString(dst, text []byte) []byte {
	return append(plainString.append(dst, len(text)), text...)
}

// An encoder turns the lines of an answer's head into HPACK. Its dynamic table is keyed by whole lines, so a line
// that was sent before costs one lookup and one byte. The encoder of x/net needs two new strings and three lookups.
type encoder struct {
	serials  map[string]int // of the lines in the table
	entries  []entry        // the oldest first
	added    int            // the serial of the next
	size     int
	capacity int
	shrunk   bool // the next block must say so
}

type entry struct {
	line string
	size int
}

// limit takes the client's bound on the table.
func (e *encoder) limit(size uint32) {
	if size < uint32(e.capacity) {
		e.capacity, e.shrunk = int(size), true
		e.evict()
	}
}

func (e *encoder) evict() {
	for e.size > e.capacity {
		delete(e.serials, e.entries[0].line)
		e.size -= e.entries[0].size
		e.entries = slices.Delete(e.entries, 0, 1)
	}
}

func (e *encoder) keep(line string, size int) {
	if e.serials == nil {
		e.serials = map[string]int{}
	}
	e.serials[line], e.entries = e.added, append(e.entries, entry{line, size})
	e.added, e.size = e.added+1, e.size+size
	e.evict()
}

// appendStatus begins a block.
func (e *encoder) appendStatus(dst, status []byte) []byte {
	if e.shrunk {
		dst, e.shrunk = sizeUpdate.append(dst, e.capacity), false
	}
	if string(status) == "200" {
		return indexed.append(dst, staticStatus200)
	}
	return appendString(literal.append(dst, staticStatus200), status)
}

// appendFields appends the lines of text up to the empty one. It also returns what follows that, and Content-Length or -1.
func (e *encoder) appendFields(dst, text []byte) (block, body []byte, length int64) {
	for length = -1; ; {
		end := bytes.IndexByte(text, '\n')
		if end <= len("\r") {
			return dst, text[end+1:], length
		}
		if serial, ok := e.serials[string(text[:end])]; ok {
			dst = indexed.append(dst, staticEntries+e.added-serial)
		} else {
			dst = e.appendLiteral(dst, text[:end], &length)
		}
		text = text[end+1:]
	}
}

// appendLiteral leaves out a field for which a client would refuse the whole answer.
func (e *encoder) appendLiteral(dst, line []byte, length *int64) []byte {
	name, value, _ := bytes.Cut(line, []byte(":"))
	name, value = appendLower(make([]byte, 0, 64), name), textproto.TrimBytes(value)
	static, size := staticIfUnique(name), len(name)+len(value)+entryOverhead
	if static == staticContentLength {
		n, err := strconv.ParseUint(string(value), 10, 63)
		if err != nil {
			return dst
		}
		*length = int64(n)
	}
	switch {
	case slices.ContainsFunc(value, isControl):
		return dst
	case static != 0:
		return appendString(literal.append(dst, static), value)
	case !httpguts.ValidHeaderFieldName(string(name)), isOfConnection(string(name)):
		return dst
	case len(line)+entryOverhead > e.capacity*3/4: // it would evict most others
		dst = literal.append(dst, 0)
	default:
		e.keep(string(line), size)
		dst = literalToKeep.append(dst, 0)
	}
	return appendString(appendString(dst, name), value)
}

// staticIfUnique returns the static index of a name whose values rarely repeat, or must not be
// guessed by the size of a block. Those stay out of the table. For other names it returns 0.
func staticIfUnique(name []byte) int {
	switch string(name) {
	case "age":
		return 21
	case "content-length":
		return staticContentLength
	case "content-range":
		return 30
	case "etag":
		return 34
	case "location":
		return 46
	case "set-cookie":
		return 55
	}
	return 0
}

func appendLower(dst, name []byte) []byte {
	for _, c := range name {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}

func isControl(c byte) bool { return c < ' ' && c != '\t' || c == 0x7f }

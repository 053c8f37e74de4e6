package server

import (
	"bufio"
	"encoding/binary"
	"math/bits"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
)

// maxPlainHead bounds what readPlain copies before it knows where the head ends.
const maxPlainHead = 8 << 10

// readPlain reads the head of nearly every hit in one pass: a GET of a path in HTTP/1.1, which has arrived whole, and says
// nothing of a body. It refuses nothing. For any other head it consumes nothing and returns false, and [request.readAny] decides.
func (r *request) readPlain(in *bufio.Reader) bool {
	const method, protocol = "GET ", " HTTP/1.1"
	buffered, _ := in.Peek(min(in.Buffered(), maxPlainHead)) // they are in the buffer
	if !strings.HasPrefix(asString(buffered), method+"/") {
		return false
	}
	r.plain = append(r.plain[:0], buffered...)
	line, rest, _ := cutPlainLine(asString(r.plain)[len(method):])
	target, ok := strings.CutSuffix(line, protocol)
	if !ok || strings.IndexByte(target, ' ') >= 0 {
		return false
	}
	block, host, hosts, logins := rest, "", 0, 0
	for !strings.HasPrefix(rest, "\r\n") {
		name, spelling := canonicalizePlain(rest)
		if line, rest, ok = cutPlainLine(rest[len(name):]); !ok || name == "" {
			return false
		}
		value := trim(line[len(":"):])
		switch name {
		case "Content-Length", "Transfer-Encoding", "Trailer":
			return false
		case "Host":
			host, hosts = value, hosts+1
		case "Authorization":
			logins++
		}
		r.fields = append(r.fields, mirror.Field{Name: name, Value: value, Spelling: spelling})
	}
	if hosts != 1 || host == "" || logins > 1 {
		return false
	}
	rest = rest[len("\r\n"):]
	r.method, r.target, r.size = http.MethodGet, target, len(block)-len(rest)
	_, _ = in.Discard(len(r.plain) - len(rest)) // they are in the buffer
	return true
}

// cutPlainLine returns the text before the first control character, which must begin a CR LF.
func cutPlainLine(text string) (line, rest string, ok bool) {
	end := indexControl(asBytes(text))
	if rest, ok = strings.CutPrefix(text[end:], "\r\n"); !ok {
		return "", "", false
	}
	return text[:end], rest, true
}

// indexControl returns the index of the first control character of ASCII, or len(b). It tests eight bytes at
// once (SWAR): a byte below 0x80 gets its top bit from a subtraction only if it was less than what is subtracted.
// The borrow may also mark later bytes, but no earlier one.
func indexControl(b []byte) (at int) {
	const each, del = 0x0101010101010101, 0x7f
	for ; at+8 <= len(b); at += 8 {
		word := binary.LittleEndian.Uint64(b[at : at+8])
		belowSpace, isDel := word-' '*each, (word^del*each)-each
		if marks := (belowSpace | isDel) &^ word & (0x80 * each); marks != 0 {
			return at + bits.TrailingZeros64(marks)/8
		}
	}
	for at < len(b) && b[at] >= ' ' && b[at] != del {
		at++
	}
	return at
}

// nameBytes has the two cases of each byte of a plain name, and zeros for all others.
var nameBytes = func() (table struct{ upper, lower [256]byte }) {
	for _, c := range alphanumeric + "-" {
		table.upper[c], table.lower[c] = strings.ToUpper(string(c))[0], strings.ToLower(string(c))[0]
	}
	return table
}()

// canonicalizePlain is [canonicalize] for the name with which a text begins. It returns "" unless
// that has only letters, digits and hyphens, and a colon follows.
func canonicalizePlain(text string) (name string, spelling headers.Spelling) {
	b, wanted := asBytes(text), &nameBytes.upper
	for i, c := range b {
		canonical := wanted[c]
		if canonical == 0 {
			if c == ':' {
				return text[:i], spelling
			}
			break
		}
		if canonical != c {
			b[i], spelling = canonical, spelling.With(i, c, canonical)
		}
		if wanted = &nameBytes.lower; c == '-' {
			wanted = &nameBytes.upper
		}
	}
	return "", 0
}

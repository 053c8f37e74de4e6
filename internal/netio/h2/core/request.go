package core

import (
	"net/http"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// A Request is what a client has asked, in the words of HTTP/1.1.
type Request struct {
	Method   string
	Head     []byte   // the request line and the fields, without the empty line
	Unsized  bool     // a body of unknown length follows
	Trailers []byte   // as lines; they are set when the body has ended
	Refusal  *Refusal // nil: the port is asked
}

// A Refusal is the answer to a request that has no form in HTTP/1.1.
type Refusal struct {
	Status int
	Reason string
}

var (
	refuseSize   = &Refusal{http.StatusRequestHeaderFieldsTooLarge, "the headers are far larger than http.limits allows"}
	refuseSpaces = &Refusal{http.StatusBadRequest, "a method and a path without spaces expected"}
)

// mostScratch is how much memory of a block a connection keeps for the next.
const mostScratch = 8 << 10

// A block has the fields of a head or of trailers (RFC 9113, sections 8.2 and 8.3). It refuses
// whatever would mean something else as text of HTTP/1.1. The port judges the rest.
type block struct {
	method, scheme, authority, path pseudoField
	lines, cookies                  []byte
	length                          int64 // -1: there is no Content-Length

	hasPseudo, hasRegular      bool
	expects, announcesTrailers bool
	endsStream                 bool
	malformed, tooLarge        bool
}

type pseudoField struct {
	value string
	given bool
}

func (b *block) clear() {
	if cap(b.lines)+cap(b.cookies) > mostScratch {
		b.lines, b.cookies = nil, nil
	}
	*b = block{lines: b.lines[:0], cookies: b.cookies[:0], length: -1}
}

// add reports whether a field is well-formed.
func (b *block) add(name, value string) bool {
	switch {
	case name == "" || !httpguts.ValidHeaderFieldValue(value):
		return false
	case name[0] == ':':
		b.hasPseudo = true
		return !b.hasRegular && b.addPseudo(name, value)
	}
	b.hasRegular = true
	return b.addRegular(name, value)
}

func (b *block) addPseudo(name, value string) bool {
	var f *pseudoField
	switch name {
	case ":method":
		f = &b.method
	case ":scheme":
		f = &b.scheme
	case ":authority":
		f = &b.authority
	case ":path":
		f = &b.path
	}
	if f == nil || f.given {
		return false
	}
	*f = pseudoField{value, true}
	return true
}

func (b *block) addRegular(name, value string) bool {
	switch name {
	case "cookie": // a client may send each by itself
		b.cookies = append(append(b.cookies, "; "...), value...)
		return true
	case "host":
		if b.authority.value == "" {
			b.authority.value = value
		}
		return strings.EqualFold(value, b.authority.value) || b.addLine(name, value) // the port refuses a second one
	case "content-length":
		n, err := strconv.ParseUint(value, 10, 63)
		agrees := b.length < 0 || b.length == int64(n)
		b.length = int64(n)
		return err == nil && agrees && b.addLine(name, value)
	case "expect":
		if httpguts.HeaderValuesContainsToken([]string{value}, "100-continue") {
			b.expects = true
			return true
		}
	case "trailer":
		b.announcesTrailers = true
		return true
	case "te":
		return (value == "trailers" || value == "") && b.addLine(name, value)
	}
	return !isOfConnection(name) && b.addLine(name, value)
}

// isOfConnection reports whether HTTP/2 forbids a field (RFC 9113, section 8.2.2).
func isOfConnection(name string) bool {
	switch name {
	case "connection", "keep-alive", "proxy-connection", "te", "transfer-encoding", "upgrade":
		return true
	}
	return false
}

// addLine spells the name as clients of HTTP/1.1 do. It reports whether that was a token in lower case.
func (b *block) addLine(name, value string) bool {
	lines, initial := append(b.lines, name...), true
	spelled := lines[len(b.lines):]
	for i, c := range spelled {
		switch lower := 'a' <= c && c <= 'z'; {
		case lower && initial:
			spelled[i] -= 'a' - 'A'
		case lower:
		case 'A' <= c && c <= 'Z', !httpguts.IsTokenRune(rune(c)):
			return false
		}
		initial = c == '-'
	}
	b.lines = append(append(append(lines, ": "...), value...), "\r\n"...)
	return true
}

func (b *block) isTrailers() bool { return b.endsStream && !b.hasPseudo && !b.malformed && !b.tooLarge }

func (b *block) isRequest() bool {
	method, scheme, path := b.method.value, b.scheme.value, b.path.value
	switch {
	case method == "", strings.Contains(b.authority.value, "@"), !fitsLength(b.length, 0, b.endsStream):
		return false
	case method == http.MethodConnect:
		return scheme == "" && path == "" && b.authority.value != ""
	}
	return (scheme == "https" || scheme == "http") && (path == "*" || strings.HasPrefix(path, "/"))
}

func (b *block) request() Request {
	method, target, host := b.method.value, b.path.value, b.authority.value
	if method == http.MethodConnect {
		target = host
	}
	switch {
	case b.tooLarge:
		return Request{Method: method, Refusal: refuseSize}
	case hasSpace(method) || hasSpace(target): // the request line would have other parts
		return Request{Method: method, Refusal: refuseSpaces}
	}
	const fixed = len("  HTTP/1.1\r\nHost: \r\nCookie: \r\n\r\n")
	head := make([]byte, 0, fixed+len(method)+len(target)+len(host)+len(b.lines)+len(b.cookies))
	head = append(append(append(append(head, method...), ' '), target...), " HTTP/1.1\r\n"...)
	if host != "" {
		head = append(append(append(head, "Host: "...), host...), "\r\n"...)
	}
	if head = append(head, b.lines...); len(b.cookies) > 0 {
		head = append(append(append(head, "Cookie: "...), b.cookies[len("; "):]...), "\r\n"...)
	}
	return Request{Method: method, Head: head, Unsized: b.length < 0 && !b.endsStream}
}

func hasSpace(s string) bool {
	return strings.IndexByte(s, ' ') >= 0 || strings.IndexByte(s, '\t') >= 0
}

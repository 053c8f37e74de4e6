package server

import (
	"bufio"
	"bytes"
	"net/http"
	"net/url"
	"strings"
	"unsafe"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/mirror"
)

// headerMethod shows the method to filters. What a client sends under this name does not count.
const headerMethod = "Edgecache-Method"

// A request is the head of a connection's present request. Its strings alias buffers that
// the next request overwrites. It implements access.Head.
type request struct {
	parsed fasthttp.RequestHeader
	plain  []byte // see [request.readPlain]

	method, target string
	fields         mirror.Fields // fasthttp's own list rewrites cookies, and drops repeated headers
	length         int64         // of the body; -1: it comes in chunks
	size           int           // of the headers
	old            bool          // HTTP/1.0
	lines          [][]byte

	withheldCookies []string // the lines that [request.drop] has taken out of fields
}

// read reads a head. It calls wait once if it has to wait for the rest. Whatever two
// servers could read differently is a [*refusal], after which the connection must be closed.
// If in is too small for the head, the error is [bufio.ErrBufferFull], and nothing is consumed.
func (r *request) read(in *bufio.Reader, wait func()) error {
	if r.reset(); in.Buffered() == 0 { // as for each stream of HTTP/2
		wait()
		if _, err := in.Peek(1); err != nil {
			return err
		}
		wait = func() {}
	}
	if r.readPlain(in) {
		return nil
	}
	return r.readAny(in, wait)
}

func (r *request) readAny(in *bufio.Reader, wait func()) error {
	r.reset()
	if err := awaitHead(in, wait); err != nil {
		return err
	}
	if r.parsed.Read(in) != nil {
		return malformed("the request line or a header is not HTTP/1.1; it needs one Host, and at most one Content-Length or Transfer-Encoding")
	}
	r.method, r.target, r.old = asString(r.parsed.Method()), asString(r.parsed.RequestURI()), !r.parsed.IsHTTP11()
	if r.old && string(r.parsed.Protocol()) != "HTTP/1.0" {
		return malformed("HTTP/1.1 or HTTP/1.0 expected")
	}
	for line := range strings.Lines(asString(r.parsed.RawHeaders())) {
		name, value, ok := strings.Cut(line[:len(line)-len("\r\n")], ":")
		if strings.IndexByte(name, ' ') >= 0 {
			return malformed("the name of a header has a space")
		}
		if ok {
			r.fields = append(r.fields, canonicalize(name, trim(value)))
		}
	}
	r.size = len(r.parsed.RawHeaders())
	return r.checkFraming()
}

func (r *request) reset() {
	r.method, r.target, r.fields, r.length, r.size, r.old = "", "", r.fields[:0], 0, 0, false
	clear(r.withheldCookies)
	r.withheldCookies = r.withheldCookies[:0]
}

// canonicalize is [headers.NewField], but rewrites the name in its buffer.
func canonicalize(name, value string) mirror.Field {
	f, b, upper := mirror.Field{Name: name, Value: value}, asBytes(name), true
	for i, c := range b {
		if upper && 'a' <= c && c <= 'z' {
			b[i] -= 'a' - 'A'
		} else if !upper && 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
		f.Spelling, upper = f.Spelling.With(i, c, b[i]), c == '-'
	}
	return f
}

// tlsHandshake is the first byte from a client that tries TLS, as container clients do before plain HTTP.
const tlsHandshake = 0x16

var errTLS = malformed("this port has no TLS; http:// expected, or give the mirror listen_tls")

// awaitHead returns when in has a whole head. fasthttp would accept lines that end without
// CR, and folded ones.
func awaitHead(in *bufio.Reader, wait func()) error {
	for start, waited := 0, false; ; waited = true {
		b, _ := in.Peek(in.Buffered())
		if len(b) > 0 && b[0] == tlsHandshake {
			return errTLS
		}
		for end := bytes.IndexByte(b[start:], '\n'); end >= 0; end = bytes.IndexByte(b[start:], '\n') {
			line := b[start : start+end]
			switch {
			case len(line) == 0 || bytes.IndexByte(line, '\r') != len(line)-1:
				return malformed("each line must end with CR LF")
			case line[0] == ' ' || line[0] == '\t':
				return malformed("a line begins with a space; write each header on one line")
			case len(line) == 1 && start == len("\r\n"): // some clients send one empty line first
				return malformed("a request line expected")
			case len(line) == 1 && start > 0:
				return nil
			}
			start += end + 1
		}
		if !waited {
			wait()
		}
		if _, err := in.Peek(len(b) + 1); err != nil {
			return err
		}
	}
}

func (r *request) checkFraming() error {
	r.length = int64(max(r.parsed.ContentLength(), 0))
	if coding, ok := r.first("Transfer-Encoding"); ok {
		switch {
		case r.has("Content-Length"):
			return malformed("Content-Length together with Transfer-Encoding")
		case r.old:
			return malformed("HTTP/1.0 has no Transfer-Encoding")
		case !strings.EqualFold(coding, "chunked"):
			return malformed("Transfer-Encoding: chunked is the only one that is read")
		}
		r.length = -1
	}
	if r.length != 0 && r.reads() {
		return malformed("GET and HEAD have no body")
	}
	if len(r.PeekAll("Authorization")) > 1 {
		return malformed("more than one Authorization")
	}
	return nil
}

// reads reports whether a stored response may answer the request.
func (r *request) reads() bool { return r.method == http.MethodGet || r.method == http.MethodHead }

func (r *request) opensWebSocket() bool {
	return r.method == http.MethodGet && !r.old && r.lists("Upgrade", "websocket") && r.lists("Connection", "upgrade")
}

// last reports whether the client sends no further request.
func (r *request) last() bool {
	return r.lists("Connection", "close") || r.old && !r.lists("Connection", "keep-alive")
}

// Header returns all lines of a header as one value. It allocates only if there are several.
func (r *request) Header(name string) (string, bool) {
	if sameName(name, headerMethod) {
		return r.method, true
	}
	switch at := indexField(r.fields, name); {
	case at < 0:
		return "", false
	case indexField(r.fields[at+1:], name) < 0:
		return r.fields[at].Value, true
	}
	return r.fields.Joined(func(f mirror.Field) bool { return sameName(f.Name, name) })
}

// first returns the first line of a header.
func (r *request) first(name string) (string, bool) {
	if at := indexField(r.fields, name); at >= 0 {
		return r.fields[at].Value, true
	}
	return "", false
}

// indexField returns the index of a header's first line, or -1.
func indexField(fields mirror.Fields, name string) int {
	for i := range fields {
		if sent := fields[i].Name; len(sent) == len(name) && (sent == name || strings.EqualFold(sent, name)) {
			return i
		}
	}
	return -1
}

// HeaderNames implements [registry.ListedAttrs].
func (r *request) HeaderNames() []string {
	names := []string{strings.ToLower(headerMethod)}
	for i := range r.fields {
		names = append(names, strings.Clone(strings.ToLower(r.fields[i].Name)))
	}
	return names
}

// PeekAll returns all values of a header, or nil. They are valid until the next call.
func (r *request) PeekAll(name string) [][]byte {
	r.lines = r.lines[:0]
	for i := range r.fields {
		if sameName(r.fields[i].Name, name) {
			r.lines = append(r.lines, asBytes(r.fields[i].Value))
		}
	}
	if len(r.lines) == 0 {
		return nil
	}
	return r.lines
}

// Query returns the first parameter with this name.
func (r *request) Query(name string) (string, bool) {
	_, search, _ := strings.Cut(r.target, "?")
	values, _ := url.ParseQuery(search) // it returns those that it can read
	return values.Get(name), values.Has(name)
}

func (r *request) has(name string) bool {
	_, ok := r.first(name)
	return ok
}

func (r *request) get(name string) string {
	value, _ := r.first(name)
	return value
}

// lists reports whether a header's list has a word.
func (r *request) lists(name, word string) bool {
	for _, line := range r.PeekAll(name) {
		for member := range strings.SplitSeq(asString(line), ",") {
			if sameName(trim(member), word) {
				return true
			}
		}
	}
	return false
}

// drop removes a header. It remembers cookies, because the origin may take a visitor without them for a new one, and set them anew.
func (r *request) drop(name string) {
	if !r.has(name) {
		return
	}
	kept := r.fields[:0]
	for _, f := range r.fields {
		if !sameName(f.Name, name) {
			kept = append(kept, f)
		} else if f.Name == "Cookie" {
			r.withheldCookies = append(r.withheldCookies, f.Value)
		}
	}
	r.fields = kept
}

// wouldLoseCookie reports whether a line of Set-Cookie replaces a cookie that the origin has not seen.
func (r *request) wouldLoseCookie(setCookie string) bool {
	return mirror.ReplacesCookie(setCookie, r.withheldCookies)
}

// replace gives a header one line, which comes last.
func (r *request) replace(name, value string) {
	r.drop(name)
	r.fields = append(r.fields, mirror.Field{Name: name, Value: value})
}

// dropHopByHop removes the headers that Connection names.
func (r *request) dropHopByHop() {
	for _, line := range r.PeekAll("Connection") {
		for name := range strings.SplitSeq(asString(line), ",") {
			r.drop(trim(name))
		}
	}
}

func sameName(a, b string) bool { return len(a) == len(b) && strings.EqualFold(a, b) }

func trim(s string) string { return strings.Trim(s, " \t") }

// asString returns b as a string without a copy. The string changes if b does.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// asBytes returns s as bytes without a copy. They must not be changed.
func asBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

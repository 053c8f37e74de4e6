package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
)

// A refusal is an answer of the mirror itself. Its text may be shown to any client.
type refusal struct {
	status  int
	text    string
	outcome traffic.Outcome
}

func (r *refusal) Error() string { return r.text }

func refuse(status int, format string, args ...any) *refusal {
	r := &refusal{status, fmt.Sprintf(format, args...), traffic.Refused}
	if status >= http.StatusInternalServerError {
		r.outcome = traffic.Error
	}
	return r
}

func malformed(why string) *refusal { return refuse(http.StatusBadRequest, "%s", why) }

// explain returns the refusal for an error of this package or of the access control.
func (s *Server) explain(err error) *refusal {
	if why, ok := errors.AsType[*refusal](err); ok {
		return why
	}
	status, detail := s.control.Explain(err)
	return refuse(status, "%s", detail)
}

func (c *conn) fail(why *refusal) {
	if why != errTLS { // that is no request
		c.count(why.outcome)
	}
	site := c.setup
	if c.inner != nil { // the handler may pass the answer on to its visitor, whichever mirror it has asked
		site = c.inner.asker.setup
	}
	if !why.showsErrorPage(site, c.request.method) {
		c.say(why.status, why.text)
		return
	}
	page := site.ErrorHTML
	if page == nil {
		page = mirror.PlainErrorPage(why.status)
	}
	c.beginSaying(why.status, "text/html; charset=utf-8", c.request.target)
	c.line("Proxy-Status", mirror.ProxyStatus(why.text))
	c.finish(page)
}

// showsErrorPage reports whether a refusal goes to a visitor who can only wait. 429 is such a one, because
// requests pile up before a silent origin. The text of a filter's denial is the site's own, and only programs purge.
func (r *refusal) showsErrorPage(site *setup, method string) bool {
	hasVisitors := site != nil && (site.Website || site.ErrorHTML != nil)
	isTemporary := r.status >= http.StatusInternalServerError || r.status == http.StatusTooManyRequests
	needsText := r.outcome == traffic.Denied || mirror.IsPurge(method)
	return hasVisitors && isTemporary && !needsText
}

// say answers with a text of the mirror itself.
func (c *conn) say(status int, text string) {
	c.beginSaying(status, "text/plain; charset=utf-8", c.request.target)
	c.finish([]byte("edgecache: " + text + "\n"))
}

// beginSaying begins the head of an answer of the mirror itself.
func (h *responseHead) beginSaying(status int, contentType, target string) {
	h.begin(status)
	h.line("Date", time.Now().UTC().Format(http.TimeFormat))
	h.line("Content-Type", contentType)
	h.line("X-Content-Type-Options", "nosniff")
	h.line("Cache-Control", "no-store")
	switch status {
	case http.StatusUnauthorized: // some clients send a password only when they are asked for one
		h.line("WWW-Authenticate", mirror.BasicChallenge)
		if !strings.HasPrefix(target, "/v2/") { // container clients prefer this scheme, and take its realm for a URL
			h.line("WWW-Authenticate", `Bearer realm="edgecache"`)
		}
	case http.StatusMethodNotAllowed:
		h.line("Allow", "GET, HEAD, OPTIONS, QUERY, POST, PUT, PATCH, DELETE, PURGE")
	case http.StatusTooManyRequests:
		h.line("Retry-After", "1")
	}
}

// A responseHead is the head of an answer while it is written.
type responseHead struct {
	status int
	out    []byte
}

// begin begins the head of an answer.
func (h *responseHead) begin(status int) {
	if h.status = status; status == http.StatusOK {
		h.out = append(h.out[:0], "HTTP/1.1 200 OK\r\n"...)
		return
	}
	h.out = strconv.AppendInt(append(h.out[:0], "HTTP/1.1 "...), int64(status), 10)
	h.out = append(append(append(h.out, ' '), http.StatusText(status)...), "\r\n"...)
}

func (h *responseHead) line(name, value string) { h.out = appendLine(h.out, name, value) }

func appendLine(dst []byte, name, value string) []byte {
	return append(append(append(append(dst, name...), ": "...), value...), "\r\n"...)
}

func (h *responseHead) number(name string, n int64) {
	h.out = append(strconv.AppendInt(append(append(h.out, name...), ": "...), n, 10), "\r\n"...)
}

// Write adds to the head.
func (h *responseHead) Write(b []byte) (int, error) {
	h.out = append(h.out, b...)
	return len(b), nil
}

// WriteString adds to the head.
func (h *responseHead) WriteString(s string) (int, error) { return h.Write(asBytes(s)) }

// endHead ends the head for a body of this length, which is -1 if it is not known. It
// reports whether that body has to be sent.
func (c *conn) endHead(length int64) (withBody bool) {
	c.relinking.relinkHead(c)
	lowerMetadata(c.out)
	if c.route.host == access.HostShared || c.route.secondHost { // such a page must not pass for one of the origin that Host names
		c.line("Content-Security-Policy", "sandbox")
	}
	switch withBody = c.hasBody(); {
	case c.isFramed() && length >= 0:
		c.number("Content-Length", length)
	case withBody && c.request.old:
		c.closing = true
	case withBody:
		c.line("Transfer-Encoding", "chunked")
	}
	if c.guarded || len(c.chain.admissions) > 0 {
		c.chain.describeAdmissions(&c.responseHead)
		c.forbidSharing()
	}
	if c.closing = c.closing || c.unread() || c.server.draining.Load(); c.closing {
		c.line("Connection", "close")
	} else if c.request.old {
		c.line("Connection", "keep-alive")
	}
	c.out = append(c.out, "\r\n"...)
	return withBody
}

func (h *responseHead) isFramed() bool {
	return h.status != http.StatusNoContent && h.status != http.StatusNotModified
}

// saysGzip reports whether the body of the answer that has begun is all of a packed one.
func (h *responseHead) saysGzip() bool {
	return h.status != http.StatusPartialContent && mirror.IsGzip(headerOf(asString(h.out)))
}

func (c *conn) hasBody() bool { return c.isFramed() && c.request.method != http.MethodHead }

// finish ends the head, and sends it with a body.
func (c *conn) finish(body []byte) {
	switch length := int64(len(body)); {
	case c.relinking.relinks(), c.inner != nil && !c.hasBody():
		c.stream(bytes.NewReader(body), length)
	case c.inner != nil:
		c.handOver(web.BodyOf(body, c.saysGzip()))
	case c.endHead(length):
		c.send(body)
	default:
		c.send(nil)
	}
}

const pieceSize = 32 << 10

var pieces = sync.Pool{New: func() any { return new([pieceSize]byte) }}

// stream ends the head, and sends a body as it comes. If the body breaks off, the client
// sees an error: bytes or the last chunk are missing, or the connection is reset.
func (c *conn) stream(body io.Reader, length int64) {
	if c.relinking.relinks() {
		index, size, done, whole := c.relinking.relinked(c.server, body, length)
		defer done()
		body, length, c.broken = index, size, c.broken || !whole
	}
	if c.inner != nil {
		c.handOverStream(body, length)
		return
	}
	if !c.endHead(length) {
		c.send(nil)
		return
	}
	chunked, unframed := length < 0 && !c.request.old && !c.isStream, length < 0 && c.request.old
	if unframed {
		c.resetAtClose(true)
	}
	if length < 0 {
		c.send(nil) // the first piece may be an event that is long in coming
	}
	piece := pieces.Get().(*[pieceSize]byte)
	defer pieces.Put(piece)
	var err error
	for err == nil && !c.broken {
		var n int
		n, err = body.Read(piece[:pieceSize-len("\r\n0\r\n\r\n")])
		b := piece[:n]
		if chunked && n > 0 {
			c.out, b = append(strconv.AppendInt(c.out, int64(n), 16), "\r\n"...), append(b, "\r\n"...)
		}
		if chunked && err == io.EOF {
			b = append(b, "0\r\n\r\n"...)
		}
		length -= int64(n)
		c.send(b)
	}
	if c.broken = c.broken || err != io.EOF || length > 0; unframed && !c.broken {
		c.resetAtClose(false)
	}
}

// forbidSharing keeps a shared cache in front of this port from answering past a token or a guard, of which the origin cannot know.
func (h *responseHead) forbidSharing() {
	for _, name := range ofSharedCaches {
		for from, to := lastLine(h.out, name); from > 0; from, to = lastLine(h.out, name) {
			h.out = slices.Delete(h.out, from, to+len("\r\n"))
		}
	}
	h.line("Cache-Control", "private")
}

// lastLine returns where the last line of a header lies in a head, without its CR LF, or zeros.
func lastLine(head []byte, name string) (from, to int) {
	for at := 0; ; {
		length := bytes.IndexByte(head[at:], '\n') + 1
		if length == 0 {
			return from, to
		}
		if length > len(name) && head[at+len(name)] == ':' && sameName(asString(head[at:at+len(name)]), name) {
			from, to = at, at+length-len("\r\n")
		}
		at += length
	}
}

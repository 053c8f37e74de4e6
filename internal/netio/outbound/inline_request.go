package outbound

import (
	"bytes"
	"cmp"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// A Read is a GET or a HEAD without a body.
type Read struct {
	Method, Target, Host string
	Fields               []headers.Field // the caller leaves out Host, and all that fail [IsEndToEnd]
}

// isUsual reports whether net/http would neither correct nor refuse any part.
func (r *Read) isUsual() bool {
	plainHost := httpguts.ValidHostHeader(r.Host) && !strings.Contains(r.Host, "%") // that would begin the zone of an IPv6 address
	plainTarget := !strings.ContainsFunc(r.Target, func(c rune) bool { return c < ' ' || c == '\x7f' })
	return plainHost && plainTarget && !slices.ContainsFunc(r.Fields, func(f headers.Field) bool {
		return !httpguts.ValidHeaderFieldName(f.Name) || !httpguts.ValidHeaderFieldValue(f.Value)
	})
}

// appendTo appends the head of a usual read, without the empty line that ends it.
func (r *Read) appendTo(dst []byte) []byte {
	dst = append(append(dst, r.Method...), ' ')
	dst = append(append(dst, r.Target...), " HTTP/1.1\r\n"...)
	return appendFields(appendFields(dst, headers.Field{Name: "Host", Value: r.Host}), r.Fields...)
}

func (r *Read) write(to *bytes.Buffer) error {
	_, err := to.Write(append(r.appendTo(to.AvailableBuffer()), crlf...))
	return err
}

// writeRequest writes the same bytes as [http.Request.Write] for a request that [Inline.isOrdinary] has accepted.
// It leaves to net/http each request that net/http would correct, complete, refuse or trace.
func writeRequest(to *bytes.Buffer, req *http.Request) error {
	r, agent := Read{Method: req.Method, Target: req.URL.RequestURI(), Host: cmp.Or(req.Host, req.URL.Host)}, req.Header["User-Agent"]
	complete := len(agent) > 0 && req.ContentLength == 0
	if !complete || !r.isUsual() || httptrace.ContextClientTrace(req.Context()) != nil {
		return req.Write(to)
	}
	head := r.appendTo(to.AvailableBuffer())
	if agent[0] != "" {
		head = appendFields(head, headers.Field{Name: "User-Agent", Value: oneLine(agent[0])})
	}
	head = appendHeader(head, req.Header, nil, "Host", "User-Agent", "Content-Length", "Transfer-Encoding", "Trailer")
	_, err := to.Write(append(head, crlf...))
	return err
}

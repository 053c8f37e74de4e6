package h2

import (
	"bytes"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
)

// appendRequestHead appends the head of a request as HTTP/1.1. net/http has refused line ends in all
// of its parts, and has joined its cookies.
func appendRequestHead(dst []byte, r *http.Request, chunked bool) []byte {
	dst = append(append(append(append(dst, r.Method...), ' '), r.RequestURI...), " HTTP/1.1\r\n"...)
	if r.Host != "" {
		dst = appendField(dst, "Host", r.Host)
	}
	for name, values := range r.Header {
		for _, value := range values {
			if name != "Host" || !strings.EqualFold(value, r.Host) { // the port refuses a second one
				dst = appendField(dst, name, value)
			}
		}
	}
	if chunked {
		dst = appendField(dst, "Transfer-Encoding", "chunked")
	}
	return append(dst, "\r\n"...)
}

func appendField(dst []byte, name, value string) []byte {
	return append(append(append(append(dst, name...), ": "...), value...), "\r\n"...)
}

const lastChunk = "0\r\n"

func appendChunk(dst, data []byte) []byte {
	if len(data) == 0 {
		return dst
	}
	dst = strconv.AppendInt(slices.Grow(dst, len(data)+16), int64(len(data)), 16)
	return append(append(append(dst, "\r\n"...), data...), "\r\n"...)
}

func appendLastChunk(dst []byte, trailer http.Header) []byte {
	dst = append(dst, lastChunk...)
	for name, values := range trailer {
		for _, value := range values {
			dst = appendField(dst, name, value)
		}
	}
	return append(dst, "\r\n"...)
}

// writeHead gives w the head of HTTP/1.1 with which an answer begins. It returns what follows that,
// and the length of the whole body, which is -1 if it is not known.
func writeHead(w http.ResponseWriter, answer []byte, method string) (rest []byte, length int64) {
	head, rest, _ := bytes.Cut(answer, []byte("\r\n\r\n"))
	first, lines, _ := strings.Cut(string(head), "\r\n")
	h := w.Header()
	h["Content-Type"] = nil                                   // or net/http would guess one
	values := make([]string, 0, strings.Count(lines, "\n")+1) // one allocation for all names that come once
	for line := range strings.Lines(lines) {
		name, value, _ := strings.Cut(line, ":")
		name, value = http.CanonicalHeaderKey(name), textproto.TrimString(value)
		switch earlier := h[name]; {
		case isOfConnection(name):
		case earlier != nil:
			h[name] = append(earlier, value)
		default:
			values = append(values, value)
			h[name] = slices.Clip(values[len(values)-1:])
		}
	}
	code, _, _ := strings.Cut(strings.TrimPrefix(first, "HTTP/1.1 "), " ")
	status, _ := strconv.Atoi(code) // the port has written it
	w.WriteHeader(status)
	if method == http.MethodHead || status == http.StatusNoContent || status == http.StatusNotModified {
		return rest, 0
	}
	if length, err := strconv.ParseInt(h.Get("Content-Length"), 10, 64); err == nil {
		return rest, length
	}
	return rest, -1
}

// isOfConnection reports whether HTTP/2 forbids a field (RFC 9113, section 8.2.2).
func isOfConnection(name string) bool {
	switch name {
	case "Connection", "Keep-Alive", "Proxy-Connection", "Te", "Transfer-Encoding", "Upgrade":
		return true
	}
	return false
}

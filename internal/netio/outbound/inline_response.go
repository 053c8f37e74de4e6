package outbound

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"net/http/httputil"
	"net/textproto"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// Nearly all responses have a usual head: it has come whole, is strict HTTP/1.1 with a final status, and says
// in one way where the body ends. This file reads those, and refuses nothing. It leaves every other head unread
// for net/http, which alone decides what is tolerated. A fuzz test holds the two to the same results.

const crlf = "\r\n"

// A responseParser reads the responses of one connection. Most lines are those of the response before,
// so it remembers them by position, and neither checks nor copies them again.
type responseParser struct {
	statusLine string
	lines      []parsedLine
	sized      sizedBody // that of the last response
}

// A parsedLine is valid. Each is an allocation of its own, so that a stored value does not keep the rest of its head in memory.
type parsedLine struct {
	text string
	headers.Field
}

// maxUsualFields bounds what a connection remembers.
const maxUsualFields = 64

// read is [http.ReadResponse] with less work. It may drop trailers that the head has not announced.
func (p *responseParser) read(in *bufio.Reader, method string) (*Reply, error) {
	buffered, _ := in.Peek(in.Buffered())
	head, _, whole := bytes.Cut(buffered, []byte(crlf+crlf))
	first, lines, _ := bytes.Cut(head, []byte(crlf))
	if r := new(Reply); whole && p.parseStatus(r, first) && p.parseLines(lines) && p.frame(r, method) {
		_, _ = in.Discard(len(head) + len(crlf+crlf)) // these bytes are buffered
		r.body = p.bodyOf(r, method, in)
		return r, nil
	}
	p.lines = nil
	resp, err := http.ReadResponse(in, &http.Request{Method: strings.Clone(method)})
	if err != nil {
		return nil, err
	}
	return ReplyOf(resp), nil
}

func (p *responseParser) parseStatus(r *Reply, line []byte) (usual bool) {
	if p.statusLine != string(line) {
		p.statusLine = string(line)
	}
	if r.status, usual = strings.CutPrefix(p.statusLine, "HTTP/1.1 "); !usual || strings.Contains(r.status, "\n") {
		return false
	}
	code, _, _ := strings.Cut(r.status, " ")
	r.StatusCode, _ = strconv.Atoi(code) // 0 if it is no number
	return len(code) == 3 && r.StatusCode >= http.StatusOK
}

// parseLines replaces the lines of the last response.
func (p *responseParser) parseLines(rest []byte) (usual bool) {
	last := p.lines
	for p.lines = last[:0]; len(rest) > 0; {
		var text []byte
		text, rest, _ = bytes.Cut(rest, []byte(crlf))
		if at := len(p.lines); at < len(last) && last[at].text == string(text) {
			p.lines = last[:at+1]
		} else if line, valid := parseLine(string(text)); valid && at < maxUsualFields {
			p.lines = append(p.lines, line)
		} else {
			return false
		}
	}
	clear(last[min(len(p.lines), len(last)):])
	return true
}

func parseLine(text string) (_ parsedLine, valid bool) {
	name, value, found := strings.Cut(text, ":")
	valid = found && httpguts.ValidHeaderFieldName(name) && httpguts.ValidHeaderFieldValue(value)
	return parsedLine{text, headers.NewField(name, textproto.TrimString(value))}, valid
}

// frame gives a reply its fields, and sets how its body and its connection end.
func (p *responseParser) frame(r *Reply, method string) (usual bool) {
	r.ContentLength, r.fields = -1, make([]headers.Field, 0, len(p.lines))
	framings, usual := 0, true
	for _, line := range p.lines {
		switch line.Name {
		case "Content-Length":
			length, err := strconv.ParseUint(line.Value, 10, 63)
			r.ContentLength, framings, usual = int64(length), framings+1, usual && err == nil
		case "Transfer-Encoding":
			r.chunked, framings, usual = true, framings+1, usual && line.Value == "chunked"
			continue
		case "Connection":
			r.closes, usual = r.closes || line.Value == "close", usual && namesNoHeader(line.Value)
		case "Pragma": // net/http makes a missing Cache-Control from it
			usual = usual && slices.ContainsFunc(p.lines, func(l parsedLine) bool { return l.Name == "Cache-Control" })
		case "Trailer":
			usual = false
		}
		r.fields = append(r.fields, line.Field)
	}
	if r.closes {
		r.fields = slices.DeleteFunc(r.fields, func(f headers.Field) bool { return f.Name == "Connection" })
	}
	if mayHaveBody(r, method) {
		return usual && framings == 1
	}
	if method != http.MethodHead {
		r.ContentLength = 0
	}
	return usual && framings <= 1
}

func mayHaveBody(r *Reply, method string) bool {
	return method != http.MethodHead && r.StatusCode != http.StatusNoContent && r.StatusCode != http.StatusNotModified
}

// bodyOf returns the body that follows a usual head. It must not be read again after an error or its end.
func (p *responseParser) bodyOf(r *Reply, method string, in *bufio.Reader) io.ReadCloser {
	switch {
	case !mayHaveBody(r, method), r.ContentLength == 0:
		return http.NoBody
	case r.ContentLength > 0:
		p.sized.rest = io.LimitedReader{R: in, N: r.ContentLength}
		return &p.sized
	}
	return &chunkedBody{chunks: httputil.NewChunkedReader(in), in: in}
}

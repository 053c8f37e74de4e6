package server

import (
	"crypto/rand"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// maxSpans bounds the ranges of one answer, since each costs a head and a read. Updaters that fetch
// the changed blocks of a file ask for up to a thousand.
const maxSpans = 1024

// A span is one range of a body. It is empty if the body has no such bytes.
type span struct{ from, to int64 }

// A part is what a request wants of a body.
type part struct {
	span          // to is -1 for a body of unknown length
	size    int64 // of the whole body; -1: unknown
	ranged  bool
	several []span // in place of span, if the answer has more than one range
}

func allOf(size int64) part { return part{span: span{to: size}, size: size} }

// partOf returns the part of a body that a request gets.
func partOf(r *request, h *head, size int64) part {
	if size <= 0 || !asksForPart(r, h) || isPackedForTransfer(r, h) {
		return allOf(size)
	}
	text := r.get("Range")
	if from, to, single := parseRange(text, size); single {
		return part{span: span{from, to}, size: size, ranged: true}
	}
	switch spans, ok := parseRanges(text, size); {
	case !ok, len(spans) > 1 && h.Gzip: // clients would try to unpack the boundaries too
		return allOf(size)
	case len(spans) == 0:
		return part{span: span{size, size}, size: size, ranged: true}
	case len(spans) == 1:
		return part{span: spans[0], size: size, ranged: true}
	default:
		return part{size: size, ranged: true, several: spans}
	}
}

// asksForPart reports whether a request has a range that applies to a response.
func asksForPart(r *request, h *head) bool {
	if len(r.PeekAll("Range")) != 1 || r.method != http.MethodGet || h.Status != http.StatusOK || h.whole {
		return false
	}
	// A part of other bytes than those that the client has would corrupt its file.
	same, said := r.first("If-Range")
	isStrong := same != "" && same == opaque(same)
	return !said || isStrong && (same == h.ETag || same == h.lastModified)
}

// isPackedForTransfer reports whether only the origin can cut a range. Where gzip belongs to the transfer, some origins count
// the packed bytes, some the plain ones, and nginx sends the whole body. Bytes that a client without gzip has got packed are
// the resource itself.
func isPackedForTransfer(r *request, h *head) bool {
	return h.Packed || h.unstored && h.Gzip && r.fields.AcceptsGzip()
}

// lastStart returns how many bytes of the body precede the range that lies farthest into it.
func (p part) lastStart() (start int64) {
	if p.from < p.to {
		start = p.from
	}
	for _, s := range p.several {
		start = max(start, s.from)
	}
	return start
}

// isInOrder reports whether the part can be cut from a body that is read only once.
func (p part) isInOrder() bool {
	for i := 1; i < len(p.several); i++ {
		if p.several[i].from < p.several[i-1].to {
			return false
		}
	}
	return true
}

// parseRange reads a single range of bytes (RFC 9110, section 14.1.2).
func parseRange(text string, size int64) (from, to int64, ok bool) {
	_, member, _ := strings.Cut(text, "=")
	s, ok := parseSpan(member, size)
	return s.from, s.to, ok && isOfBytes(text)
}

// parseRanges reads a list of ranges, and leaves out those beyond the body. A list that asks for more bytes than
// the body has is invalid, so that no client can multiply a body by overlapping ranges (RFC 9110, section 17.15).
func parseRanges(text string, size int64) (spans []span, ok bool) {
	_, list, _ := strings.Cut(text, "=")
	left, members := size, 0
	for member := range headers.Members(list) {
		s, valid := parseSpan(member, size)
		members++
		left -= s.to - s.from
		if !valid || members > maxSpans || left < 0 {
			return nil, false
		}
		if s.from < s.to {
			spans = append(spans, s)
		}
	}
	return spans, members > 0 && isOfBytes(text)
}

func parseSpan(text string, size int64) (_ span, ok bool) {
	before, after, dashed := strings.Cut(trim(text), "-")
	first, hasFirst := position(before)
	last, hasLast := position(after)
	switch {
	case !dashed:
	case before == "" && hasLast:
		return span{size - min(last, size), size}, true
	case hasFirst && after == "":
		return span{min(first, size), size}, true
	case hasFirst && hasLast && first <= last:
		return span{min(first, size), min(last, size-1) + 1}, true
	}
	return span{}, false
}

func position(digits string) (int64, bool) {
	if digits == "" || strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	n, _ := strconv.ParseUint(digits, 10, 64) // the greatest value if it is too large
	return int64(min(n, math.MaxInt64)), true
}

// A seeker moves to a span of a body, and returns a reader that begins there.
type seeker func(span) (io.Reader, error)

// forwardIn returns a seeker for a body that can be read only once. It needs a part that [part.isInOrder].
func forwardIn(body io.Reader) seeker {
	var at int64
	return func(s span) (io.Reader, error) {
		_, err := io.CopyN(io.Discard, body, s.from-at)
		at = s.to
		return body, err
	}
}

// multipart returns the body of an answer with several ranges (RFC 9110, section 14.6), its type and its length.
// The first boundary follows an empty line, without which zsync fails.
func (p part) multipart(typeOfBody string, seek seeker) (body io.Reader, contentType string, length int64) {
	boundary, typeLine := rand.Text(), ""
	if typeOfBody != "" {
		typeLine = "Content-Type: " + typeOfBody + "\r\n"
	}
	var pieces []io.Reader
	for _, s := range p.several {
		head := fmt.Sprintf("\r\n--%s\r\n%sContent-Range: bytes %d-%d/%d\r\n\r\n", boundary, typeLine, s.from, s.to-1, p.size)
		pieces = append(pieces, strings.NewReader(head), &section{span: s, seek: seek})
		length += int64(len(head)) + s.to - s.from
	}
	end := "\r\n--" + boundary + "--\r\n"
	pieces = append(pieces, strings.NewReader(end))
	return io.MultiReader(pieces...), "multipart/byteranges; boundary=" + boundary, length + int64(len(end))
}

// A section reads a span. It seeks only when its turn has come, because all sections share one body.
type section struct {
	span // what is left
	seek seeker
	body io.Reader // nil before the first Read
}

func (s *section) Read(p []byte) (n int, err error) {
	if s.body == nil {
		s.body, err = s.seek(s.span)
	}
	if err == nil {
		n, err = s.body.Read(p[:min(int64(len(p)), s.to-s.from)])
	}
	s.from += int64(n)
	if s.from == s.to {
		return n, io.EOF
	}
	return n, unexpected(err)
}

// sendSeveral ends an answer that [conn.beginPart] has begun for several ranges.
func (c *conn) sendSeveral(p part, seek seeker) {
	typeOfBody := ""
	if from, to := lastLine(c.out, "Content-Type"); from > 0 {
		_, value, _ := strings.Cut(string(c.out[from:to]), ":")
		typeOfBody = trim(value)
		c.out = append(c.out[:from], c.out[to+len("\r\n"):]...)
	}
	body, contentType, length := p.multipart(typeOfBody, seek)
	c.line("Content-Type", contentType)
	c.stream(body, length)
}

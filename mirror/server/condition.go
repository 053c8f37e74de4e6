package server

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
)

// unchanged reports whether the client has the response already (RFC 9111, section 4.3.2).
func unchanged(r *request, h *mirror.Head) bool {
	lines := r.PeekAll("If-None-Match")
	for _, line := range lines {
		for rest := asString(line); rest != ""; {
			var tag string
			if tag, rest = headers.CutMember(rest); tag == "*" || tag != "" && opaque(tag) == opaque(h.ETag) {
				return true
			}
		}
	}
	text, ok := r.first("If-Modified-Since")
	if !ok || len(lines) > 0 || h.Modified.IsZero() {
		return false
	}
	since, ok := mirror.ParseDate(text)
	return ok && !h.Modified.After(since)
}

// holds reports whether If-Match or If-Unmodified-Since are true of a response, if the request has
// one (RFC 9110, section 13.2.2).
func holds(r *request, h *head) bool {
	if h.Status/100 != 2 {
		return true
	}
	lines := r.PeekAll("If-Match")
	for _, line := range lines {
		for rest := asString(line); rest != ""; {
			var tag string
			if tag, rest = headers.CutMember(rest); tag == "*" || tag != "" && tag == h.ETag && tag == opaque(tag) {
				return true
			}
		}
	}
	text, said := r.first("If-Unmodified-Since")
	if len(lines) > 0 || !said {
		return len(lines) == 0
	}
	since, valid := mirror.ParseDate(text)
	return !valid || h.lastModified != "" && !h.Modified.After(since)
}

// asksForItems reports whether a request has a range of something else than bytes, with which some APIs page.
func asksForItems(r *request) bool {
	text, ranged := r.first("Range")
	return ranged && !isOfBytes(text)
}

func isOfBytes(ranges string) bool {
	unit, _, _ := strings.Cut(ranges, "=")
	return sameName(unit, "bytes")
}

func opaque(tag string) string { return strings.TrimPrefix(tag, "W/") }

// headOfOwn returns what conditions need of a response that is not stored.
func headOfOwn(resp *http.Response) *head {
	header := resp.Header
	h := &head{Head: mirror.Head{Status: resp.StatusCode, ETag: header.Get("Etag")}, lastModified: header.Get("Last-Modified"), whole: header["Content-Range"] != nil}
	h.Modified, _ = mirror.ParseDate(h.lastModified)
	h.Gzip, h.unstored = mirror.IsGzip(header), true
	return h
}

// narrowed returns what a request's conditions and range leave of a response that is not stored.
// The caller closes the body of the whole response.
func narrowed(r *request, whole *http.Response) *http.Response {
	resp, header := *whole, whole.Header
	h := headOfOwn(whole)
	switch p := partOf(r, h, resp.ContentLength); {
	case h.Status == http.StatusOK && unchanged(r, &h.Head):
		resp.StatusCode = http.StatusNotModified
	case !p.ranged, !p.isInOrder():
	case p.several != nil:
		body, contentType, length := p.multipart(header.Get("Content-Type"), forwardIn(whole.Body))
		makePartial(&resp, body, length)
		header.Set("Content-Type", contentType)
	case p.from == p.to:
		resp.StatusCode, resp.ContentLength, resp.Body = http.StatusRequestedRangeNotSatisfiable, 0, http.NoBody
		resp.Header = http.Header{"Cache-Control": {"no-store"}, "Content-Range": {fmt.Sprintf("bytes */%d", p.size)}, "Date": header["Date"], "Set-Cookie": header["Set-Cookie"]}
	default:
		_, _ = io.CopyN(io.Discard, whole.Body, p.from) // a body repeats its error
		makePartial(&resp, io.LimitReader(whole.Body, p.to-p.from), p.to-p.from)
		header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", p.from, p.to-1, p.size))
	}
	return &resp
}

// makePartial gives a whole response the status 206 and another body.
func makePartial(resp *http.Response, body io.Reader, length int64) {
	resp.StatusCode, resp.ContentLength, resp.Body = http.StatusPartialContent, length, io.NopCloser(body)
	maps.DeleteFunc(resp.Header, func(name string, _ []string) bool { return isChecksum(name) })
}

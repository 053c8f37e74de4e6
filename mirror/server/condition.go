package server

import (
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"strconv"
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

// rangeOf returns the part of a body that a request asks for, which is empty if the body
// has no such part. ok is false if the client gets the whole response instead.
func rangeOf(r *request, h *head, size int64) (from, to int64, ok bool) {
	lines := r.PeekAll("Range")
	if len(lines) != 1 || r.method != http.MethodGet || h.Status != http.StatusOK || h.whole || size <= 0 {
		return 0, 0, false
	}
	// Where gzip belongs to the transfer, some origins count the packed bytes, some the plain ones, and nginx sends the whole
	// body. Only that is right for every client. Bytes that a client without gzip has got packed are the resource itself.
	if h.Packed || h.unstored && h.Gzip && r.fields.AcceptsGzip() {
		return 0, 0, false
	}
	// A part of other bytes than those that the client has would corrupt its file.
	if same, said := r.first("If-Range"); said && (same == "" || same != opaque(same) || same != h.ETag && same != h.lastModified) {
		return 0, 0, false
	}
	return parseRange(asString(lines[0]), size)
}

// asksFar reports whether a request has a range that need not begin within the first bytes of a body.
func asksFar(r *request, first int64) bool {
	text, ranged := r.first("Range")
	if !ranged || r.method != http.MethodGet {
		return false
	}
	from, _, single := parseRange(text, math.MaxInt64)
	return !single || from > first
}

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
	size := resp.ContentLength
	switch from, to, ranged := rangeOf(r, h, size); {
	case h.Status == http.StatusOK && unchanged(r, &h.Head):
		resp.StatusCode = http.StatusNotModified
	case !ranged:
	case from == to:
		resp.StatusCode, resp.ContentLength, resp.Body = http.StatusRequestedRangeNotSatisfiable, 0, http.NoBody
		resp.Header = http.Header{"Cache-Control": {"no-store"}, "Content-Range": {fmt.Sprintf("bytes */%d", size)}, "Date": header["Date"], "Set-Cookie": header["Set-Cookie"]}
	default:
		_, _ = io.CopyN(io.Discard, whole.Body, from) // a body repeats its error
		resp.StatusCode, resp.ContentLength = http.StatusPartialContent, to-from
		resp.Body = io.NopCloser(io.LimitReader(whole.Body, resp.ContentLength))
		maps.DeleteFunc(header, func(name string, _ []string) bool { return isChecksum(name) })
		header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, to-1, size))
	}
	return &resp
}

// parseRange reads a single range of bytes (RFC 9110, section 14.1.2).
func parseRange(text string, size int64) (from, to int64, ok bool) {
	unit, span, _ := strings.Cut(text, "=")
	before, after, dashed := strings.Cut(trim(span), "-")
	first, hasFirst := position(before)
	last, hasLast := position(after)
	switch {
	case !sameName(unit, "bytes") || !dashed:
	case before == "" && hasLast:
		return size - min(last, size), size, true
	case hasFirst && after == "":
		return min(first, size), size, true
	case hasFirst && hasLast && first <= last:
		return min(first, size), min(last, size-1) + 1, true
	}
	return 0, 0, false
}

func position(digits string) (int64, bool) {
	if digits == "" || strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	n, _ := strconv.ParseUint(digits, 10, 64) // the greatest value if it is too large
	return int64(min(n, math.MaxInt64)), true
}

package server

import (
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/headers"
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
	text, ok := r.Header("If-Modified-Since")
	if !ok || len(lines) > 0 || h.Modified.IsZero() {
		return false
	}
	since, ok := mirror.ParseDate(text)
	return ok && !h.Modified.After(since)
}

func opaque(tag string) string { return strings.TrimPrefix(tag, "W/") }

// rangeOf returns the part of a body that a request asks for, which is empty if the body
// has no such part. ok is false if the client gets the whole response instead.
func rangeOf(r *request, h *head, size int) (from, to int, ok bool) {
	lines := r.PeekAll("Range")
	if len(lines) != 1 || r.method != http.MethodGet || h.Status != http.StatusOK || h.whole || size == 0 {
		return 0, 0, false
	}
	// A part of other bytes than those that the client has would corrupt its file.
	if same, said := r.Header("If-Range"); said && (same == "" || same != opaque(same) || same != h.ETag && same != h.lastModified) {
		return 0, 0, false
	}
	return parseRange(asString(lines[0]), size)
}

// parseRange reads a single range of bytes (RFC 9110, section 14.1.2).
func parseRange(text string, size int) (from, to int, ok bool) {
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

func position(digits string) (int, bool) {
	if digits == "" || strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	n, _ := strconv.ParseUint(digits, 10, 64) // the greatest value if it is too large
	return int(min(n, math.MaxInt)), true
}

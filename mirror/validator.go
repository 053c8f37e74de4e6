package mirror

import (
	"bytes"
	"cmp"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// SettledDate returns the Last-Modified of a record if that shows each later change, or "". A date
// has whole seconds, and cannot tell two changes within one of them apart.
func SettledDate(rec *registry.Record) string {
	text, _ := rec.Metadata.Get("Last-Modified")
	date, _ := rec.Metadata.Get("Date")
	modified, dated := ParseDate(text)
	if sent, _ := ParseDate(date); !dated || !sent.After(modified) {
		return ""
	}
	return text
}

// StrongValidator returns a value that changes with each byte of a record's body (RFC 9110, section
// 8.8.1), or "", and its header. A packed body has none, because many origins pack on the fly, and keep their ETag.
func StrongValidator(rec *registry.Record) (value, header string) {
	_, packed := rec.Metadata.Get("Content-Encoding")
	switch tag, tagged := rec.Metadata.Get("Etag"); {
	case packed || strings.HasPrefix(tag, "W/"):
		return "", ""
	case tagged:
		return tag, "Etag"
	}
	return SettledDate(rec), "Last-Modified"
}

// SameBytes reports whether two records of one name refer to bodies with the same bytes. other may be nil.
func SameBytes(rec, other *registry.Record) bool {
	a, b := BodyOf(rec), BodyOf(other)
	if a == b || b.ID == "" {
		return a == b
	}
	ours, _ := StrongValidator(rec)
	theirs, _ := StrongValidator(other)
	return ours != "" && ours == theirs && a.Length == b.Length && Status(rec) == Status(other)
}

// SameVersion reports whether the validators or the bodies of two responses to one URL say that it has not changed between them.
func SameVersion(a, b *registry.Record) bool {
	version := func(rec *registry.Record) string {
		tag, _ := rec.Metadata.Get("Etag")
		return cmp.Or(strings.TrimPrefix(tag, "W/"), SettledDate(rec))
	}
	sameValidator := version(a) != "" && version(a) == version(b)
	sameBody := Status(a) == http.StatusOK && len(a.Document) > 0 && bytes.Equal(a.Document, b.Document) // the body of a redirect says nothing
	return Status(a) == Status(b) && (sameValidator || sameBody)
}

package mirror

import (
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A Body refers to a body that is not in its record, because it is large or still arriving.
// Package bodies has it.
type Body struct {
	ID     string // "": the record has its body
	Length int64  // as the origin has announced it; -1: it has not
}

// WithBody returns a copy of a record that refers to its body. The copy is not sealed.
//
// It has the status only beside the reference, and a reason, because disks and nodes
// of 0.9 have such records in that form.
func WithBody(rec *registry.Record, b Body) *registry.Record {
	meta := append(make(registry.Metadata, 0, len(rec.Metadata)+1), rec.Metadata...) // with room for the reason
	reference := statusText(Status(rec)) + " " + b.ID + " " + strconv.FormatInt(b.Length, 10)
	return withMetadata(rec, withContent(meta, bodyKey, reference), nil)
}

// WithDocument is the reverse of [WithBody].
func WithDocument(rec *registry.Record, document []byte) *registry.Record {
	return withMetadata(rec, withContent(slices.Clone(rec.Metadata), statusKey, statusText(Status(rec))), document)
}

func rewritten(rec *registry.Record, meta map[string]string, document []byte) *registry.Record {
	return withMetadata(rec, registry.MetadataOf(meta), document)
}

// withMetadata shares nothing that sealing changes.
func withMetadata(rec *registry.Record, meta registry.Metadata, document []byte) *registry.Record {
	return &registry.Record{Key: rec.Key, Kind: rec.Kind, Metadata: meta, Document: document,
		MediaType: rec.MediaType, Tags: slices.Clone(rec.Tags), Wishes: rec.Wishes}
}

// BodyOf returns the body to which a record refers. rec may be nil.
func BodyOf(rec *registry.Record) Body {
	if rec == nil {
		return Body{}
	}
	_, b := bodyOf(rec)
	return b
}

// bodyOf returns nothing for a reference that is invalid, which leaves a marker.
func bodyOf(rec *registry.Record) (status string, b Body) {
	text, ok := content(rec, bodyKey)
	if !ok {
		return "", Body{}
	}
	status, text, _ = strings.Cut(text, " ")
	id, text, _ := strings.Cut(text, " ")
	length, err := strconv.ParseInt(text, 10, 64)
	if err != nil || length < -1 || !bodies.IsID(id) {
		return "", Body{}
	}
	return status, Body{id, length}
}

// OutlookOf says by the headers of a response whether its body will end, if it has no length. Validators, ranges and the name
// of a file describe bytes that exist already. A lifetime does not, because servers add one to all paths of a folder.
func OutlookOf(header func(name string) string) bodies.Outlook {
	modified, isDated := ParseDate(header("Last-Modified"))
	sent, _ := ParseDate(header("Date"))
	hasValidator := header("Etag") != "" || isDated && modified.Before(sent)
	isFile := header("Accept-Ranges") == "bytes" || strings.HasPrefix(header("Content-Disposition"), "attachment")
	if hasValidator || isFile {
		return bodies.LikelyEnds
	}
	return bodies.MayBeEndless
}

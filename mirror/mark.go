package mirror

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/registry"
)

// A Mark says of a header what its name does not: that a handler has set it, and from what. It travels beside
// that header as a further line of directiveField, so it is hashed and relayed with the request:
//
//	X-Team: red
//	:wish: set=X-Team:red
type Mark string

// These are the marks.
const (
	MarkSet   Mark = "set"   // the header is part of the name, although a client's would be harmless
	MarkMoved Mark = "moved" // it has a credential of the client, whatever it is called
	MarkLogin Mark = "login" // it has a credential of the handler, and not of the client
	MarkSole  Mark = "sole"  // the request says nothing of a client, so the handler is the origin's only user; it has no header
)

// On returns the field that marks a header.
func (m Mark) On(f Field) Field {
	return Field{Name: directiveField, Value: string(m) + "=" + f.Name + ":" + url.QueryEscape(f.Value)}
}

// MarkOf is the reverse of [Mark.On], but leaves the value escaped. For any other field, it returns "" and the field itself.
func MarkOf(f Field) (Mark, Field) {
	if f.Name != directiveField || isDirective(f) {
		return "", f
	}
	mark, rest, _ := strings.Cut(f.Value, "=")
	name, value, _ := strings.Cut(rest, ":")
	return Mark(mark), Field{Name: name, Value: value}
}

// Marked reports whether a header has a mark.
func (h Fields) Marked(m Mark, name string) bool {
	return slices.ContainsFunc(h, func(f Field) bool {
		mark, of := MarkOf(f)
		return mark == m && of.Name == name
	})
}

// SaysWhoAsks reports whether a header tells which program asks, on which way, or in which trace. No name has that of a client.
func (o *Options) SaysWhoAsks(f Field) bool { return o.isHarmless(f) }

// ClientCredential returns the name of the first header with a credential that is no handler's login, or "".
func (o *Options) ClientCredential(h Fields) string {
	for _, f := range h {
		if o.RoleOf(f) == RoleCredential && !h.Marked(MarkLogin, f.Name) {
			_, header := MarkOf(f)
			return header.Name
		}
	}
	return ""
}

// MarkedHeader returns the harmless headers, and those of [OtherPath], that the name has by their marks. The origin must get
// just these values, also from a fetch that leaves out harmless headers, or for a node that sends others.
func (o *Options) MarkedHeader(h Fields) (marked http.Header) {
	for _, f := range h {
		mark, of := MarkOf(f)
		if mark != MarkSet && mark != MarkMoved {
			continue
		}
		of.Name = http.CanonicalHeaderKey(of.Name)
		of.Value, _ = url.QueryUnescape(of.Value) // a wrong one has a name of its own, which no handler asks for
		maySend := o.RoleOf(of) == RoleHarmless || slices.Contains(OtherPath, of.Name)
		if maySend && httpguts.ValidHeaderFieldName(of.Name) && httpguts.ValidHeaderFieldValue(of.Value) {
			if marked == nil {
				marked = http.Header{}
			}
			marked.Add(of.Name, of.Value)
		}
	}
	return marked
}

// SigningKey returns the id of the key in an Authorization with Signature Version 4, or "".
func SigningKey(authorization string) string {
	scheme, rest, _ := strings.Cut(authorization, " Credential=")
	if id, _, scoped := strings.Cut(rest, "/"); scoped && (strings.HasPrefix(scheme, "AWS4-") || strings.HasPrefix(scheme, "GOOG4-")) {
		return id
	}
	return ""
}

// ForSoleUser returns the options for the response to a request with [MarkSole].
func (o *Options) ForSoleUser() *Options {
	private := *o
	private.StorePrivate = true
	return &private
}

// MarkSoleUser notes in the header for [Options.NewRecord] that its request had [MarkSole].
func MarkSoleUser(header http.Header) { header[soleKey] = []string{"handler"} }

// HasSoleUser is the reverse of [MarkSoleUser].
func HasSoleUser(rec *registry.Record) bool {
	_, sole := rec.Metadata.Get(soleKey)
	return sole
}

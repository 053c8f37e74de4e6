package mirror

import (
	"net/http"
	"slices"
	"strings"
	"unsafe"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// A Field is one line of a header.
type Field = headers.Field

// Fields are the headers of a request or of a stored response, as a hit reads them without allocating.
// Their names are canonical, and their values have no space at either end.
type Fields []Field

// AcceptsGzip reports whether the client takes a body that is packed with gzip.
func (h Fields) AcceptsGzip() bool {
	return slices.ContainsFunc(h, func(f Field) bool {
		// A copy of the value would go to the heap, and the callee only reads it.
		return f.Name == "Accept-Encoding" && headers.AcceptsGzip(unsafe.Slice(unsafe.StringData(f.Value), len(f.Value)))
	})
}

// Get returns the first line of a header, or "".
func (h Fields) Get(name string) string {
	for _, f := range h {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

// Values returns the lines of a header, or nil.
func (h Fields) Values(name string) (lines []string) {
	for _, f := range h {
		if f.Name == name {
			lines = append(lines, f.Value)
		}
	}
	return lines
}

// Has reports whether there is a line of a header.
func (h Fields) Has(name string) bool {
	return slices.ContainsFunc(h, func(f Field) bool { return f.Name == name })
}

// Del removes a header, in place.
func (h *Fields) Del(name string) {
	*h = slices.DeleteFunc(*h, func(f Field) bool { return f.Name == name })
}

// Set gives a header one line, which comes last.
func (h *Fields) Set(f Field) {
	h.Del(f.Name)
	*h = append(*h, f)
}

// Put is [Fields.Set] for a name in its canonical spelling.
func (h *Fields) Put(name, value string) { h.Set(Field{Name: name, Value: value}) }

// SetAll replaces the headers that from has.
func (h *Fields) SetAll(from http.Header) {
	if len(from) > 0 {
		*h = append(slices.DeleteFunc(*h, func(f Field) bool { return from[f.Name] != nil }), FieldsOf(from, nil)...)
	}
}

// FieldsOf returns the lines of a header, sorted by name. Names that spelled has keep that spelling.
func FieldsOf(h http.Header, spelled Fields) Fields {
	fields := make(Fields, 0, len(h))
	for name, lines := range h {
		for _, line := range lines {
			fields = append(fields, Field{Name: name, Value: line})
		}
	}
	return fields.SortedLike(spelled)
}

// SortedLike sorts h, and gives the names that spelled has that spelling.
func (h Fields) SortedLike(spelled Fields) Fields {
	h.Sort()
	for _, like := range spelled {
		if like.Spelling == 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(h, like.Name, func(f Field, name string) int { return strings.Compare(f.Name, name) })
		for ; at < len(h) && h[at].Name == like.Name && h[at].Spelling == 0; at++ {
			h[at].Spelling = like.Spelling
		}
	}
	return h
}

// Joined returns the lines of one header as one value, and whether it has any. is selects them.
// Joined allocates only if there are several.
func (h Fields) Joined(is func(Field) bool) (string, bool) {
	var few [1]string
	name, lines := "", few[:0]
	for _, f := range h {
		if is(f) {
			name, lines = f.Name, append(lines, f.Value)
		}
	}
	return headers.Join(name, lines), len(lines) > 0
}

// Header returns a copy that shares no memory with h, which may alias the buffer of a connection.
// It takes a few allocations, however many the fields are.
func (h Fields) Header() http.Header {
	var text strings.Builder
	text.Grow(h.size())
	header, lines := make(http.Header, len(h)), make([]string, len(h))
	for i, f := range h {
		if !IsHeader(f) {
			continue
		}
		name := cloneInto(&text, f.Name)
		if lines[i] = cloneInto(&text, f.Value); header[name] == nil {
			header[name] = lines[i : i+1 : i+1]
		} else {
			header[name] = append(header[name], lines[i])
		}
	}
	return header
}

// Clone returns a copy that shares no memory with h, and has room for X-Forwarded-For.
func (h Fields) Clone() Fields {
	var text strings.Builder
	text.Grow(h.size())
	copied := make(Fields, len(h), len(h)+1)
	for i, f := range h {
		copied[i] = Field{Name: cloneInto(&text, f.Name), Value: cloneInto(&text, f.Value), Spelling: f.Spelling}
	}
	return copied
}

func (h Fields) size() (size int) {
	for _, f := range h {
		size += len(f.Name) + len(f.Value)
	}
	return size
}

// cloneInto returns a copy of s that shares its allocation with the earlier ones.
func cloneInto(text *strings.Builder, s string) string {
	text.WriteString(s)
	return text.String()[text.Len()-len(s):]
}

// Sort sorts the fields by name. The lines of one header keep their order.
func (h Fields) Sort() {
	if len(h) > usualFields {
		slices.SortStableFunc(h, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
		return
	}
	for i, f := range h { // an insertion sort that calls nothing for most pairs
		for ; i > 0 && isBefore(f.Name, h[i-1].Name); i-- {
			h[i] = h[i-1]
		}
		h[i] = f
	}
}

const usualFields = 32

func isBefore(a, b string) bool {
	if a != "" && b != "" && a[0] != b[0] {
		return a[0] < b[0]
	}
	return a < b
}

// appendLine appends a field in the form in which it is hashed, and sent to other nodes.
func appendLine(dst []byte, f Field) []byte {
	return append(append(append(append(dst, f.Name...), ':'), f.Value...), '\n')
}

// A Role says what a request header means for the name of an entry.
type Role uint8

// These are the roles. A fetch sends all headers but the handled ones to the origin.
const (
	RoleHashed     Role = iota // it may change the response, so the name has its digest
	RoleVary                   // the name has its value, see Options.Vary
	RoleCredential             // it says who the client is: the request passes, or the name has its HMAC
	RoleHarmless               // the name has nothing of it
	RoleHandled                // the mirror answers it, replaces it or drops it
)

// RoleOf returns the role of a header. It does not allocate.
func (o *Options) RoleOf(f Field) Role {
	name := f.Name
	switch {
	case slices.Contains(o.Vary, name):
		return RoleVary
	case name == directiveField && strings.HasPrefix(f.Value, string(MarkMoved)):
		return RoleCredential
	case name == "Host" && o.PreserveHost, name == contentField, name == directiveField:
		return RoleHashed
	case name == ttlField:
		return RoleHarmless
	case IsCredential(name) && f.Value == "":
		return RoleHandled
	case IsCredential(name):
		return RoleCredential
	}
	switch is := traitsOf(name, traitHandled|traitHarmless); {
	case is&traitHandled != 0, slices.Contains(o.Replaced, name):
		return RoleHandled
	case is&traitHarmless != 0, o.isAlsoHarmless(f), slices.Contains(o.Forward, name):
		return RoleHarmless
	case traitsOf(name, traitSecret) != 0:
		return RoleCredential
	case o.forwardsByGlob(name):
		return RoleHarmless
	case o.Former && name == "X-Forwarded-Server": // it chooses links, and those names lack it
		return RoleHandled
	}
	return RoleHashed
}

// AppendNaming appends those of h that have a part in a name. They give the same name as all of h, so the
// many others of a browser are classified only once.
func (o *Options) AppendNaming(dst, h Fields) Fields {
	for _, f := range h {
		if role := o.RoleOf(f); role != RoleHarmless && role != RoleHandled {
			dst = append(dst, f)
		}
	}
	return dst
}

// First returns the name of the first header with a role, or "".
func (o *Options) First(role Role, h Fields) string {
	for _, f := range h {
		if o.RoleOf(f) == role {
			return f.Name
		}
	}
	return ""
}

// credentialHeaders are HTTP's own headers that say who a client is.
var credentialHeaders = [...]string{"Authorization", "Cookie"}

// IsCredential reports whether a canonical name is Authorization or Cookie.
func IsCredential(name string) bool {
	return name == credentialHeaders[0] || name == credentialHeaders[1]
}

var (
	// OtherPath are the headers with which a client could make some servers answer for
	// another path than the one that was judged. They reach the origin only if a handler has set them.
	OtherPath = []string{"X-Original-Url", "X-Rewrite-Url"}
	// OtherMethod are the headers for which some servers take a read for a write. No read
	// takes them to the origin.
	OtherMethod = []string{"X-Http-Method", "X-Http-Method-Override", "X-Method-Override"}
)

func isHandled(name string) bool {
	dropped := IsHopByHop(name) || slices.Contains(OtherPath, name) || slices.Contains(OtherMethod, name)
	return dropped || name == "Host" || slices.Contains(setByMirror, name)
}

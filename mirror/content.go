package mirror

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"slices"
	"strings"
)

// MethodQuery is the method of a read with a body.
const MethodQuery = "QUERY"

// MaxContent bounds the body of a read that is cached.
const MaxContent = 64 << 10

// MostContent returns that bound for a request with these fields.
func (h Fields) MostContent() int64 {
	if slices.Contains(h.Values("Content-Type"), gitWants) {
		return maxWants
	}
	return MaxContent
}

// contentField has a [Content] among the fields of a request. No header has such a name. It counts
// as a hashed one, so the entry's name has its digest, and only a ticket can bring it to a fetch.
const contentField = ":content"

// A Content is what a read has beyond a GET: a POST under Rule.CachePost, or a QUERY.
type Content struct {
	Method         string
	Type, Encoding string // say how to read Body, so they count whatever Options.Forward says
	Body           []byte
}

// Queries reports whether a request with a body is a read.
func (o *Options) Queries(method, target string) bool {
	return method == MethodQuery || method == http.MethodPost && o.Rule(target).CachePost
}

// WithContent returns the fields of a request with its method and its body.
func (h Fields) WithContent(method string, body []byte) Fields {
	head := []string{method, strings.Join(h.Values("Content-Type"), ", "), strings.Join(h.Values("Content-Encoding"), ", "), ""}
	h = slices.DeleteFunc(h, func(f Field) bool { return f.Name == contentField })
	return append(h, Field{Name: contentField, Value: base64.StdEncoding.EncodeToString(append([]byte(strings.Join(head, "\n")), body...))})
}

// Content is the reverse of [Fields.WithContent]. It returns nil for the fields of a GET. Fields may come from
// another node, so the caller must check the method.
func (h Fields) Content() *Content {
	values := h.Values(contentField)
	if values == nil {
		return nil
	}
	text, _ := base64.StdEncoding.DecodeString(values[0]) // what is left of a wrong one has no method
	parts := bytes.SplitN(text, []byte("\n"), 4)
	if len(parts) < 4 {
		return &Content{}
	}
	return &Content{Method: string(parts[0]), Type: string(parts[1]), Encoding: string(parts[2]), Body: parts[3]}
}

// IsHeader is false for the fields of a [Content], a [CacheDirective] and a [Mark].
func IsHeader(f Field) bool { return !strings.HasPrefix(f.Name, ":") }

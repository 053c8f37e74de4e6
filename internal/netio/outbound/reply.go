package outbound

import (
	"io"
	"net/http"
	"slices"
)

// A Field is one line of a header. Its name is canonical.
type Field struct{ Name, Value string }

// A Reply is a response on its way through a proxy. A usual head stays the list of fields as which it
// came, until a caller asks for [Reply.Response]. Any other Reply wraps a response of net/http.
type Reply struct {
	StatusCode    int
	ContentLength int64 // -1: unknown

	body            io.ReadCloser
	status          string
	fields          []Field
	chunked, closes bool
	resp            *http.Response // it takes the place of fields; nil: the head is a list
}

// ReplyOf wraps a response.
func ReplyOf(resp *http.Response) *Reply {
	return &Reply{StatusCode: resp.StatusCode, ContentLength: resp.ContentLength, body: resp.Body, closes: resp.Close, resp: resp}
}

// Body returns the body, which the caller must close.
func (r *Reply) Body() io.ReadCloser { return r.body }

// SetBody replaces the body.
func (r *Reply) SetBody(body io.ReadCloser) {
	if r.body = body; r.resp != nil {
		r.resp.Body = body
	}
}

// IsList reports whether the head is a list. Its fields are then valid, and Connection names none of them.
func (r *Reply) IsList() bool { return r.resp == nil }

// Get returns the first value of the header with this canonical name, or "".
func (r *Reply) Get(name string) string {
	if !r.IsList() {
		return r.resp.Header.Get(name)
	}
	for _, f := range r.fields {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

// EndToEnd removes the headers that [EndToEnd] does.
func (r *Reply) EndToEnd() {
	if r.IsList() {
		r.fields = slices.DeleteFunc(r.fields, func(f Field) bool { return !IsEndToEnd(f.Name) })
	} else {
		EndToEnd(r.resp.Header)
	}
}

// AppendHeader appends the lines of the header.
func (r *Reply) AppendHeader(dst []byte) []byte {
	if !r.IsList() {
		return appendHeader(dst, r.resp.Header)
	}
	return appendFields(dst, r.fields)
}

// Response returns the reply as net/http would have read it. From then on, its header is that of the reply.
func (r *Reply) Response() *http.Response {
	if r.resp == nil {
		r.resp = &http.Response{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Status: r.status, StatusCode: r.StatusCode,
			Header: headerOf(r.fields), ContentLength: r.ContentLength, Body: r.body, Close: r.closes}
		if r.chunked {
			r.resp.TransferEncoding = []string{"chunked"}
		}
	}
	return r.resp
}

func headerOf(fields []Field) http.Header {
	h, values := make(http.Header, len(fields)), make([]string, len(fields))
	for i, f := range fields {
		if earlier := h[f.Name]; earlier != nil {
			h[f.Name] = append(earlier, f.Value)
		} else {
			values[i], h[f.Name] = f.Value, values[i:i+1:i+1]
		}
	}
	return h
}

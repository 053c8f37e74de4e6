package outbound

import (
	"io"
	"maps"
	"net/http"
	"slices"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// A Reply is a response on its way through a proxy. A usual head stays the list of fields as which it
// came, until a caller asks for [Reply.Response]. Any other Reply wraps a response of net/http.
type Reply struct {
	StatusCode    int
	ContentLength int64 // -1: unknown

	body            io.ReadCloser
	status          string
	fields          []headers.Field // once there is resp, they only say how names are spelled
	chunked, closes bool
	resp            *http.Response // it takes the place of fields and body; nil: the head is a list
}

// ReplyOf wraps a response.
func ReplyOf(resp *http.Response) *Reply {
	return &Reply{StatusCode: resp.StatusCode, ContentLength: resp.ContentLength, closes: resp.Close, resp: resp}
}

// Replied is [ReplyOf] for the results of a call.
func Replied(resp *http.Response, err error) (*Reply, error) {
	if err != nil {
		return nil, err
	}
	return ReplyOf(resp), nil
}

// Responded is the reverse of [Replied].
func Responded(r *Reply, err error) (*http.Response, error) {
	if err != nil {
		return nil, err
	}
	return r.Response(), nil
}

// Body returns the body, which the caller must close.
func (r *Reply) Body() io.ReadCloser {
	if !r.IsList() {
		return r.resp.Body
	}
	return r.body
}

// SetBody replaces the body.
func (r *Reply) SetBody(body io.ReadCloser) {
	if r.IsList() {
		r.body = body
	} else {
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

// Del removes a header.
func (r *Reply) Del(name string) {
	if r.IsList() {
		r.fields = slices.DeleteFunc(r.fields, func(f headers.Field) bool { return f.Name == name })
	} else {
		delete(r.resp.Header, name)
	}
}

// Set gives a header one valid value.
func (r *Reply) Set(name, value string) {
	if r.Del(name); r.IsList() {
		r.fields = append(r.fields, headers.Field{Name: name, Value: value})
	} else {
		r.resp.Header[name] = []string{value}
	}
}

// EndToEnd removes the headers that [EndToEnd] does, and those with invalid names, which net/http lets in.
func (r *Reply) EndToEnd() {
	if r.IsList() {
		r.fields = WithoutHopByHop(r.fields)
		return
	}
	EndToEnd(r.resp.Header)
	maps.DeleteFunc(r.resp.Header, func(name string, _ []string) bool { return !httpguts.ValidHeaderFieldName(name) })
}

// AppendHeader appends the lines of the header.
func (r *Reply) AppendHeader(dst []byte) []byte {
	if !r.IsList() {
		return appendHeader(dst, r.resp.Header, r.fields)
	}
	return appendFields(dst, r.fields...)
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

// CopyHeader copies the header into an empty map. Unlike [Reply.Response], it leaves a list as it is.
func (r *Reply) CopyHeader(into http.Header) {
	if r.IsList() {
		addFields(into, r.fields)
	} else {
		maps.Copy(into, r.resp.Header)
	}
}

func headerOf(fields []headers.Field) http.Header {
	const room = 4 // for what a cache notes in the header, since a map that grows copies everything
	return addFields(make(http.Header, len(fields)+room), fields)
}

func addFields(h http.Header, fields []headers.Field) http.Header {
	values := make([]string, len(fields))
	for i, f := range fields {
		if earlier := h[f.Name]; earlier != nil {
			h[f.Name] = append(earlier, f.Value)
		} else {
			values[i], h[f.Name] = f.Value, values[i:i+1:i+1]
		}
	}
	return h
}

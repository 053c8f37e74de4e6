package upstream

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

// Every request takes the same steps to the origin, whether it passes or is a fetch:
//
//	Source.roundTrip    adds the configured headers, and a span
//	Source.reach        finds packages outside the base path
//	Source.follow       follows redirects to second hosts
//	login.send          gets the tokens of a container registry
//	servers.send        chooses a server, and further ones if that fails
//	connections.send    writes the head
//
// A step that has nothing to do calls the next. All of them work on one list of fields, which keeps
// the client's spelling. A response likewise stays a list until a step needs its map.

// A request is one to the origin or to a second host. A step that changes it makes a copy.
type request struct {
	ctx    context.Context
	method string
	url    *url.URL
	host   string        // "": that of url
	fields mirror.Fields // without Host
	closes bool          // no other request may use its connection afterwards

	body    io.ReadCloser // nil: none
	length  int64
	getBody func() (io.ReadCloser, error) // nil: the body is not in memory
}

// A response is the reply to a request.
type response struct {
	*outbound.Reply
	to *request
}

// A step sends a request on.
type step func(*request) (response, error)

func (r *request) onlyReads() bool { return r.method == http.MethodGet || r.method == http.MethodHead }

// isPlainRead reports whether the request may be repeated, and is only a head.
func (r *request) isPlainRead() bool {
	return r.onlyReads() && r.body == nil && !r.fields.Has("Upgrade")
}

func (r *request) authority() string { return cmp.Or(r.host, r.url.Host) }

func (r *request) withContext(ctx context.Context) *request {
	next := *r
	next.ctx = ctx
	return &next
}

// withAuthorization returns a copy with this value, or without the header for "".
func (r *request) withAuthorization(value string) *request {
	next := *r
	next.fields = slices.Clone(r.fields)
	if next.fields.Del("Authorization"); value != "" {
		next.fields = append(next.fields, mirror.Field{Name: "Authorization", Value: value})
	}
	return &next
}

// replace takes over those of some fields whose names are wanted, in place of its own lines of these headers.
func (r *request) replace(from mirror.Fields, wanted func(name string) bool) {
	for _, f := range from {
		if wanted(f.Name) {
			r.fields.Del(f.Name)
		}
	}
	for _, f := range from {
		if wanted(f.Name) {
			r.fields = append(r.fields, f)
		}
	}
}

// standard returns the request for a library, which looks for canonical names.
func (r *request) standard() *http.Request { return r.withHeader(r.fields.Header()) }

// spelled returns the request for a transport of net/http, which writes names as it gets them.
// All lines of a header have the spelling of the first, because only so they keep their order.
func (r *request) spelled() *http.Request {
	h, names := make(http.Header, len(r.fields)+1), make(map[string]string, len(r.fields))
	for _, f := range r.fields {
		if names[f.Name] == "" {
			names[f.Name] = string(f.AppendName(nil))
		}
		h[names[f.Name]] = append(h[names[f.Name]], f.Value)
	}
	return r.withHeader(h)
}

func (r *request) withHeader(h http.Header) *http.Request {
	if h["User-Agent"] == nil {
		h["User-Agent"] = []string{""} // or net/http writes its own
	}
	req := &http.Request{Method: r.method, URL: r.url, Host: r.host, Header: h, Close: r.closes, Body: r.body, ContentLength: r.length, GetBody: r.getBody}
	return req.WithContext(outbound.WithDials(r.ctx))
}

// isNoAgent reports whether a field says that there is no User-Agent, as it does to net/http.
func isNoAgent(f mirror.Field) bool { return f.Name == "User-Agent" && f.Value == "" }

// requestOf returns the request that a library has made. Names that spelled has keep that spelling.
func requestOf(req *http.Request, spelled mirror.Fields) *request {
	fields := slices.DeleteFunc(mirror.FieldsOf(req.Header, spelled), isNoAgent)
	return &request{ctx: req.Context(), method: req.Method, url: req.URL, host: req.Host, fields: fields, closes: req.Close,
		body: req.Body, length: req.ContentLength, getBody: req.GetBody}
}

// over sends the request with a transport of net/http.
func (r *request) over(transport http.RoundTripper) (response, error) {
	reply, err := outbound.Replied(transport.RoundTrip(r.spelled()))
	return response{reply, r}, err
}

// location returns the URL to which a response leads, or nil.
func (r response) location() *url.URL {
	written := r.Get("Location")
	if written == "" {
		return nil
	}
	to, _ := r.to.url.Parse(written) // an invalid one leads nowhere
	return to
}

// discard reads a short body to its end, so that its connection is used again.
func (r response) discard() {
	if r.ContentLength > 0 && r.ContentLength <= maxSideBody {
		_, _ = io.Copy(io.Discard, r.Body()) // nobody needs it
	}
	r.Body().Close()
}

package upstream

import (
	"bytes"
	"io"
	"net/http"
	"net/url"

	"github.com/edgecache/edgecache/internal/mirror"
	authentication "github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/origin"
)

// mostSigned bounds the body of a write that is held in memory for a login of the section `auth`. A
// signature covers the body, and a write that has met an expired token is sent again.
const mostSigned = 1 << 20

// openAuth returns the login of the section `auth`, or nil.
func openAuth(o *mirror.Options, servers []*url.URL) (*authentication.Login, error) {
	section, given := o.Auth.(authentication.Options)
	if !given {
		return nil, nil //nolint:nilnil // there is no such section
	}
	var texts []string
	for _, server := range servers {
		texts = append(texts, origin.Of(server))
	}
	origins, err := origin.ParseList("address", texts)
	if err != nil {
		return nil, err
	}
	return authentication.New(section, authentication.Registry{Origins: origins, TLS: o.TLS, Logger: o.Logger.With("registry", o.Name)})
}

func (s *Source) authorizing(inner http.RoundTripper) http.RoundTripper {
	if s.auth == nil {
		return inner
	}
	return s.auth.Over(inner)
}

// setBody gives a request its body, with GetBody if all of that is in memory.
func (s *Source) setBody(req *http.Request, r mirror.Passed) error {
	req.Body, req.ContentLength = io.NopCloser(r.Body), r.Length
	_, inMemory := r.Body.(*bytes.Reader)
	if !inMemory && (s.auth == nil || r.Length > mostSigned) {
		return nil
	}
	start, err := io.ReadAll(io.LimitReader(r.Body, mostSigned+1))
	if err != nil {
		return mirror.NotSentError("the request's body ends too early")
	}
	if req.Body = io.NopCloser(io.MultiReader(bytes.NewReader(start), r.Body)); len(start) <= mostSigned {
		req.ContentLength = int64(len(start))
		req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(start)), nil }
	}
	return nil
}

package upstream

import (
	"bytes"
	"io"
	"net/http"
	"net/url"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	authentication "github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/mirror"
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
		texts = append(texts, allowlist.Of(server))
	}
	origins, err := allowlist.ParseList("address", texts)
	if err != nil {
		return nil, err
	}
	return authentication.New(section, authentication.Registry{Origins: origins, TLS: o.TLS, Logger: o.Logger.With("registry", o.Name)})
}

// withLogin sends a request with the login of the section `auth`.
func withLogin(auth *authentication.Login, req *request, next step) (response, error) {
	reply, err := outbound.Replied(auth.Over(authorized{req.fields, next}).RoundTrip(req.standard()))
	return response{reply, req}, err
}

// authorized takes the requests that have got their login.
type authorized struct {
	spelled mirror.Fields
	next    step
}

// RoundTrip implements [http.RoundTripper].
func (a authorized) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := a.next(requestOf(req, a.spelled))
	return outbound.Responded(resp.Reply, err)
}

// setBody gives a request its body, with getBody if all of that is in memory.
func (s *Source) setBody(req *request, r *mirror.Passed) error {
	req.body, req.length = io.NopCloser(r.Body), r.Length
	_, inMemory := r.Body.(*bytes.Reader)
	if !inMemory && (s.auth == nil || r.Length > mostSigned) {
		return nil
	}
	start, err := io.ReadAll(io.LimitReader(r.Body, mostSigned+1))
	if err != nil {
		return mirror.NotSentError("the request's body ends too early")
	}
	if req.body = io.NopCloser(io.MultiReader(bytes.NewReader(start), r.Body)); len(start) <= mostSigned {
		req.length = int64(len(start))
		req.getBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(start)), nil }
	}
	return nil
}

package upstream

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// servers is a transport to whichever address of the origin works. Requests are made for the first
// address, and responses seem to come from it, so no entry depends on the server that answered.
type servers struct {
	list       *outbound.Servers
	bases      []*url.URL
	transports []http.RoundTripper // one for each base
	patience   time.Duration       // the silence after which a read also goes to the next address
	repeats    bool                // each request is a read, and has GetBody if it has a body
}

func (s servers) through(patience time.Duration, transport func(base *url.URL) http.RoundTripper) *servers {
	s.patience = patience
	for _, base := range s.bases {
		s.transports = append(s.transports, transport(base))
	}
	return &s
}

// withPatience returns a transport that has the connections of s.
func (s servers) withPatience(patience time.Duration) *servers {
	s.patience = patience
	return &s
}

// RoundTrip implements [http.RoundTripper].
func (s *servers) RoundTrip(req *http.Request) (*http.Response, error) {
	reads := req.Method == http.MethodGet || req.Method == http.MethodHead
	if reads && len(s.bases) == 1 {
		outbound.Pace(req.Context())
		return s.transports[0].RoundTrip(req)
	}
	send := func(ctx context.Context, at int) (*http.Response, error) { return s.send(ctx, req, at) }
	if s.repeats || reads && req.Body == nil && req.Header["Upgrade"] == nil {
		return s.list.Read(req.Context(), 0, s.patience, send)
	}
	return s.list.Write(req.Context(), send)
}

func (s *servers) send(ctx context.Context, req *http.Request, at int) (*http.Response, error) {
	first, base := s.bases[0], s.bases[at]
	out := req.WithContext(ctx)
	out.URL = moved(*req.URL, first, base)
	if req.GetBody != nil {
		out.Body, _ = req.GetBody() // it is in memory
	}
	outbound.Pace(ctx)
	resp, err := s.transports[at].RoundTrip(out)
	if err != nil {
		return nil, withoutSecrets(err) // later, only its text is left
	}
	if resp.Request = req; at == 0 {
		return resp, nil
	}
	links := []mirror.Link{{URL: base.String(), Path: first.String()}, {URL: base.EscapedPath(), Path: first.EscapedPath()}}
	if req.Host != "" {
		links = append(links, mirror.Link{URL: base.Scheme + "://" + req.Host + base.EscapedPath(), Path: first.Scheme + "://" + req.Host + first.EscapedPath()})
	}
	for _, name := range []string{"Location", "Content-Location"} {
		if link, below, ok := mirror.CutLink(resp.Header.Get(name), links); ok && mirror.IsPath(below) {
			resp.Header.Set(name, link.Path+below)
		}
	}
	return resp, nil
}

// moved returns the URL that stands for u at another address.
func moved(u url.URL, from, to *url.URL) *url.URL {
	u.Scheme, u.Host = to.Scheme, to.Host
	if below, ok := strings.CutPrefix(u.EscapedPath(), from.EscapedPath()+"/"); ok {
		u.RawPath = to.EscapedPath() + "/" + below
		u.Path, _ = url.PathUnescape(u.RawPath) // both parts are valid
	}
	return &u
}

// have reports whether a URL is on one of the servers, whatever its path is.
func (s *servers) have(u *url.URL) bool {
	var origins []string
	for _, base := range s.bases {
		origins = append(origins, base.Scheme+"://"+base.Host)
	}
	return mirror.ParseHosts(origins).Have(u)
}

func (s *servers) closeIdleConnections() {
	for _, t := range s.transports {
		(&http.Client{Transport: t}).CloseIdleConnections()
	}
}

// Servers returns what chooses among the origin's addresses.
func (s *Source) Servers() *outbound.Servers { return s.reads.list }

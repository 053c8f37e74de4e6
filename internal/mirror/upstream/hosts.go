package upstream

import (
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	mostRedirects = 5
	maxSideBody   = 64 << 10 // of a token, and of a redirect or a challenge whose connection is used again
)

// secondHosts asks the hosts of Options.Hosts.
type secondHosts struct {
	mirror.Hosts
	transport hostsPool // has no client certificate
}

func newSecondHosts(o *mirror.Options) (secondHosts, error) {
	// The authority of a private origin seldom signs for its storage host too.
	config, err := outbound.TLS{CA: o.TLS.CA, CAMode: o.TLS.CAMode}.Config(outbound.CAAdd)
	t := outbound.Transport(outbound.TransportOptions{TLS: config})
	t.DisableCompression, t.ResponseHeaderTimeout = true, o.Timeout
	return secondHosts{mirror.ParseHosts(o.Hosts), hostsPool{outbound.NewPool(t), o.HostPatterns()}}, err
}

// WithHosts returns a source that has the connections of s, and these second hosts. A leaf learns
// them after it has opened s.
func (s *Source) WithHosts(addresses []string) *Source {
	next := *s
	next.hosts.Hosts = mirror.ParseHosts(addresses)
	return &next
}

// roundTrip sends a request that was made for the origin to the host that its target stands for.
// For a read it also follows redirects that lead to a second host.
func (s secondHosts) roundTrip(origin http.RoundTripper, req *http.Request, target string) (resp *http.Response, err error) {
	if len(s.Hosts) == 0 || req.Method != http.MethodGet && req.Method != http.MethodHead {
		return origin.RoundTrip(req)
	}
	if u := s.URL(target); u != nil {
		resp, err = s.ask(forSecondHost(req, u))
	} else {
		resp, err = origin.RoundTrip(req)
	}
	for hops := 0; err == nil; hops++ {
		to, invalid := resp.Location()
		if invalid != nil || !mirror.IsRedirect(resp.StatusCode) || !s.Have(to) {
			break
		}
		if discard(resp); hops == mostRedirects {
			return nil, fmt.Errorf("%w: more than %d redirects", mirror.ErrSecondHost, mostRedirects)
		}
		resp, err = s.follow(req, resp.Header, to)
	}
	return resp, err
}

// forAnyHost are the only headers that a second host gets, so that none can be a credential. A date
// is not among the conditions, because it may be that of the file to which an earlier redirect led.
var forAnyHost = append([]string{"Accept", "Accept-Encoding", "If-Unmodified-Since", "Range", "User-Agent"}, withETags...)

var withETags = []string{"If-Match", "If-None-Match", "If-Range"}

func forSecondHost(req *http.Request, u *url.URL) *http.Request {
	h := req.Header.Clone()
	maps.DeleteFunc(h, func(name string, _ []string) bool { return !slices.Contains(forAnyHost, name) })
	return (&http.Request{Method: req.Method, URL: u, Header: h}).WithContext(req.Context())
}

func (s secondHosts) ask(req *http.Request) (*http.Response, error) {
	resp, err := s.transport.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", mirror.ErrSecondHost, req.URL.Host, err)
	}
	// A client would take these for the origin's.
	delete(resp.Header, "Set-Cookie")
	delete(resp.Header, "Www-Authenticate")
	if to, err := resp.Location(); err == nil {
		resp.Header.Set("Location", to.String())
	}
	return resp, nil
}

// follow returns the response at the end of a redirect, as one to the first request.
func (s secondHosts) follow(first *http.Request, redirect http.Header, to *url.URL) (*http.Response, error) {
	// The next redirect may lead to another file with an equal ETag. The query has the signature, which always changes.
	mark := fmt.Sprintf(`@%08x"`, crc32.ChecksumIEEE([]byte(to.Host+to.EscapedPath())))
	req := forSecondHost(first, to)
	for _, name := range withETags {
		for i, line := range req.Header[name] {
			req.Header[name][i] = strings.ReplaceAll(line, mark, `"`)
		}
	}
	resp, err := s.ask(req)
	if err != nil {
		return nil, err
	}
	if open, quoted := strings.CutSuffix(resp.Header.Get("Etag"), `"`); quoted {
		resp.Header.Set("Etag", open+mark)
	}
	resp.Header = joined(redirect, resp.Header)
	return resp, nil
}

// joined returns the headers of a file to which a redirect has led. The redirect says who may share
// the response, because storage hosts call everything private that has a signed URL.
func joined(redirect, file http.Header) http.Header {
	h := redirect.Clone()
	mirror.EndToEnd(h)
	maps.DeleteFunc(h, func(name string, _ []string) bool { return describesFile(name) })
	for name, lines := range file {
		if describesFile(name) || name == "Vary" {
			h[name] = append(h[name], lines...)
		}
	}
	limit := ""
	switch {
	case headers.ParseCacheControl(file["Cache-Control"]).NoStore:
		limit = "no-store"
	case lifeLeft(file) < lifeLeft(redirect):
		limit = "no-cache"
	default:
		return h
	}
	if h.Add("Cache-Control", limit); h["Cdn-Cache-Control"] != nil {
		h.Add("Cdn-Cache-Control", limit)
	}
	return h
}

func describesFile(name string) bool {
	others := []string{"Accept-Ranges", "Digest", "Etag", "Last-Modified", "Location", "Repr-Digest", "Retry-After"}
	return strings.HasPrefix(name, "Content-") || slices.Contains(others, name)
}

// lifeLeft returns how long a response with these headers is fresh, whatever its status is.
func lifeLeft(h http.Header) time.Duration {
	return judge(&mirror.Options{}, &mirror.Rule{}, http.StatusOK, h, time.Now()).windows.TTL
}

// discard reads a short body to its end, so that its connection is used again.
func discard(resp *http.Response) {
	if resp.ContentLength > 0 && resp.ContentLength <= maxSideBody {
		_, _ = io.Copy(io.Discard, resp.Body) // nobody needs it
	}
	resp.Body.Close()
}

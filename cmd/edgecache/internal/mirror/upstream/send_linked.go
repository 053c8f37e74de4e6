package upstream

import (
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
)

// mostIndex bounds the unpacked bytes in which a link is looked for.
const mostIndex = 1 << 30

// reach is [Source.follow] that also gets the packages outside the base path to which the origin links or redirects.
func (s *Source) reach(origin http.RoundTripper, req *http.Request, target string) (*http.Response, error) {
	if !s.servesPackages() || !onlyReads(req) || s.asksMirror() {
		return s.follow(origin, req, target)
	}
	file, moved := s.options.LinkedFile(mirror.Encoded(target))
	if moved {
		req.URL = s.urlOf(file.Path)
		if refusal, linked, err := s.checkLink(origin, req, file.Index); !linked {
			return refusal, err
		}
	}
	resp, err := s.follow(origin, req, target)
	for hops := 0; err == nil; hops++ {
		to, invalid := resp.Location()
		if invalid != nil || !s.isOrigin(req, to) {
			break
		}
		_, inside := mirror.CutBase(to.EscapedPath(), s.base.EscapedPath())
		ofOrigin := resp.Request != nil && resp.Request.URL.Host == s.base.Host
		leaves := !inside && ofOrigin && mirror.IsRedirect(resp.StatusCode)
		if !leaves || hops == mostRedirects || !s.options.MayLeaveBase(target, to.EscapedPath()) {
			s.spellOut(resp.Header, to, inside, moved || hops > 0)
			break
		}
		discard(resp)
		resp, err = followRedirect(s.askingLike(origin, req), req, resp.Header, to)
	}
	return resp, err
}

func (s *Source) servesPackages() bool {
	return len(s.options.Contents) > 0 && !s.options.ContainerRegistry && !s.options.Website
}

// asksMirror reports whether a leaf's address has another path than the origin's. It is then a member's mirror, which does that work.
func (s *Source) asksMirror() bool {
	links := s.options.ParentLinks
	return len(links) > 0 && !strings.HasSuffix(links[0].URL, s.base.EscapedPath())
}

// spellOut makes a Location on the origin's host a whole URL, in the spelling that [Source.rebase] knows.
// moved says that the client has asked for another path than the one to which it is relative.
func (s *Source) spellOut(h http.Header, to *url.URL, inside, moved bool) {
	written := h.Get("Location")
	if staysInFolder := !strings.HasPrefix(written, "/") && !strings.Contains(written, "..") && !strings.Contains(written, "://"); staysInFolder && !moved {
		return
	}
	if inside {
		to.Scheme, to.Host = s.base.Scheme, s.base.Host
	}
	h.Set("Location", to.String())
}

// askingLike returns a function that asks the origin as the client of an earlier request.
func (s *Source) askingLike(origin http.RoundTripper, earlier *http.Request) func(*http.Request) (*http.Response, error) {
	return func(req *http.Request) (*http.Response, error) {
		req.URL.Scheme, req.URL.Host, req.Host, req.Close = s.base.Scheme, s.base.Host, earlier.Host, earlier.Close
		h := withoutConditions(earlier.Header)
		maps.Copy(h, req.Header)
		req.Header = h
		return s.follow(origin, req, "/")
	}
}

func withoutConditions(h http.Header) http.Header {
	h = h.Clone()
	maps.DeleteFunc(h, func(name string, _ []string) bool { return name == "Range" || strings.HasPrefix(name, "If-") })
	return h
}

// checkLink reports whether an index, as the client of a request gets it, links to the URL of that request.
// Otherwise it returns the answer for that client.
func (s *Source) checkLink(origin http.RoundTripper, req *http.Request, index string) (refusal *http.Response, linked bool, err error) {
	read := &http.Request{Method: http.MethodGet, URL: s.urlOf(s.base.EscapedPath() + index), Header: http.Header{"Accept": {"*/*"}, "Accept-Encoding": {"gzip"}}}
	resp, err := s.askingLike(origin, req)(read.WithContext(req.Context()))
	if err != nil || resp.StatusCode >= http.StatusBadRequest { // a challenge or an outage is that of the file too
		return resp, false, err
	}
	defer discard(resp)
	var text io.Reader = resp.Body
	listsFiles := false
	if resp.StatusCode == http.StatusOK && mirror.IsGzip(resp.Header) {
		text, err = gzip.NewReader(text)
	}
	if resp.StatusCode == http.StatusOK && err == nil {
		linked, listsFiles, err = s.options.FindLink(io.LimitReader(text, mostIndex), index, req.URL.Path)
	}
	if err != nil {
		return nil, false, fmt.Errorf("%w: the index of a file cannot be read: %w", errOfRequest, err)
	}
	if linked {
		return nil, true, nil
	}
	const why = "this file lies outside the mirror's address, and its index does not link to it; a link from the present index expected\n"
	refusal = &http.Response{StatusCode: http.StatusBadRequest, Request: req, ContentLength: int64(len(why)), Body: io.NopCloser(strings.NewReader(why)),
		Header: http.Header{"Content-Type": {"text/plain"}, "Cache-Control": {"no-cache"}}}
	if listsFiles { // only a true index may withdraw a copy
		refusal.StatusCode = http.StatusNotFound
	}
	return refusal, false, nil
}

package upstream

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

// mostIndex bounds the unpacked bytes in which a link is looked for.
const mostIndex = 1 << 30

// reach is [Source.follow] that also gets the packages outside the base path to which the origin links or redirects.
func (s *Source) reach(origin *servers, req *request, target string) (response, error) {
	if !s.servesPackages() || !req.onlyReads() || s.asksMirror() {
		return s.follow(origin, req, target)
	}
	file, moved := s.options.LinkedFile(mirror.Encoded(target))
	if moved {
		req.url = s.urlOf(file.Path)
		if refusal, linked, err := s.checkLink(origin, req, file.Index); !linked {
			return refusal, err
		}
	}
	resp, err := s.follow(origin, req, target)
	for hops := 0; err == nil; hops++ {
		to := resp.location()
		if to == nil || !s.isOrigin(req, to) {
			break
		}
		_, inside := mirror.CutBase(to.EscapedPath(), s.base.EscapedPath())
		ofOrigin := resp.to.url.Host == s.base.Host
		leaves := !inside && ofOrigin && mirror.IsRedirect(resp.StatusCode)
		if !leaves || hops == mostRedirects || !s.options.MayLeaveBase(target, to.EscapedPath()) {
			s.spellOut(resp.Reply, to, inside, moved || hops > 0)
			break
		}
		resp.discard()
		resp, err = followRedirect(s.askingLike(origin, req), req, resp.Response().Header, to)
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
func (s *Source) spellOut(h *outbound.Reply, to *url.URL, inside, moved bool) {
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
func (s *Source) askingLike(origin *servers, earlier *request) step {
	return func(req *request) (response, error) {
		req.url.Scheme, req.url.Host, req.host, req.closes = s.base.Scheme, s.base.Host, earlier.host, earlier.closes
		own := req.fields
		req.fields = slices.DeleteFunc(slices.Clone(earlier.fields), isCondition)
		req.replace(own, func(string) bool { return true })
		return s.follow(origin, req, "/")
	}
}

func isCondition(f mirror.Field) bool { return f.Name == "Range" || strings.HasPrefix(f.Name, "If-") }

// checkLink reports whether an index, as the client of a request gets it, links to the URL of that request.
// Otherwise it returns the answer for that client.
func (s *Source) checkLink(origin *servers, req *request, index string) (refusal response, linked bool, err error) {
	resp, err := s.askingLike(origin, req)(&request{ctx: req.ctx, method: http.MethodGet, url: s.urlOf(s.base.EscapedPath() + index),
		fields: mirror.Fields{{Name: "Accept", Value: "*/*"}, {Name: "Accept-Encoding", Value: "gzip"}}})
	if err != nil || resp.StatusCode >= http.StatusBadRequest { // a challenge or an outage is that of the file too
		return resp, false, err
	}
	defer resp.discard()
	var text io.Reader = resp.Body()
	listsFiles := false
	if resp.StatusCode == http.StatusOK && mirror.IsGzip(resp.Response().Header) {
		text, err = gzip.NewReader(text)
	}
	if resp.StatusCode == http.StatusOK && err == nil {
		linked, listsFiles, err = s.options.FindLink(io.LimitReader(text, mostIndex), index, req.url.Path)
	}
	if err != nil {
		return response{}, false, fmt.Errorf("%w: the index of a file cannot be read: %w", errOfRequest, err)
	}
	if linked {
		return response{}, true, nil
	}
	const why = "this file lies outside the mirror's address, and its index does not link to it; a link from the present index expected\n"
	own := &http.Response{StatusCode: http.StatusBadRequest, ContentLength: int64(len(why)), Body: io.NopCloser(strings.NewReader(why)),
		Header: http.Header{"Content-Type": {"text/plain"}, "Cache-Control": {"no-cache"}}}
	if listsFiles { // only a true index may withdraw a copy
		own.StatusCode = http.StatusNotFound
	}
	return response{outbound.ReplyOf(own), req}, false, nil
}

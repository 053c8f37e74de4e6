package upstream

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
)

// A response that is not shareable gets a wider audience only by a fact. This file finds those facts: that
// the response is older than its request, that it comes a second time, and that an outsider gets it too.

// outsiderTimeout bounds how long a client waits for the outsider's answer.
const outsiderTimeout = 2 * time.Second

// predates reports whether a response was last modified before its request was sent. Both dates are by the
// origin's clock, and have whole seconds.
func predates(h http.Header, took time.Duration) bool {
	modified, said := mirror.ParseDate(h.Get("Last-Modified"))
	sent, dated := mirror.ParseDate(h.Get("Date"))
	return said && dated && sent.Sub(modified) > took+time.Second
}

// repeatsHeld reports whether a response is the held one once more. Of a large body, the length and the beginning count.
func (f *fetch) repeatsHeld(resp *http.Response) bool {
	held := f.heldHead
	switch {
	case f.held == nil, resp.StatusCode != held.Status, resp.Header.Get("Location") != held.Get("Location"):
		return false
	case f.request.Head:
		return resp.Header.Get("Etag") == held.ETag && resp.ContentLength == held.Length
	case held.Body.ID != "" && (resp.ContentLength < 0 || resp.ContentLength != held.Body.Length): // it may be a stream
		return false
	}
	body, err := f.openHeld()
	if err != nil {
		return false
	}
	defer body.Close()
	var plain io.Reader = body
	if held.Gzip {
		if plain, err = gzip.NewReader(body); err != nil {
			return false
		}
	}
	start, err := io.ReadAll(io.LimitReader(plain, bodies.Short))
	return err == nil && beginsWith(resp, start)
}

// beginsWith reports whether a body is these bytes, or has them as its first [bodies.Short] ones.
func beginsWith(resp *http.Response, start []byte) bool {
	own, whole := peekStart(resp, bodies.Short)
	return bytes.Equal(own, start) && (whole || len(own) == bodies.Short)
}

// audienceOfContent returns who may get content that is not shareable. Builds behind a balancer have ever new
// addresses, and would lose it in an outage. So the origin is asked, once for each version, what it gives an outsider.
func (f *fetch) audienceOfContent(ctx context.Context, resp *http.Response, confirmed bool) mirror.Audience {
	var before mirror.Audience
	if f.held != nil && !f.logins.Disowns(f.held) {
		before = f.heldHead.Audience
	}
	wasTried := before == mirror.ForOutsiders || before == mirror.ForAddress
	switch sent := f.ticket.Fields(); {
	case wasTried && (confirmed || f.repeatsHeld(resp)):
		return before
	case sent.Get(forwardedFor) == mirror.StrangersAddress && len(f.options.AddressesIn(sent)) == 1:
		return mirror.ForOutsiders
	case wasTried, f.options.AddressesIn(sent) != nil, f.ticket != nil && f.ticket.BesideProxies && !slices.Contains(f.options.Forward, forwardedFor):
		return f.askAsOutsider(ctx, resp, confirmed)
	}
	return mirror.ForAddressSoFar
}

// askAsOutsider repeats the request with an outsider's address, and without a body in the answer if a validator allows that.
func (f *fetch) askAsOutsider(ctx context.Context, own *http.Response, confirmed bool) mirror.Audience {
	h, isContent := f.header(), own.StatusCode == http.StatusOK
	h.Put(forwardedFor, mirror.StrangersAddress)
	h.Del("If-None-Match")
	h.Del("If-Modified-Since")
	r := mirror.Passed{Method: http.MethodGet, Target: f.request.Target}
	isProven := digestOfName(f.options, f.name, own.Header) != ""
	switch tag, modified := own.Header.Get("Etag"), own.Header.Get("Last-Modified"); {
	case f.content != nil:
		r.Method, r.Body, r.Length, r.Reads = f.content.Method, bytes.NewReader(f.content.Body), int64(len(f.content.Body)), true
	case f.request.Head, isContent && (isProven || f.options.IsOfRegistry(r.Target) && own.Header[digestHeader] != nil): // a registry counts each GET as a pull
		r.Method = http.MethodHead
	case isContent && tag != "":
		h.Put("If-None-Match", tag)
	case isContent && modified != "" && !f.options.MayBeList(f.name): // an outsider's list may be shorter, and have the same date
		h.Put("If-Modified-Since", modified)
	}
	r.Fields = f.spelled(h).AsOutsiders()
	ctx, cancel := context.WithTimeout(ctx, outsiderTimeout)
	defer cancel()
	theirs, _, err := f.source.read(ctx, r)
	if err != nil {
		return mirror.ForAddressSoFar
	}
	defer theirs.Body.Close()
	equal := func(name string) bool { return theirs.Header.Get(name) == own.Header.Get(name) }
	var same bool
	switch {
	case mirror.IsFailure(theirs.StatusCode):
		return mirror.ForAddressSoFar
	case theirs.StatusCode == http.StatusNotModified:
		same = h.Has("If-None-Match") || h.Has("If-Modified-Since")
	case theirs.StatusCode != own.StatusCode, !equal("Location"):
	case !isContent, isProven, f.content != nil: // the request says what the body is
		same = true
	case r.Method == http.MethodHead, confirmed:
		same = equal("Etag") && equal("Last-Modified") && equal(digestHeader)
	default:
		start, whole := peekStart(theirs, bodies.Short)
		if ctx.Err() != nil {
			return mirror.ForAddressSoFar
		}
		same = (whole || len(start) == bodies.Short && theirs.ContentLength == own.ContentLength) && beginsWith(own, start)
	}
	if same {
		return mirror.ForOutsiders
	}
	return mirror.ForAddress
}

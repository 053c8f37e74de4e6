package upstream

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
)

// A response that forbids its reuse may be a ticket, unless a fact says otherwise. This file finds those
// facts: that the response is older than its request, and that it comes a second time.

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

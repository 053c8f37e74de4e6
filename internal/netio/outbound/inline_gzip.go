package outbound

import (
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/base/gunzip"
)

// asksForGzip reports whether an [http.Transport] would ask for gzip of its own accord, and unpack the response.
func (t *Inline) asksForGzip(req *http.Request) bool {
	callerChooses := req.Header.Get("Accept-Encoding") != "" || req.Header.Get("Range") != ""
	return !t.rest.DisableCompression && !callerChooses && req.Method != http.MethodHead
}

// withGzip returns a copy, because a transport must not change its request.
func withGzip(req *http.Request) *http.Request {
	out := *req
	out.Header = make(http.Header, len(req.Header)+1)
	maps.Copy(out.Header, req.Header)
	out.Header["Accept-Encoding"] = []string{"gzip"}
	return &out
}

func unpack(resp *http.Response) {
	if resp.Body == http.NoBody || !strings.EqualFold(resp.Header.Get("Content-Encoding"), "gzip") {
		return
	}
	delete(resp.Header, "Content-Encoding")
	delete(resp.Header, "Content-Length")
	resp.Body, resp.ContentLength, resp.Uncompressed = &gzipBody{gunzip.NewReader(resp.Body), resp.Body}, -1, true
}

type gzipBody struct {
	io.Reader
	io.Closer
}

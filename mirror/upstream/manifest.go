package upstream

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
)

const digestHeader = "Docker-Content-Digest"

// ask makes the request of a fetch. It first checks a held manifest or blob of a container registry with HEAD, because
// registries count each GET of a manifest against a quota of pulls, even a conditional one, and some ignore conditions.
func (s *Source) ask(ctx context.Context, f *fetch) (resp *http.Response, detach func() bool, err error) {
	target, h := f.request.Target, f.spelled(f.header())
	if f.ticket != nil && f.ticket.Implied != nil {
		return impliedResponse(f.ticket.Implied), func() bool { return false }, nil
	}
	if c := f.content; c != nil {
		return s.read(ctx, mirror.Passed{Method: c.Method, Target: target, Fields: h, Body: bytes.NewReader(c.Body), Length: int64(len(c.Body)), Reads: true})
	}
	if f.request.Head {
		return s.read(ctx, mirror.Passed{Method: http.MethodHead, Target: target, Fields: h})
	}
	if f.isConfirmedByHead() {
		if resp, detach, err = s.read(ctx, mirror.Passed{Method: http.MethodHead, Target: target, Fields: slices.Clone(h)}); err != nil {
			return nil, nil, err
		}
		if resp.StatusCode == http.StatusOK && f.namesHeld(resp.Header) || f.holdsProven(resp) {
			resp.StatusCode, f.conditional = http.StatusNotModified, true
		}
		if resp.StatusCode == http.StatusNotModified || mirror.Fails(resp) {
			resp.ContentLength = 0
			return resp, detach, nil
		}
		detach()
		resp.Body.Close()
	}
	resp, detach, err = s.read(ctx, mirror.Passed{Method: http.MethodGet, Target: target, Fields: h})
	if err == nil && f.holdsProven(resp) { // so the body stays unread
		resp.StatusCode, f.conditional = http.StatusNotModified, true
	}
	return resp, detach, err
}

// holdsProven reports whether the digest in the URL says that a response has the held bytes. Many stores of such files
// send no validator. The length tells the file from a page that asks for a login.
func (f *fetch) holdsProven(resp *http.Response) bool {
	return f.held != nil && f.heldHead.Status == http.StatusOK && resp.StatusCode == http.StatusOK &&
		digestOfName(f.options, f.name, resp.Header) != "" && resp.ContentLength == f.merged(nil).ContentLength
}

func impliedResponse(r *mirror.Implied) *http.Response {
	return &http.Response{StatusCode: http.StatusOK, Header: r.Header.Clone(), ContentLength: int64(len(r.Body)), Body: io.NopCloser(bytes.NewReader(r.Body))}
}

// isConfirmedByHead reports whether the held response is a manifest or a blob that a HEAD can confirm.
func (f *fetch) isConfirmedByHead() bool {
	if f.held == nil || f.heldHead.Status != http.StatusOK || f.plain && f.heldHead.Packed {
		return false
	}
	path, _, _ := strings.Cut(f.request.Target, "?")
	part := repositoryPath.FindStringSubmatch(path)
	if part != nil && part[3] == "blobs" {
		return digestOfName(f.options, f.name, nil) != ""
	}
	return part != nil && part[3] == "manifests" && (f.heldHead.ETag != "" || f.heldHead.Get(digestHeader) != "")
}

// namesHeld reports whether these headers describe the held manifest or blob.
func (f *fetch) namesHeld(h http.Header) bool {
	if digest := f.heldHead.Get(digestHeader); digest != "" {
		return h.Get(digestHeader) == digest
	}
	return f.heldHead.ETag != "" && h.Get("Etag") == f.heldHead.ETag
}

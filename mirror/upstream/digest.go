package upstream

import (
	"cmp"
	"compress/gzip"
	_ "crypto/sha512" // for digests of that kind
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/opencontainers/go-digest"

	"github.com/edgecache/edgecache/mirror"
)

var (
	errDigest = errors.New("the body does not match the digest in its URL")
	errNoJSON = errors.New("the body is no JSON, as that of a container registry would be")
	errPage   = errors.New("the body is a page of HTML, and no blob")
)

// mostManifest is the size up to which the distribution specification has registries take a manifest.
const mostManifest = 4 << 20

// digestIn returns the digest in the fetch's URL, or "" if there is none that the node can compute.
func (f *fetch) digestIn() digest.Digest {
	return computable(f.options.DigestIn(f.request.Target))
}

func computable(text string) digest.Digest {
	if d := digest.Digest(text); d.Validate() == nil {
		return d
	}
	return ""
}

// isOpaqueBlob reports whether the fetch is for a blob whose digest has an algorithm that only its client knows.
func (f *fetch) isOpaqueBlob() bool {
	target := f.request.Target
	return f.options.DigestIn(target) != "" && f.digestIn() == "" && !mirror.IsManifest(target)
}

// checkOfRegistry returns the test for a body of a container registry with status 200. The node has
// followed redirects to any host, and the last may have shown a login page.
func (f *fetch) checkOfRegistry(h http.Header) func(*io.SectionReader) error {
	want := f.digestIn()
	signed := strings.HasSuffix(mirror.MediaType(h), "+prettyjws") // the digest of Docker's first format leaves out the signatures
	return func(body *io.SectionReader) error {
		if want != "" && !signed {
			return checkDigest(want, h, body)
		}
		if f.isOpaqueBlob() {
			return checkNoPage(h, body)
		}
		if mirror.IsGzip(h) {
			return checkJSON(unpacked(body))
		}
		return checkJSON(body)
	}
}

func checkDigest(want digest.Digest, h http.Header, body *io.SectionReader) error {
	if matches(want, body) || mirror.IsGzip(h) && matches(want, unpacked(body)) {
		return nil
	}
	return errDigest
}

// checkNoPage refuses a body that the server calls HTML, and that is HTML. A registry gives all blobs a binary type.
func checkNoPage(h http.Header, body *io.SectionReader) error {
	var plain io.Reader = body
	if mirror.IsGzip(h) {
		plain = unpacked(body)
	}
	start, _ := io.ReadAll(io.LimitReader(plain, sniffed))
	if isHTML(mirror.MediaType(h)) && markup.Match(start) {
		return errPage
	}
	return nil
}

func matches(want digest.Digest, body io.Reader) bool {
	got, err := want.Algorithm().FromReader(body)
	return err == nil && got == want
}

func checkJSON(body io.Reader) error {
	limited := &io.LimitedReader{R: body, N: mostManifest + 1}
	if whole, _ := isOneJSON(limited); !whole && limited.N > 0 {
		return errNoJSON
	}
	return nil
}

// unpacked reads a packed body from its start. One that is no gzip is empty.
func unpacked(body *io.SectionReader) io.Reader {
	z, err := gzip.NewReader(io.NewSectionReader(body, 0, body.Size()))
	if err != nil {
		return http.NoBody
	}
	return z
}

// nameDigest adds the digest of a manifest to its headers. Amazon's registry sends it only for HEAD,
// and the node needs it to revalidate the manifest, and to store it under that digest too.
func (f *fetch) nameDigest(resp *http.Response, document []byte) {
	isManifest := f.options.IsOfRegistry(f.request.Target) && strings.Contains(f.request.Target, "/manifests/")
	if isManifest && resp.StatusCode == http.StatusOK && len(document) > 0 && resp.Header[digestHeader] == nil && !mirror.IsGzip(resp.Header) {
		resp.Header.Set(digestHeader, cmp.Or(f.digestIn(), digest.FromBytes(document)).String())
	}
}

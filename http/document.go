package http

import (
	"net/url"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/registry"
)

// A document comes from a registry and may contain a web page. If a browser
// showed it as a page of this node, its scripts could send any request to the
// node. This policy prevents that.
const sandbox = "default-src 'none'; sandbox"

// documentTag is how the ETag of a document begins.
const documentTag = `"d`

// document answers with the document as the registry sent it, unless a filter
// rewrites it. If the request names a version, it is the document of that
// version, and otherwise the one of the record.
func (c *call) document(rec *registry.Record) error {
	version, err := versionOf(rec, c.query.Select.Version)
	if err != nil {
		return err
	}
	opening := documentTag
	if version != registry.OwnDocument {
		opening += url.QueryEscape(rec.Versions[version].Version) + "-"
	}
	doc, media, err := c.Document(rec, version)
	if err != nil {
		return err
	}
	return c.inert(media, c.tag(opening, rec.DocumentHash(version, doc)), doc)
}

// versionOf returns the index of the version whose document is wanted. want is
// the value of the parameter version, or "".
func versionOf(rec *registry.Record, want string) (int, error) {
	if want == "" || want == registry.LabelLatest && len(rec.Versions) == 0 {
		return registry.OwnDocument, nil
	}
	if want == registry.LabelLatest {
		want = rec.Latest()
	}
	version := slices.IndexFunc(rec.Versions, func(v registry.Version) bool { return v.Version == want })
	if version < 0 {
		return 0, &registry.LookupError{Name: strings.Clone(rec.Key.Name), Err: registry.ErrNoDocument}
	}
	return version, nil
}

// inert answers with bytes that come from a registry, or with status 304 if the
// client has them. The bytes must not change afterwards.
func (c *call) inert(media string, etag, doc []byte) error {
	if c.inertHead(media, etag) {
		c.raw(doc)
	}
	return nil
}

// inertHead sets the headers of such an answer, and reports whether it needs a body.
func (c *call) inertHead(media string, etag []byte) bool {
	c.setHeader(fasthttp.HeaderXContentTypeOptions, "nosniff")
	if media != typeInert {
		c.setHeader(fasthttp.HeaderContentSecurityPolicy, sandbox)
		media = inertType(media)
	}
	if c.matched(etag) {
		return false
	}
	c.ctx.Response.Header.SetContentType(media)
	return true
}

// typeInert is the media type of most documents. No browser runs scripts in it.
const typeInert = "application/json"

// inertType returns a media type that is safe to send with a document. That is
// the document's own type without parameters, or plain text if browsers could
// run scripts in the document.
func inertType(media string) string {
	media, _, _ = strings.Cut(media, ";")
	main, sub, ok := strings.Cut(strings.ToLower(strings.TrimSpace(media)), "/")
	switch {
	case !ok || strings.ContainsFunc(main+sub, notInType):
		return "application/octet-stream" // a browser would guess the type
	case main == "multipart", strings.Contains(sub, "html"), strings.Contains(sub, "script"),
		sub == "xml", sub == "xsl", strings.HasSuffix(sub, "+xml"):
		return "text/plain; charset=utf-8"
	}
	return strings.TrimSpace(media)
}

// notInType reports whether a media type cannot contain this character.
func notInType(r rune) bool {
	return r <= ' ' || r >= 0x7f || strings.ContainsRune(`()<>@,:\"/[]?=`, r)
}

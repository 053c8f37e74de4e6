package server

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"weak"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// Links are replaced on the way to each client, and entries keep the origin's bytes. So what
// one client calls the mirror never reaches another.

// A relinking is how the links in the answer to one request are replaced.
type relinking struct {
	base string // the mirror's URL as the client knows it; "": links stay as they are
	mark string // ends the ETag of such an answer, which has other bytes than the origin's; "": the body stays
	told string // the proxy's prefix, if the origin gets it too

	kept weak.Pointer[rewrites] // zero: the answer comes from no record

	withheld mirror.Fields // the client's conditions and range, which count only for a response that keeps its bytes
}

// ofProxies are the headers with which a proxy in front says how clients reach it.
const ofProxies = "X-Forwarded-Prefix, X-Forwarded-Proto"

var (
	anyMark = regexp.MustCompile(`~links[0-9a-f]{8}"`)
	// ofIndexBytes are the headers, besides ETag, that are false of an index with other links.
	ofIndexBytes = []string{"Accept-Ranges", "Content-Digest", "Content-Md5", "Digest", "Repr-Digest",
		"X-Checksum-Md5", "X-Checksum-Sha1", "X-Checksum-Sha256", "X-Goog-Hash"}
	// hasDigest matches a path that names its content.
	hasDigest = regexp.MustCompile(`[0-9a-f]{40}`)
)

// admitToSecondHost drops the credentials of a request to a second host. The client has sent them
// only because it takes that host for the origin, and without them its request is shared.
func (c *conn) admitToSecondHost() error {
	r := &c.request
	if !r.reads() {
		return refuse(http.StatusForbidden, "a second host of a mirror takes only GET and HEAD")
	}
	c.route.secondHost = true
	r.fields = slices.DeleteFunc(r.fields, func(f mirror.Field) bool { return c.setup.RoleOf(f) == mirror.RoleCredential })
	return nil
}

func noHost() *refusal {
	return malformed("Host: a name or an address expected, with or without a port")
}

// addProxyPrefix adds to the route the path below which a trusted proxy serves the port. Each of several
// proxies names its own part.
func (c *conn) addProxyPrefix(replacesLinks bool) error {
	const name = "X-Forwarded-Prefix"
	r := &c.request
	if !r.has(name) || c.route.proxy || !c.guest.FromTrustedProxy() {
		return nil
	}
	c.prefix = c.prefix[:0]
	for _, line := range r.PeekAll(name) {
		for part := range strings.SplitSeq(asString(line), ",") {
			c.prefix = append(c.prefix, strings.TrimRight(trim(part), "/")...)
		}
	}
	prefix := asString(c.prefix)
	plain := (prefix == "" || mirror.IsPath(prefix)) && strings.TrimLeft(prefix, alphanumeric+"/_-.~%@+=:") == ""
	switch {
	case !plain && replacesLinks:
		return malformed(name + ": a path without special characters expected, like /npm")
	case !plain: // the origin may know what it means
		return nil
	case replacesLinks && !r.has("X-Forwarded-Host") && !c.setup.PreserveHost:
		r.drop(name) // the origin might put it after its own host, and links would have it twice
	default:
		c.relinking.told = prefix
	}
	c.prefix = append(c.prefix, c.route.prefix...)
	c.route.prefix = asString(c.prefix)
	return nil
}

// schemeAndHost returns the beginning of the mirror's URL as the client knows it.
func (c *conn) schemeAndHost() (scheme, host string) {
	if c.inner != nil {
		return c.inner.asker.scheme, c.inner.asker.host
	}
	if host = c.request.get("Host"); host == "" {
		host = c.raw.LocalAddr().String()
	}
	if secure := c.wire != c.raw || c.request.lists("X-Forwarded-Proto", "https"); secure && !c.route.proxy {
		return "https://", host
	}
	return "http://", host
}

// askForLinks makes a request one for the origin's whole index, in a form that the mirror can read.
func (c *conn) askForLinks() error {
	r := &c.request
	for i, f := range r.fields {
		if f.Name == "If-Match" {
			r.fields[i].Value = anyMark.ReplaceAllString(f.Value, `"`)
		}
	}
	scheme, host := c.schemeAndHost()
	if !isPlainHost(host) {
		return noHost()
	}
	c.scratch = append(append(append(c.scratch[:0], scheme...), host...), c.route.prefix...)
	c.relinking.base = intern(&c.lastLinks.base, c.scratch)
	coding := "identity"
	if r.fields.AcceptsGzip() {
		coding = "gzip"
	}
	c.scratch = append(append(c.scratch, coding...), c.setup.linksText...)
	sum := binary.BigEndian.AppendUint32(make([]byte, 0, crc32.Size), crc32.ChecksumIEEE(c.scratch))
	c.scratch = append(hex.AppendEncode(append(c.scratch[:0], "~links"...), sum), '"')
	mark := intern(&c.lastLinks.mark, c.scratch)
	if c.relinking.mark = mark; !r.reads() { // its conditions are the origin's to judge
		r.drop("Accept-Encoding")
		r.fields = append(r.fields, mirror.Field{Name: "Accept-Encoding", Value: coding})
		return nil
	}

	// Only an ETag with the mark shows that the client's copy has these links.
	asked := mirror.Fields{{Name: "Accept-Encoding", Value: coding}}
	for _, line := range r.PeekAll("If-None-Match") {
		for tag := range headers.Members(string(line)) {
			if open, ours := strings.CutSuffix(tag, mark); ours {
				asked = append(asked, mirror.Field{Name: "If-None-Match", Value: open + `"`})
			}
		}
	}
	r.fields = slices.DeleteFunc(r.fields, func(f mirror.Field) bool {
		ofBytes := f.Name == "If-Modified-Since" || f.Name == "If-None-Match" || f.Name == "If-Range" || f.Name == "Range" && isOfBytes(f.Value)
		if ofBytes {
			c.relinking.withheld = append(c.relinking.withheld, f)
		}
		return ofBytes || f.Name == "Accept-Encoding"
	})
	r.fields = append(r.fields, asked...)
	return nil
}

// intern returns a text as a string, and allocates only if it differs from the last.
func intern(last *string, text []byte) string {
	if *last != string(text) {
		*last = string(text)
	}
	return *last
}

// keepBytes undoes askForLinks for the body, once the response is known to be no index.
func (c *conn) keepBytes() {
	if r := &c.request; c.relinking.mark != "" && r.reads() {
		r.drop("If-None-Match")
		r.fields = append(r.fields, c.relinking.withheld...)
	}
	c.relinking.mark, c.relinking.withheld = "", nil
}

// keepBytesUnlessIndex is keepBytes for a response that is not stored. A 304 confirms an ETag that had the mark.
func (c *conn) keepBytesUnlessIndex(resp *outbound.Reply) {
	if c.relinking.mark != "" && resp.StatusCode != http.StatusNotModified && !c.setup.isIndex(c.request.target, resp.Response().Header) {
		c.keepBytes()
	}
}

// sendRanged passes a request with its withheld range. If that brings a part of an index, it asks for the whole.
func (c *conn) sendRanged(ctx context.Context, whole mirror.Passed) (*outbound.Reply, error) {
	withheld := c.relinking.withheld
	if withheld.Values("Range") == nil {
		return c.setup.upstream.Pass(ctx, whole)
	}
	ranged := whole
	ranged.Fields = slices.Clip(whole.Fields)
	for _, f := range withheld.Clone() {
		if f.Name == "Range" || f.Name == "If-Range" {
			ranged.Fields = append(ranged.Fields, f)
		}
	}
	resp, err := c.setup.upstream.Pass(ctx, ranged)
	if err != nil || resp.StatusCode != http.StatusPartialContent || !c.setup.isIndex(whole.Target, resp.Response().Header) {
		return resp, err
	}
	resp.Body().Close()
	return c.setup.upstream.Pass(ctx, whole)
}

// relinks reports whether the body of the answer that has begun must go through [conn.relinked].
func (c *conn) relinks() bool {
	switch c.status {
	case http.StatusOK, http.StatusCreated, http.StatusAccepted, http.StatusNotModified:
		return c.relinking.mark != ""
	}
	return false
}

// relinked returns an index for the client and its length, and makes the head that has begun true of them.
// The caller must call done after sending the body.
func (c *conn) relinked(body io.Reader, length int64) (_ io.Reader, _ int64, done func()) {
	if c.status != http.StatusNotModified && length == 0 {
		return body, length, func() {}
	}
	return c.replaced(body, length, c.relinkIndexHead())
}

// relinkIndexHead makes the head that has begun true of a body with the client's links, and reports whether that has gzip.
func (c *conn) relinkIndexHead() (packed bool) {
	c.indexHead, c.out = append(c.indexHead[:0], c.out...), c.out[:0]
	for line := range strings.Lines(asString(c.indexHead)) {
		switch name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": "); {
		case name == "Etag" && strings.HasSuffix(value, `"`):
			c.out = append(append(append(c.out, line[:len(line)-len("\"\r\n")]...), c.relinking.mark...), "\r\n"...)
		case name != "Etag" && !slices.Contains(ofIndexBytes, name):
			c.out, packed = append(c.out, line...), packed || name == "Content-Encoding" // an index has no other than gzip
		}
	}
	c.line("Vary", ofProxies)
	return packed
}

// isIndex reports whether a response is JSON, HTML or YAML, and nothing says that clients check its bytes.
func (s *setup) isIndex(target string, h http.Header) bool {
	file, _, _ := strings.Cut(target, "?")
	mediaType, _, _ := strings.Cut(strings.ToLower(h.Get("Content-Type")), ";")
	text := slices.ContainsFunc([]string{"json", "html", "yaml", "yml"}, func(format string) bool {
		return strings.HasSuffix(trim(mediaType), format) || path.Ext(file) == "."+format
	})
	readable := h["Content-Encoding"] == nil || mirror.IsGzip(h)
	archive := path.Ext(file) == ".gz" || path.Ext(file) == ".tgz"
	directives := strings.ToLower(strings.Join(h["Cache-Control"], ","))
	// An API describes a commit under its hash, and Gitea says no-transform of all that it sends.
	private := strings.Contains(directives, "private")
	needsLinks := s.ContentOf(target) == mirror.ContentIndex || private && strings.HasSuffix(trim(mediaType), "json")
	forbidden := strings.Contains(directives, "no-transform") && !needsLinks
	namesBytes := hasDigest.MatchString(file) && !private
	signed := h["Signature"] != nil || h["Docker-Content-Digest"] != nil
	manifest := strings.Contains(mediaType, "/vnd.oci.") || strings.Contains(mediaType, "/vnd.docker.")
	return text && readable && !archive && !forbidden && !signed && !manifest && !namesBytes
}

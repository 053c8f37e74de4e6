package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
	"weak"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

// Links are replaced on the way to each client, and entries keep the origin's bytes. So what
// one client calls the mirror never reaches another.

// A relinking is how the links in the answer to one request are replaced.
type relinking struct {
	*transaction
	response *responseHead

	base string // the mirror's URL as the client knows it; "": links stay as they are
	mark string // ends the ETag of such an answer, which has other bytes than the origin's; "": the body stays
	told string // the proxy's prefix, if the origin gets it too

	kept weak.Pointer[rewrites] // zero: the answer comes from no record

	withheld mirror.Fields // the client's conditions and range, which count only for a response that keeps its bytes

	// These outlast the request, so that the next one allocates nothing.
	prefix, indexHead, sumTarget []byte
	lastBase, lastMark           string
}

func (l *relinking) reset() {
	l.base, l.mark, l.told, l.kept, l.withheld = "", "", "", weak.Pointer[rewrites]{}, nil
}

// An endpoint tells how a client has reached the mirror.
type endpoint interface {
	schemeAndHost() (scheme, host string)
	localHost() string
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
func (l *relinking) admitToSecondHost() error {
	r := &l.request
	if !r.reads() {
		return refuse(http.StatusForbidden, "a second host of a mirror takes only GET and HEAD")
	}
	l.route.secondHost = true
	r.fields = slices.DeleteFunc(r.fields, func(f mirror.Field) bool { return l.setup.RoleOf(f) == mirror.RoleCredential })
	return nil
}

func noHost() *refusal {
	return malformed("Host: a name or an address expected, with or without a port")
}

// addProxyPrefix adds to the route the path below which a trusted proxy serves the port. Each of several
// proxies names its own part.
func (l *relinking) addProxyPrefix(guest access.Guest, replacesLinks bool) error {
	const name = "X-Forwarded-Prefix"
	r := &l.request
	if !r.has(name) || l.route.proxy || !guest.FromTrustedProxy() {
		return nil
	}
	l.prefix = l.prefix[:0]
	for _, line := range r.PeekAll(name) {
		for part := range strings.SplitSeq(asString(line), ",") {
			l.prefix = append(l.prefix, strings.TrimRight(trim(part), "/")...)
		}
	}
	prefix := asString(l.prefix)
	plain := (prefix == "" || mirror.IsPath(prefix)) && strings.TrimLeft(prefix, alphanumeric+"/_-.~%@+=:") == ""
	switch {
	case !plain && replacesLinks:
		return malformed(name + ": a path without special characters expected, like /npm")
	case !plain: // the origin may know what it means
		return nil
	case replacesLinks && !r.has("X-Forwarded-Host") && !l.setup.PreserveHost:
		r.drop(name) // the origin might put it after its own host, and links would have it twice
	default:
		l.told = prefix
	}
	l.prefix = append(l.prefix, l.route.prefix...)
	l.route.prefix = asString(l.prefix)
	return nil
}

// schemeAndHost returns the beginning of the mirror's URL as the client knows it.
func (c *conn) schemeAndHost() (scheme, host string) {
	if c.inner != nil {
		return c.inner.asker.scheme, c.inner.asker.host
	}
	if host = c.request.get("Host"); host == "" {
		host = c.localHost()
	}
	if secure := c.wire != c.raw || c.request.lists("X-Forwarded-Proto", "https"); secure && !c.route.proxy {
		return "https://", host
	}
	return "http://", host
}

func (c *conn) localHost() string { return c.raw.LocalAddr().String() }

// askForLinks makes a request one for the origin's whole index, in a form that the mirror can read.
func (l *relinking) askForLinks(at endpoint) error {
	r := &l.request
	for i, f := range r.fields {
		if f.Name == "If-Match" {
			r.fields[i].Value = anyMark.ReplaceAllString(f.Value, `"`)
		}
	}
	scheme, host := at.schemeAndHost()
	if !isPlainHost(host) {
		return noHost()
	}
	l.scratch = append(append(append(l.scratch[:0], scheme...), host...), l.route.prefix...)
	l.base = intern(&l.lastBase, l.scratch)
	coding := "identity"
	if r.fields.AcceptsGzip() {
		coding = "gzip"
	}
	l.scratch = append(append(l.scratch, coding...), l.setup.linksText...)
	sum := binary.BigEndian.AppendUint32(make([]byte, 0, crc32.Size), crc32.ChecksumIEEE(l.scratch))
	l.scratch = append(hex.AppendEncode(append(l.scratch[:0], "~links"...), sum), '"')
	mark := intern(&l.lastMark, l.scratch)
	if l.mark = mark; !r.reads() { // its conditions are the origin's to judge
		r.replace("Accept-Encoding", coding)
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
			l.withheld = append(l.withheld, f)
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
func (l *relinking) keepBytes() {
	if r := &l.request; l.mark != "" && r.reads() {
		r.drop("If-None-Match")
		r.fields = append(r.fields, l.withheld...)
	}
	l.mark, l.withheld = "", nil
}

// keepBytesUnlessIndex is keepBytes for a response that is not stored. A 304 confirms an ETag that had the mark.
func (l *relinking) keepBytesUnlessIndex(resp *outbound.Reply) {
	if l.mark != "" && resp.StatusCode != http.StatusNotModified && !l.setup.isIndex(l.request.target, resp.Response().Header) {
		l.keepBytes()
	}
}

// passRanged passes a request with its withheld range. If that brings a part of an index, it asks for the whole.
func (s *setup) passRanged(ctx context.Context, whole mirror.Passed, withheld mirror.Fields) (*outbound.Reply, error) {
	if withheld.Values("Range") == nil {
		return s.upstream.Pass(ctx, whole)
	}
	ranged := whole
	ranged.Fields = slices.Clone(whole.Fields)
	for _, f := range withheld.Clone() {
		if f.Name == "Range" || f.Name == "If-Range" {
			ranged.Fields = append(ranged.Fields, f)
		}
	}
	resp, err := s.upstream.Pass(ctx, ranged)
	if err != nil {
		return nil, err
	}
	// These two answers lack the type of the body. An index may end later for the client than it does at the origin.
	isPart, header := resp.StatusCode == http.StatusPartialContent, resp.Response().Header
	untyped := resp.StatusCode == http.StatusRequestedRangeNotSatisfiable || isPart && mirror.MediaType(header) == "multipart/byteranges"
	if !untyped && (!isPart || !s.isIndex(whole.Target, header)) {
		return resp, nil
	}
	all, err := s.upstream.Pass(ctx, whole)
	if err == nil && untyped && all.StatusCode == http.StatusOK && !s.isIndex(whole.Target, all.Response().Header) {
		resp, all = all, resp
	}
	resp.Body().Close()
	return all, err
}

// relinks reports whether the body of the answer that has begun must go through [relinking.relinked].
func (l *relinking) relinks() bool {
	switch l.response.status {
	case http.StatusOK, http.StatusCreated, http.StatusAccepted, http.StatusNotModified:
		return l.mark != ""
	}
	return false
}

// relinkIndexHead makes the head that has begun true of a body with the client's links, and reports whether that has gzip, and is JSON.
func (l *relinking) relinkIndexHead() (packed, json bool) {
	contentType := ""
	l.indexHead, l.response.out = append(l.indexHead[:0], l.response.out...), l.response.out[:0]
	for line := range strings.Lines(asString(l.indexHead)) {
		switch name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": "); {
		case name == "Etag" && strings.HasSuffix(value, `"`):
			l.response.out = append(append(append(l.response.out, line[:len(line)-len("\"\r\n")]...), l.mark...), "\r\n"...)
		case name != "Etag" && !slices.Contains(ofIndexBytes, name):
			l.response.out, packed = append(l.response.out, line...), packed || name == "Content-Encoding" // an index has no other than gzip
			if sameName(name, "Content-Type") {
				contentType = value
			}
		}
	}
	l.response.line("Vary", ofProxies)
	return packed, holdsJSON(l.request.target, contentType)
}

// isIndex reports whether a response is JSON, HTML or YAML, and nothing says that clients check its bytes.
func (s *setup) isIndex(target string, h http.Header) bool {
	file, _, _ := strings.Cut(target, "?")
	mediaType, _, _ := strings.Cut(strings.ToLower(h.Get("Content-Type")), ";")
	text := s.relinksFormat(target, formatOf(target, mediaType))
	readable := h["Content-Encoding"] == nil || mirror.IsGzip(h)
	archive := path.Ext(file) == ".gz" || path.Ext(file) == ".tgz"
	directives := strings.ToLower(strings.Join(h["Cache-Control"], ","))
	// An API describes a commit under its hash, and Gitea says no-transform of all that it sends.
	private := strings.Contains(directives, "private")
	needsLinks := s.ContentOf(target) == mirror.ContentIndex || private && strings.HasSuffix(trim(mediaType), "json")
	forbidden := strings.Contains(directives, "no-transform") && !needsLinks
	namesBytes := hasDigest.MatchString(file) && !private
	signed := h["Signature"] != nil || h["Docker-Content-Digest"] != nil
	return text && readable && !archive && !forbidden && !signed && !isManifest(mediaType) && !namesBytes
}

// relinksFormat reports whether links are replaced in a result of [formatOf], at a target that has such a rule.
func (s *setup) relinksFormat(target, format string) bool {
	return format == "json" || format != "" && (!s.Rule(target).OnlyJSON || s.ContentOf(target) == mirror.ContentIndex)
}

var linkedFormats = []string{"json", "html", "yaml", "yml"}

// formatOf returns the one of linkedFormats that a body's type names, or else its path, or "". Reads and writes must agree on it.
func formatOf(target, contentType string) string {
	mediaType, _, _ := strings.Cut(contentType, ";")
	mediaType = trim(mediaType)
	for _, format := range linkedFormats {
		if sameName(mediaType[max(len(mediaType)-len(format), 0):], format) {
			return format
		}
	}
	file, _, _ := strings.Cut(target, "?")
	if ending := strings.TrimPrefix(path.Ext(file), "."); slices.Contains(linkedFormats, ending) {
		return ending
	}
	return ""
}

func holdsJSON(target, contentType string) bool { return formatOf(target, contentType) == "json" }

// isManifest reports whether a type is that of a container image's JSON, which is known by its digest.
func isManifest(contentType string) bool {
	return strings.Contains(contentType, "/vnd.oci.") || strings.Contains(contentType, "/vnd.docker.")
}

// relinkHead makes the references in the head that has begun lead to the mirror as this client knows it.
// A client that followed one to the origin would pass the cache, and take its token of the node along.
func (l *relinking) relinkHead(at endpoint) {
	if !bytes.Contains(l.response.out, []byte("Location: ")) && !bytes.Contains(l.response.out, []byte("Link: ")) {
		return
	}
	lines := string(l.response.out)
	l.response.out = l.response.out[:0]
	for line := range strings.Lines(lines) {
		switch name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": "); {
		case name == "Location" && mirror.IsPath(value): // the source has made it a path of the mirror
			l.response.line(name, l.linkTo(value))
		case name == "Location" && l.base == "": // a handler may send the client to the origin
			l.response.out = append(l.response.out, line...)
		case name == "Location", name == "Content-Location", name == "Operation-Location":
			l.response.line(name, l.relink(at, value))
		case name == "Link":
			l.response.line(name, replaceTargets(value, func(ref string) string { return l.relink(at, ref) }))
		default:
			l.response.out = append(l.response.out, line...)
		}
	}
	if asString(l.response.out) != lines {
		l.response.line("Vary", ofProxies)
	}
}

// relink returns what the client gets for a reference that the origin has written. A whole URL stays
// whole, because many clients of APIs resolve no other.
func (l *relinking) relink(at endpoint, ref string) string {
	if mirror.IsPath(ref) {
		for _, site := range l.setup.sites {
			if path, ok := mirror.CutBase(ref, site.Path); ok && site.Root == "" && mirror.IsPath(path) {
				return l.linkTo(path)
			}
		}
	}
	link, rest, ok := mirror.CutLink(ref, l.replacedLinks())
	if !ok {
		return ref
	}
	scheme, host := at.schemeAndHost()
	if !isPlainHost(host) {
		scheme, host = "http://", at.localHost()
	}
	return scheme + host + l.route.prefix + link.Path + rest
}

// replacedLinks returns the base URLs that lead to the mirror in the present answer. Those of second
// hosts need a rule, and stay in the answer to a write, where they may be meant for an upload.
func (l *relinking) replacedLinks() []mirror.Link {
	if l.base != "" && l.request.reads() {
		return l.setup.links
	}
	return l.setup.originLinks
}

// linkTo returns the reference by which the client reaches a path of the mirror.
func (l *relinking) linkTo(path string) string {
	if l.route.proxy { // the request may have been for a second host
		return "http://" + l.request.get("Host") + l.route.prefix + path
	}
	if told := l.told; told != "" { // the origin may have added the proxy's prefix itself
		if rest, ok := mirror.CutBase(path, told); ok {
			path = rest
		}
	}
	return l.route.prefix + path
}

// replaceTargets changes the references of a header Link (RFC 8288), and nothing in its parameters.
func replaceTargets(value string, replace func(ref string) string) string {
	var out strings.Builder
	done, quoted := 0, false
	for i := 0; i < len(value); i++ {
		switch b := value[i]; {
		case b == '\\' && quoted:
			i++
		case b == '"':
			quoted = !quoted
		case b == '<' && !quoted:
			ref, _, _ := strings.Cut(value[i+1:], ">")
			out.WriteString(value[done:i+1] + replace(ref))
			i += len(ref)
			done = i + 1
		}
	}
	return out.String() + value[done:]
}

// Go asks its proxy for /sumdb/NAME/supported, and goes to the checksum database NAME itself unless that
// succeeds. So a mirror that has NAME among its second hosts stands for that database, whatever its origin does.

// sumDB returns the second host whose checksum database a request reads, and the path in that database, or "".
func (s *setup) sumDB(r *request) (_ mirror.Site, path string) {
	named, ok := strings.CutPrefix(r.target, "/sumdb/")
	if !ok || !r.reads() || s.ContentOf(r.target) != mirror.ContentFile {
		return mirror.Site{}, ""
	}
	for _, site := range s.sites {
		onHost, isHost := mirror.CutBase(named, site.Host)
		if path, below := mirror.CutBase(onHost, site.Path); site.Root != "" && isHost && below {
			return site, path
		}
	}
	return mirror.Site{}, ""
}

// leadToSumDB makes a read of a checksum database one of its second host.
func (l *relinking) leadToSumDB() {
	if site, path := l.setup.sumDB(&l.request); path == "/latest" || strings.HasPrefix(path, "/lookup/") || strings.HasPrefix(path, "/tile/") {
		l.sumTarget = append(append(append(l.sumTarget[:0], site.Root...), site.Path...), path...)
		l.request.target = asString(l.sumTarget)
	}
}

func (s *setup) probesSumDB(r *request) bool {
	_, path := s.sumDB(r)
	return path == "/supported"
}

func (c *conn) confirmSumDB() {
	c.count(traffic.Local)
	c.begin(http.StatusOK)
	c.line("Date", time.Now().UTC().Format(http.TimeFormat))
	c.finish(nil)
}

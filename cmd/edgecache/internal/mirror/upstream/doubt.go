package upstream

import (
	"bytes"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
)

// A maintenance page, a captive proxy or a broken gateway answers in the origin's name, often with status 200.
// Where a rule says that a path holds content, the node can tell, and a good copy does not give way.

// A doubt says how far a response is from what its path holds.
type doubt uint8

const (
	noDoubt   doubt = iota
	unlikely        // it is stored, but is fresh for unlikelyTTL at most
	doubtful        // only its client gets it, and the copy stays
	noPackage       // it counts as a failure of the origin, so the client gets the copy
)

const unlikelyTTL = time.Minute

// doubtOf judges a response that is no failure. stored says whether its headers would have it stored.
func (f *fetch) doubtOf(resp *http.Response, stored bool) doubt {
	kind := f.options.ContentOf(f.request.Target)
	hasCopy := f.held != nil && f.heldHead.Status == http.StatusOK
	switch status := resp.StatusCode; {
	case kind == mirror.ContentNone:
		return noDoubt
	case saysNothing(status) && (hasCopy || !stored):
		return doubtful
	case status != http.StatusOK, f.options.IsOfRegistry(f.request.Target): // see [fetch.checkOfRegistry]
		return noDoubt
	}
	asked, _, _ := strings.Cut(f.request.Target, "?")
	mediaType := mirror.MediaType(resp.Header)
	if kind == mirror.ContentFile && mirror.IsPackage(asked) {
		if start, _ := peekStart(resp, sniffed); isEmpty(resp) || beginsPage(start, mediaType) {
			return noPackage
		}
		return noDoubt
	}
	strayPage := isHTML(mediaType) && !strings.HasSuffix(asked, "/") && !strings.Contains(path.Ext(asked), "htm") && !f.names(mediaType)
	strayVoid := !hasValidator(resp.Header) && isEmpty(resp)
	switch {
	case hasCopy && f.changesType(resp.Header):
		return doubtful
	case strayPage && slices.Contains([]string{".json", ".xml", ".yaml"}, path.Ext(asked)), strayPage && f.names("application/json"):
		return doubtOfPage(resp) // another member may have the copy
	case strayVoid && mediaType != "text/plain" && (hasCopy && len(f.held.Document) > 0 || kind == mirror.ContentIndex): // Go's list of versions may be empty
		return doubtful
	case kind == mirror.ContentFile && (strayPage || strayVoid):
		return unlikely
	}
	return noDoubt
}

// doubtOfPage is for data that is called HTML, as a web server calls each index.html.
func doubtOfPage(resp *http.Response) doubt {
	if start, _ := peekStart(resp, sniffed); markup.Match(start) {
		return doubtful
	}
	return noDoubt
}

// saysNothing reports whether a status neither gives a resource, nor withdraws it.
func saysNothing(status int) bool {
	gives := status == http.StatusOK || status == http.StatusNonAuthoritativeInfo
	barred := status == http.StatusPaymentRequired || status == http.StatusLocked
	return !gives && !barred && !mirror.IsRefusal(status) && !mirror.IsRedirect(status) && !mirror.IsFailure(status)
}

// changesType reports whether a response has another media type than the copy, without a sign that the
// origin means it. Without these signs, a copy would never follow a real change.
func (f *fetch) changesType(h http.Header) bool {
	before, now := mirror.MediaType(f.heldHead.Header()), mirror.MediaType(h)
	wasEmpty := len(f.held.Document) == 0 && f.heldHead.Body.ID == ""
	switch {
	case before == now, wasEmpty, isHTML(before) && !f.names(before):
		return false
	case isHTML(now):
		return true
	}
	return !f.names(now) && !hasValidator(h)
}

// names reports whether the request's Accept has a media type, and not only a wildcard for it.
func (f *fetch) names(mediaType string) bool {
	accepted := slices.Concat(f.request.Header["Accept"], f.ticket.Fields().Values("Accept"))
	return mediaType != "" && strings.Contains(strings.ToLower(strings.Join(accepted, ",")), mediaType)
}

func isHTML(mediaType string) bool {
	return mediaType == "text/html" || mediaType == "application/xhtml+xml"
}

func hasValidator(h http.Header) bool { return h["Etag"] != nil || h["Last-Modified"] != nil }

func isEmpty(resp *http.Response) bool {
	if resp.ContentLength >= 0 {
		return resp.ContentLength == 0
	}
	start, whole := peekStart(resp, 1)
	return whole && len(start) == 0
}

// sniffed is how many bytes tell a page from a package.
const sniffed = 512

var (
	markup = regexp.MustCompile(`(?is)^\x{feff}?\s*(<\?xml.*?>\s*)?(<!--.*?-->\s*)*<(!doctype html|html|head|body|title|meta|script|h1|div|p)[\s>]`)
	// ofTextPackage is how the few packages that are text begin: XML, JSON, a checksum, a go.mod, or a wheel's metadata.
	ofTextPackage = regexp.MustCompile(`^\x{feff}?\s*(<\?xml|<!--|<project|<package|\{|[0-9a-f]{40}|module |//|Metadata-Version)`)
)

// beginsPage goes by the bytes first, because PHP calls all files HTML, and nginx gives a page the type of its URL.
func beginsPage(start []byte, mediaType string) bool {
	isText := len(bytes.TrimSpace(start)) > 0 && strings.HasPrefix(http.DetectContentType(start), "text/")
	return markup.Match(start) || isHTML(mediaType) && isText && !ofTextPackage.Match(start)
}

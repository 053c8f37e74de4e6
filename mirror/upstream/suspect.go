package upstream

import (
	"bytes"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// A maintenance page, a captive proxy or a broken gateway answers in the origin's name, often with status 200.
// Where a rule says that a path holds content, the node can tell, and a good copy does not give way.

// A suspicion says how far a response is from what its path holds.
type suspicion uint8

const (
	noSuspicion suspicion = iota
	unlikely              // it is stored, but is fresh for unlikelyTTL at most
	suspect               // only its client gets it, and the copy stays
	noPackage             // it counts as a failure of the origin, so the client gets the copy
)

const unlikelyTTL = time.Minute

// suspicionOf judges a response that is no failure. stored says whether its headers would have it stored.
func (f *fetch) suspicionOf(resp *http.Response, stored bool) suspicion {
	kind := f.options.ContentOf(f.request.Target)
	hasCopy := f.held != nil && f.heldHead.Status == http.StatusOK
	switch status := resp.StatusCode; {
	case !stored && faultsRequest(status): // on any path, or one client's overlong header would cost all their copy
		return suspect
	case kind == mirror.ContentNone:
		return noSuspicion
	case saysNothing(status) && (hasCopy || !stored):
		return suspect
	case status != http.StatusOK, f.options.IsOfRegistry(f.request.Target): // see [fetch.checkOfRegistry]
		return noSuspicion
	}
	asked, _, _ := strings.Cut(f.request.Target, "?")
	mediaType := mirror.MediaType(resp.Header)
	isPackage := kind == mirror.ContentFile && mirror.IsPackage(asked)
	switch {
	case f.request.Head && isPackage && isHTML(mediaType): // no body shows what that is
		return suspect
	case f.request.Head:
		return noSuspicion
	case isPackage:
		if start, _ := peekStart(resp, sniffed); isEmpty(resp) || beginsPage(start, mediaType) {
			return noPackage
		}
		return noSuspicion
	}
	void := !hasValidator(resp.Header) && isEmpty(resp)
	hadText := hasCopy && (len(f.held.Document) > 0 || f.heldHead.Body.ID != "")
	switch {
	case hasCopy && f.changesType(resp.Header):
		return suspect
	case isHTML(mediaType) && f.isStrayPage(resp, kind, asked): // even without a copy, since another member may have one
		return suspect
	case void && mediaType != "text/plain" && (hadText || kind == mirror.ContentIndex): // Go's list of versions may be empty
		return suspect
	case void && kind == mirror.ContentFile:
		return unlikely
	}
	return noSuspicion
}

// isStrayPage reports whether what the origin calls HTML is a page, and not one that the client has asked for.
func (f *fetch) isStrayPage(resp *http.Response, kind mirror.ContentKind, asked string) bool {
	if f.names("application/vnd.pypi.simple") {
		page, whole := peek(resp, longestNotice)
		return whole && !listsProject(page, path.Base(asked))
	}
	end := path.Ext(asked)
	mayBePage := strings.HasSuffix(asked, "/") || strings.Contains(end, "htm") || end == ".php" || f.names("text/html")
	isData := kind == mirror.ContentFile || end == ".json" || end == ".yaml" || f.names("application/json")
	if mayBePage || !isData {
		return false
	}
	start, _ := peekStart(resp, sniffed)
	return markup.Match(start) // PHP calls all files HTML
}

// longestNotice bounds a page that may only say that an index is away.
const longestNotice = 64 << 10

var (
	ofProject = regexp.MustCompile(`(?i)\.(whl|tar\.gz|tar\.bz2|zip|egg)\b|pypi:|links for |index of |listing for `)
	shownText = regexp.MustCompile(`(^|>)\s*\pL`)
)

// listsProject reports whether a page may be that of a Python project, even of one that has no files left.
func listsProject(page []byte, name string) bool {
	isRoot := name == "/" || strings.HasSuffix(name, "simple")
	return isRoot || ofProject.Match(page) || !shownText.Match(page) || bytes.Contains(page, []byte(">"+name+"<"))
}

// saysNothing reports whether a status neither gives a resource, nor withdraws it.
func saysNothing(status int) bool {
	gives := status == http.StatusOK || status == http.StatusNonAuthoritativeInfo
	barred := status == http.StatusPaymentRequired || status == http.StatusLocked
	return !gives && !barred && !mirror.IsRefusal(status) && !mirror.IsRedirect(status) && !mirror.IsFailure(status)
}

// faultsRequest reports whether a status blames the form of a request, as 400, 406 and 431 do.
func faultsRequest(status int) bool {
	return status >= http.StatusBadRequest && status < http.StatusInternalServerError && saysNothing(status)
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
	accepted := slices.Concat(f.request.Header.Values("Accept"), f.ticket.Fields().Values("Accept"))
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

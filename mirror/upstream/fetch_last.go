package upstream

import (
	"bytes"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
)

// A last copy is kept against the origin's headers, by the word of a glob. So the fetch looks for the
// two signs that the origin was right after all: a secret in the body, and a header that may name the client.

// madeForCaller matches a token in JSON, that of a form, and the signature of a link.
var madeForCaller = regexp.MustCompile(`(?i)"(access|refresh|id|auth|guest|csrf)?_?token"\s*:\s*"[\w.~+/=-]{16}` +
	`|name=["']?[\w-]*(csrf|authenticity_token)|csrf_?token["']?\s*[:=]` +
	`|(signature|(\b|u0026)sig)=[\w%~+/-]{24}`)

// bearsSecret reports whether the beginning of a list or a page has something that was made for its client.
func (f *fetch) bearsSecret(resp *http.Response) bool {
	const searched = 8 << 10
	mediaType := mirror.MediaType(resp.Header)
	if !isHTML(mediaType) && !strings.HasSuffix(mediaType, "json") && f.options.ContentOf(f.request.Target) != mirror.ContentIndex {
		return false
	}
	start, _ := peekStart(resp, searched)
	return madeForCaller.Match(start) || slices.ContainsFunc(resp.Cookies(), func(c *http.Cookie) bool {
		return len(c.Value) >= leastSession && bytes.Contains(start, []byte(c.Value))
	})
}

// markLastCopy also makes a response vary by the unknown headers of the request that has fetched its body.
// An origin has no reason to name them in the Vary of what it calls private.
func (f *fetch) markLastCopy(h http.Header, confirmed bool) {
	unknown := f.options.Unknown(f.ticket.Fields())
	if confirmed {
		unknown = f.options.Unkeyed(f.heldHead.Header())
	}
	for _, name := range unknown {
		if !slices.Contains(f.options.Unkeyed(h), name) {
			h.Add("Vary", name)
		}
	}
	mirror.MarkLastCopy(h)
}

// withoutNeedlessCookies returns the head that a client gets if the response is stored. pip would send a
// cookie of the index along for each file, where it would count as a credential, and nothing would be kept.
// Browsers, and clients that have a session already, keep theirs.
func (f *fetch) withoutNeedlessCookies(resp *http.Response) *http.Response {
	if resp.Header["Set-Cookie"] == nil || !f.options.IsKnownContent(f.name) {
		return resp
	}
	sent := f.ticket.Header()
	mayLogIn := mirror.IsRedirect(resp.StatusCode) || resp.StatusCode == http.StatusUnauthorized
	if mayLogIn || sent.Has("Cookie") || strings.HasPrefix(sent.Get("User-Agent"), "Mozilla/") {
		return resp
	}
	head := &http.Response{StatusCode: resp.StatusCode, Header: resp.Header.Clone()}
	delete(head.Header, "Set-Cookie")
	return head
}

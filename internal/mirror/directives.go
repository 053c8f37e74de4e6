package mirror

import (
	"net/http"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// Directives are those of a response that count for a mirror: of a valid CDN-Cache-Control, or else of Cache-Control.
type Directives struct {
	headers.CacheControl
	ForCDNs    bool // they are from CDN-Cache-Control
	AnyPrivate bool // one of the two headers says private, even an invalid one
}

// DirectivesOf reads the headers of a response.
func DirectivesOf(h http.Header) Directives {
	d := Directives{CacheControl: headers.ParseCacheControl(h["Cache-Control"])}
	lines := h["Cdn-Cache-Control"]
	d.AnyPrivate = d.Private || headers.ParseCacheControl(lines).Private
	if targeted, valid := headers.ParseCDNCacheControl(lines); valid {
		d.CacheControl, d.ForCDNs = targeted, true
	}
	return d
}

// AreForAllVisitors reports whether visitors share a response, whatever cookies they have. On a page or its data,
// s-maxage does not say that: Next.js sends it with the pages that its middleware chooses by a cookie.
func (d Directives) AreForAllVisitors(status int, h http.Header) bool {
	if !d.ForCDNs && d.SMaxAge.Value > 0 && !isFile(h) {
		d.SMaxAge = headers.Delta{}
	}
	return d.AreForSharedCaches(status, h)
}

// AreForSharedCaches reports whether the origin has meant a response of a web site for shared caches.
// Neither public nor max-age says that, because applications put those on personal pages too.
// A style, a script or a font with Last-Modified is a file, which a browser also goes on using after a login.
func (d Directives) AreForSharedCaches(status int, h http.Header) bool {
	switch {
	case status != http.StatusOK, d.MayBePersonal(h):
		return false
	case d.SMaxAge.Present:
		return d.SMaxAge.Value > 0
	case isCodeOrFont(h) && h["Last-Modified"] != nil:
		return !d.MaxAge.Present || d.MaxAge.Value > 0
	}
	return d.MaxAge.Value > 0 && (d.ForCDNs || httpguts.HeaderValuesContainsToken(h["Cache-Control"], "immutable"))
}

// MayBePersonal reports whether the origin says that another visitor may get another response.
func (d Directives) MayBePersonal(h http.Header) bool {
	return d.AnyPrivate || d.Private || d.NoStore || d.NoCache || httpguts.HeaderValuesContainsToken(h["Vary"], "Cookie")
}

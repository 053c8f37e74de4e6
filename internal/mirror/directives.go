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

// AreForAllVisitors reports whether the origin has meant a response for shared caches, whatever cookies their clients
// have. Neither public nor max-age says that, because applications put those on personal pages too.
// A style, a script or a font with Last-Modified is a file, which a browser also goes on using after a login.
func (d Directives) AreForAllVisitors(status int, h http.Header) bool {
	if status != http.StatusOK || httpguts.HeaderValuesContainsToken(h["Vary"], "Cookie") {
		return false
	}
	switch {
	case d.AnyPrivate, d.Private, d.NoStore, d.NoCache:
		return false
	case d.SMaxAge.Present:
		return d.SMaxAge.Value > 0
	case isCodeOrFont(h) && h["Last-Modified"] != nil:
		return !d.MaxAge.Present || d.MaxAge.Value > 0
	}
	return d.MaxAge.Value > 0 && (d.ForCDNs || httpguts.HeaderValuesContainsToken(h["Cache-Control"], "immutable"))
}

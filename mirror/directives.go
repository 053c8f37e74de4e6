package mirror

import (
	"net/http"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// Directives are those of a response that count for a mirror: of a valid CDN-Cache-Control, or else of Cache-Control.
// Of Surrogate-Control, no-store counts beside them.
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
	if headers.ParseCacheControl(h["Surrogate-Control"]).NoStore { // the other headers are then meant for browsers
		d.NoStore, d.MustUnderstand = true, false
	}
	return d
}

// AreForAllVisitors reports whether visitors share a response, whatever cookies they have. The origin must call it public.
// For a page or its data that is not enough, because applications also say it of what they give to visitors without a login.
func (d Directives) AreForAllVisitors(status int, h http.Header) bool {
	public := d.Public || httpguts.HeaderValuesContainsToken(h["Cache-Control"], "public")
	return public && d.lastForAll(status, h) && (isFile(h) || d.ForCDNs || isImmutable(h))
}

// AreForSharedCaches reports whether the origin has meant a response of a web site for shared caches, although it may set a cookie.
func (d Directives) AreForSharedCaches(status int, h http.Header) bool {
	return d.AreForAllVisitors(status, h) || d.lastForAll(status, h) && (d.SMaxAge.Present || d.ForCDNs || isImmutable(h))
}

// lastForAll reports whether content has a lifetime, and nothing says that another visitor may get other content.
func (d Directives) lastForAll(status int, h http.Header) bool {
	personal := d.AnyPrivate || d.Private || d.NoStore || d.NoCache || httpguts.HeaderValuesContainsToken(h["Vary"], "Cookie")
	lasts := d.SMaxAge.Value > 0 || !d.SMaxAge.Present && d.MaxAge.Value > 0
	return status == http.StatusOK && lasts && !personal
}

func isImmutable(h http.Header) bool {
	return httpguts.HeaderValuesContainsToken(h["Cache-Control"], "immutable")
}

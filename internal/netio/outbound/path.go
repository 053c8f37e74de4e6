package outbound

import (
	"net/url"
	"regexp"
)

var unfitForPaths = regexp.MustCompile(`[^\w.~/%!$&'()*+,;=:@\[\]-]+`)

// KeepEscapes encodes the bytes of a parsed URL that no path may have. With any of them, net/url would
// decode all escapes of the path, also %2F, and so ask for another resource.
func KeepEscapes(u *url.URL) {
	u.RawPath = unfitForPaths.ReplaceAllStringFunc(u.RawPath, url.PathEscape)
}

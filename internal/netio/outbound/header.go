package outbound

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// HeaderValue returns a text without the line breaks at its end, which a YAML
// block or a variable made by echo has, and no header can carry. It reports false
// if nothing else is there, or if the rest is no valid value of a header.
func HeaderValue(text string) (string, bool) {
	value := strings.TrimRight(text, "\r\n")
	return value, httpguts.ValidHeaderFieldValue(value) && (value != "" || text == "")
}

// CheckHeader returns the mistake in an entry of the key `headers`. refused are
// the canonical names of headers that the client must set itself.
func CheckHeader(name, value string, refused ...string) error {
	switch _, valid := HeaderValue(value); {
	case slices.Contains(refused, http.CanonicalHeaderKey(name)):
		return fmt.Errorf("headers: %s cannot be set", name)
	case !httpguts.ValidHeaderFieldName(name):
		return fmt.Errorf("headers: %q is not the name of a header", name)
	case !valid:
		return fmt.Errorf("headers: the value of %s has a control character; one line expected", name)
	}
	return nil
}

// Authorize sets headers that have passed [CheckHeader], and the bearer token
// unless it is "".
func Authorize(h http.Header, headers map[string]string, token string) {
	for name, text := range headers {
		value, _ := HeaderValue(text)
		h.Set(name, value)
	}
	if token != "" {
		h.Set("Authorization", "Bearer "+token)
	}
}

// hopByHop are the headers that concern one connection or the next proxy.
var hopByHop = []string{"Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authentication-Info", "Proxy-Authorization",
	"Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}

// forAllRecipients stay even if Connection names them, which RFC 9110 forbids. Without
// them, a response for one user would look like one for all.
var forAllRecipients = []string{"Cache-Control", "Cdn-Cache-Control", "Content-Encoding", "Set-Cookie", "Surrogate-Control", "Vary"}

// HopByHop returns the canonical names of the headers that never cross a proxy.
func HopByHop() []string { return slices.Clone(hopByHop) }

// IsHopByHop reports whether a header with this canonical name never crosses a proxy.
func IsHopByHop(name string) bool { return slices.Contains(hopByHop, name) }

// IsEndToEnd reports whether a proxy passes the header with this canonical name on, unless Connection names it.
func IsEndToEnd(name string) bool { return name != "Content-Length" && !IsHopByHop(name) }

// namesNoHeader reports whether a value of Connection is one of the usual ones, which only say whether the connection lasts.
func namesNoHeader(connection string) bool {
	return connection == "keep-alive" || connection == "Keep-Alive" || connection == "close"
}

// EndToEnd removes the headers that concern one connection, and Content-Length.
func EndToEnd(h http.Header) {
	named := withNamed(nil, h["Connection"]...)
	for name := range h {
		if !IsEndToEnd(name) || named[name] {
			delete(h, name)
		}
	}
}

// WithoutHopByHop is [EndToEnd] for a list, which it changes in place.
func WithoutHopByHop(fields []headers.Field) []headers.Field {
	var named map[string]bool
	for _, f := range fields {
		if f.Name == "Connection" {
			named = withNamed(named, f.Value)
		}
	}
	return slices.DeleteFunc(fields, func(f headers.Field) bool { return !IsEndToEnd(f.Name) || named[f.Name] })
}

// withNamed adds the canonical names of the headers that the lines of Connection keep from the next hop. named may be nil.
func withNamed(named map[string]bool, connection ...string) map[string]bool {
	for name := range headers.Members(connection...) {
		if namesNoHeader(name) { // its canonical form would allocate
			continue
		}
		if name = http.CanonicalHeaderKey(name); !slices.Contains(forAllRecipients, name) {
			if named == nil {
				named = map[string]bool{}
			}
			named[name] = true
		}
	}
	return named
}

package textfile

import (
	"regexp"
	"strings"
)

var (
	scheme       = regexp.MustCompile(`^\s*[\w+.-]+://`)
	userOfURL    = regexp.MustCompile(`://[^/?#\s"']*@`)
	userOfHost   = regexp.MustCompile(`(^|[\s,"'(])[^\s/@:,"'(]*:[^\s/"']*[^\s/"'@]@([\w.-]+:\d+\b|\[)`) // as in app:password@host:4222
	valueInQuery = regexp.MustCompile(`([?&][^=&#\s"']+=)(?:\[not shown\]|[^&#\s"'])+`)                  // a mirror may have hidden the value already
)

// placeholder is a value in a query that is filled in later. It is no secret.
const placeholder = "{name}"

// WithoutCredentials returns a text in which the secrets in URLs are hidden:
// user and password, and the values in queries.
func WithoutCredentials(text string) string {
	if !strings.ContainsAny(text, "?&@") {
		return text
	}
	text = userOfURL.ReplaceAllString(text, "://***@")
	text = userOfHost.ReplaceAllString(text, "$1***@$2")
	return valueInQuery.ReplaceAllStringFunc(text, func(s string) string {
		at := valueInQuery.FindStringSubmatchIndex(s)[3] // where the value begins
		if s[at:] == placeholder {
			return s
		}
		return s[:at] + "***"
	})
}

// WithoutLogin does the same for a text that is meant as one address. So it also finds
// a login without a scheme, and a password with characters that end a URL's host.
func WithoutLogin(address string) string {
	start := len(scheme.FindString(address))
	if at := strings.LastIndexByte(address, '@'); at > start {
		first := strings.IndexAny(address[start:at], ":/?")
		if inPath := address[at-1] == '/' || first >= 0 && address[start+first] != ':'; !inPath {
			address = address[:start] + "***" + address[at:]
		}
	}
	return WithoutCredentials(address)
}

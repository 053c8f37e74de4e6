package tools

import (
	"net/url"
	"regexp"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/textfile"
)

// usualSegment matches the segments of a path that cannot be a key. Hosted servers
// often take their key in the path, and a key can look like anything.
var usualSegment = regexp.MustCompile(`^(|api|http|mcp|messages?|rpc|sse|stream|streamable-http|v\d{1,2})$`)

// Redacted returns the URL without what may be a key: the login, the values of the
// query, and all segments of the path but the usual ones.
func (s Server) Redacted() string {
	u, err := url.Parse(s.URL)
	if err != nil {
		return outbound.Masked
	}
	segments := strings.Split(u.EscapedPath(), "/")
	for i, segment := range segments {
		if !usualSegment.MatchString(segment) {
			segments[i] = outbound.Masked
		}
	}
	text := (&url.URL{Scheme: u.Scheme, User: u.User, Host: u.Host}).String() + strings.Join(segments, "/")
	if u.RawQuery != "" {
		pairs := strings.Split(u.RawQuery, "&")
		for i, pair := range pairs {
			if !strings.Contains(pair, "=") {
				pairs[i] = outbound.Masked
			}
		}
		text += "?" + strings.Join(pairs, "&")
	}
	return textfile.WithoutCredentials(text)
}

// shownURL returns the server's URL for readers of its record. A URL from a registry
// keeps its path, because the registry publishes it.
func (t *talk) shownURL() string {
	if t.listed {
		return textfile.WithoutCredentials(t.remote.URL)
	}
	return Server{URL: t.remote.URL}.Redacted()
}

// withoutEcho returns the server's words without the credentials that it was sent.
func (t *talk) withoutEcho(said string) string {
	var sent []string
	for name, values := range t.header {
		if name != "User-Agent" && name != headerVersion {
			sent = append(append(sent, values[0]), outbound.HeaderParts(name, values[0])...)
		}
	}
	if u, err := url.Parse(t.remote.URL); err == nil {
		password, _ := u.User.Password()
		sent = append(sent, password, u.RawQuery)
		for _, values := range u.Query() {
			sent = append(sent, values...)
		}
		for segment := range strings.SplitSeq(u.Path, "/") {
			if !t.listed && !usualSegment.MatchString(segment) {
				sent = append(sent, segment)
			}
		}
	}
	return outbound.WithoutEcho(said, sent)
}

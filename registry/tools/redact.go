package tools

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// secretSegments returns the positions of the secrets among the segments of the URL's
// path, because hosted servers often take their key there. With PublicURL, those are the
// segments that it lacks. Otherwise they are those that look like keys.
func (s Server) secretSegments(segments []string) (at []int) {
	public, err := url.Parse(s.PublicURL)
	if s.PublicURL == "" || err != nil {
		return outbound.KeysInPath(segments)
	}
	shown := strings.Split(public.Path, "/")
	for i, segment := range segments {
		if segment != "" && !slices.Contains(shown, segment) {
			at = append(at, i)
		}
	}
	return at
}

// Redacted returns the URL without what may be a key: the login, the values of the
// query, and the segments of the path that look like keys or that PublicURL lacks.
func (s Server) Redacted() string {
	u, err := url.Parse(s.URL)
	if err != nil {
		return outbound.Masked
	}
	segments := strings.Split(u.EscapedPath(), "/")
	for _, i := range s.secretSegments(segments) {
		segments[i] = outbound.Masked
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
	return cmp.Or(t.publicURL, Server{URL: t.remote.URL}.Redacted())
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
		if segments := strings.Split(u.Path, "/"); !t.listed {
			for _, i := range (Server{PublicURL: t.publicURL}).secretSegments(segments) {
				sent = append(sent, segments[i])
			}
		}
	}
	return outbound.WithoutEcho(said, sent)
}

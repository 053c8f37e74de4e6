package tools

import (
	"net/url"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

// shares reports whether readers may see a list that the server at u calls private.
// Such a list may be used again with the same credentials, and none is what everybody has.
func (s *Source) shares(to *target, u *url.URL) bool {
	return s.options.SharePrivate || to.SharePrivate || !s.sendsCredential(to, u)
}

func (s *Source) sendsCredential(to *target, u *url.URL) bool {
	certificate := s.options.TLS.Cert != ""
	if to.listed { // the registry shows its URL to readers, too
		return certificate && allowlist.Covered(s.reach.grants, u)
	}
	return certificate || to.TokenFile != "" || len(to.Headers) > 0 || u.RawQuery != "" ||
		len(to.secretSegments(strings.Split(u.Path, "/"))) > 0
}

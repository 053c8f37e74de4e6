package server

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
)

// Only a write's head is restored. An origin stores nothing of a read, whose query may be compared with
// what the origin has on file, as OAuth's redirect_uri is.

// linkHeaders are those in which a write names other resources (RFC 4918, 8288 and 9110).
var linkHeaders = []string{"Content-Location", "Destination", "If", "Link", "Location"}

var (
	// isSignedQuery matches a query with a signature, as S3, Azure and OAuth 1 name it.
	isSignedQuery = regexp.MustCompile(`(?i)(^|&)([^&=]*(signature|hmac)|sign?)=`)
	// isSigningLogin matches an Authorization that covers the request's target.
	isSigningLogin = regexp.MustCompile(`(?i)^(\S*(signature|hmac)\S*|aws|digest|hawk|oauth|sharedkey\w*) .*[=:]`)
)

// restoreHead restores the links in the query and the headers. A signed URL stays, because the origin has
// made or approved all of it.
func (r *restoring) restoreHead(write *mirror.Passed) error {
	links, changed := r.setup.jsonLinks, false
	if path, query, asks := strings.Cut(write.Target, "?"); asks {
		restored := links.RestoreText(query, mirror.Write{Base: r.base, Syntax: mirror.SyntaxForm})
		if restored != query && !isSignedQuery.MatchString(query) {
			write.Target = path + "?" + restored
			changed = true
		}
	}
	for i, f := range write.Fields {
		if slices.Contains(linkHeaders, f.Name) {
			write.Fields[i].Value = links.RestoreText(f.Value, mirror.Write{Base: r.base, Syntax: mirror.SyntaxText})
			changed = changed || write.Fields[i].Value != f.Value
		}
	}
	if !changed {
		return nil
	}
	for _, f := range write.Fields {
		if strings.Contains(f.Name, "Signature") || f.Name == "Authorization" && isSigningLogin.MatchString(f.Value) {
			return forbiddenBy(f.Name)
		}
	}
	return nil
}

func forbiddenBy(header string) *refusal {
	return refuse(http.StatusUnprocessableEntity, "the request has links to the mirror, which %s forbids it to restore; leave that header out, or write the origin's URLs", header)
}

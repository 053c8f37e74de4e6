package mirror

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// An origin tells a mirror of a revocation only by a 401. Each entry for a client's credential has a
// tag of that credential, so that an ordinary invalidation ends them all.

// revokedKey has the [Options.CredentialTag] that a response has refused.
const revokedKey = ":revoked"

// CredentialTag returns the tag that all entries of a request's credential have on all nodes, or "" if there
// are none. Cookies count only if nothing else says who asks, because they change while a token stays.
func (o *Options) CredentialTag(h Fields) string {
	credentials := slices.DeleteFunc(slices.Clone(h), func(f Field) bool { return o.RoleOf(f) != RoleCredential || h.Marked(MarkLogin, f.Name) })
	if isCookie := func(f Field) bool { return f.Name == "Cookie" }; slices.ContainsFunc(credentials, func(f Field) bool { return !isCookie(f) }) {
		credentials = slices.DeleteFunc(credentials, isCookie)
	}
	if len(credentials) == 0 || o.Credentials == CredentialsPass && !o.ParentSeparates {
		return ""
	}
	common := *o
	common.Credentials = CredentialsPrivate
	return NameTag(string(commonSigner.Append([]byte("#"), &common, credentials)))
}

// NameTag returns the digest with which the name of one credential ends, or "". An invalidation
// treats it as a tag of the entry, because releases up to 0.8 have stored no [Options.CredentialTag].
func NameTag(name string) string {
	at := strings.LastIndexByte(name, credentialKey[0])
	if at < 0 || !IsCredentialTag(name[at:]) || !IsPrivate(name) {
		return ""
	}
	return name[at:]
}

// IsCredentialTag reports whether a tag stands for a credential. Nobody is shown such a tag, because one could try passwords against it.
func IsCredentialTag(tag string) bool {
	key, digest, _ := strings.Cut(tag, "=")
	return (key == commonKey || key == credentialKey) && len(digest) == 2*signatureSize
}

// ShownTag is [Shown] for a tag.
func ShownTag(tag string) string {
	if IsCredentialTag(tag) {
		return commonKey + "=" + hidden
	}
	return tag
}

// Revokes reports whether the origin's answer to a request for a target ends all entries of the request's credential.
func (o *Options) Revokes(target string, status int, response http.Header) bool {
	if status != http.StatusUnauthorized || LacksScope(response) {
		return false
	}
	// A container registry answers so whenever a client needs a token for another scope.
	path, _, _ := strings.Cut(target, "?")
	challenge := strings.ToLower(strings.Join(response["Www-Authenticate"], ","))
	namesIssuer := strings.Contains(challenge, `realm="http`) && (strings.Contains(challenge, "service=") || isOfContainerRegistry(path))
	got := variant.Revoked
	if o.IsOfRegistry(target) || namesIssuer {
		got = variant.Refused
	}
	return variant.Apply(got, variant.Held{Kind: variant.Page, Relation: variant.OtherURL}) == variant.Purge
}

var insufficientScope = regexp.MustCompile(`(?i)\berror\s*=\s*"?insufficient_scope\b`)

// LacksScope reports whether a challenge says that the token is valid, but has no right to this URL (RFC 6750, section 3.1).
func LacksScope(response http.Header) bool {
	return slices.ContainsFunc(response["Www-Authenticate"], insufficientScope.MatchString)
}

// WithCredential returns an unsealed record with the tag of its credential, which may be "". revoked is what [Options.Revokes] says of its response.
func WithCredential(rec *registry.Record, tag string, revoked bool) *registry.Record {
	if tag == "" {
		return rec
	}
	meta := maps.Collect(rec.Metadata.All())
	if revoked {
		meta[revokedKey] = tag
	}
	rec = rewritten(rec, meta, rec.Document)
	if Status(rec) != 0 {
		rec.Tags = append(rec.Tags, tag)
		slices.Sort(rec.Tags)
	}
	return rec
}

// RevokedBy returns the tags of the entries that a record ends, or nil. rec may be nil.
func RevokedBy(rec *registry.Record) []string {
	if rec == nil {
		return nil
	}
	tag, revoked := rec.Metadata.Get(revokedKey)
	if !revoked {
		return nil
	}
	return slices.Compact([]string{tag, NameTag(rec.Key.Name)})
}

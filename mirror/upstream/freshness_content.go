package upstream

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"github.com/edgecache/edgecache/mirror"
)

const (
	challengeTTL = 5 * time.Minute // so long, content that has become public may still ask for a login
	digestTTL    = 8760 * time.Hour
	// A protocol may say that a name never changes, but private indexes still lock, remove and replace packages.
	immutableTTL = time.Hour
)

// ttlOfContent returns the TTL that a response has by what it is, and whether it has one. A rule's TTL comes first.
// said tells that the origin has given a lifetime, or has ruled one out.
func ttlOfContent(o *mirror.Options, name string, rule *mirror.Rule, status int, h http.Header, said bool) (time.Duration, bool) {
	switch {
	case mirror.IsPrivate(name): // only the origin knows whether the credential still holds
	case status == http.StatusOK && digestOfName(o, name, h) != "":
		return digestTTL, true
	case status == http.StatusOK && rule.Immutable && !said:
		return immutableTTL, true
	case status == http.StatusUnauthorized && isAnonymous(o) && isConstantChallenge(h):
		if isContent(o, name, status, h) {
			return challengeTTL, true
		}
	}
	return 0, false
}

// isAnonymous reports whether the origin gets no credential of the node. A container registry gets the node's tokens.
func isAnonymous(o *mirror.Options) bool {
	return !o.Authenticates() && !o.ContainerRegistry
}

// isConstantChallenge is false for schemes such as Digest and Negotiate, whose challenges are made for one client.
func isConstantChallenge(h http.Header) bool {
	return !slices.ContainsFunc(h["Www-Authenticate"], func(line string) bool {
		scheme, parameters, _ := strings.Cut(strings.ToLower(line), " ")
		return scheme != "basic" && scheme != "bearer" || strings.Contains(parameters, "nonce")
	})
}

// digestOfName returns the digest that the body of a file must have by its URL, or "". Only three protocols count,
// because elsewhere a hash in a path may be the key of something that changes, as in the cache of a build.
func digestOfName(o *mirror.Options, name string, h http.Header) digest.Digest {
	asked, _, _ := strings.Cut(name, "#")
	if strings.Contains(asked, "?") || o.ContentOfName(name) != mirror.ContentFile {
		return ""
	}
	var d digest.Digest
	target := strings.Clone(asked)                                                             // the name stays on the stack
	if _, id, ofLFS := strings.Cut(target, "info/lfs/objects/"); ofLFS && !mirror.IsBatch(h) { // its first API has a description at the same URL
		d = digest.Digest("sha256:" + id)
	} else if _, id, ofApt := strings.Cut(target, "/by-hash/"); ofApt {
		d = digest.Digest(strings.Replace(strings.ToLower(id), "/", ":", 1))
	} else if o.IsOfRegistry("/" + target) {
		d = digestIn(target)
	}
	if d.Validate() != nil {
		return ""
	}
	return d
}

package upstream

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"github.com/edgecache/edgecache/internal/mirror"
)

const (
	challengeTTL = 5 * time.Minute // so long, content that has become public may still ask for a login
	digestTTL    = 8760 * time.Hour
)

// ttlOfContent returns the TTL that a response has by what it is, and whether it has one. A rule's TTL comes first.
func ttlOfContent(o *mirror.Options, name string, status int, h http.Header) (time.Duration, bool) {
	switch {
	case status == http.StatusOK && digestOfObject(o, name, h) != "":
		return digestTTL, true
	case status == http.StatusUnauthorized && isAnonymous(o, name) && isConstantChallenge(h):
		if isContent(o, name, status, h) {
			return challengeTTL, true
		}
	}
	return 0, false
}

// isAnonymous reports whether the origin gets no credential for a name. A container registry gets the node's tokens.
func isAnonymous(o *mirror.Options, name string) bool {
	return !mirror.IsPrivate(name) && !o.Lends() && !o.ContainerRegistry
}

// isConstantChallenge is false for schemes such as Digest and Negotiate, whose challenges are made for one client.
func isConstantChallenge(h http.Header) bool {
	return !slices.ContainsFunc(h["Www-Authenticate"], func(line string) bool {
		scheme, parameters, _ := strings.Cut(strings.ToLower(line), " ")
		return scheme != "basic" && scheme != "bearer" || strings.Contains(parameters, "nonce")
	})
}

// digestOfObject returns the digest that the body of a file of Git LFS must have, or "". The first API of LFS has a
// description at the same URL. Elsewhere a hash in a path may be the key of something that changes,
// as in the cache of a build.
func digestOfObject(o *mirror.Options, name string, h http.Header) digest.Digest {
	target, _, _ := strings.Cut(name, "#")
	path, id, found := strings.Cut(target, "info/lfs/objects/")
	if !found || strings.Contains(path, "?") || o.ContentOfName(name) != mirror.ContentFile {
		return ""
	}
	if d := digest.Digest("sha256:" + id); d.Validate() == nil && !mirror.IsBatch(h) {
		return d
	}
	return ""
}

package upstream

import (
	"net/http"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"github.com/edgecache/edgecache/mirror"
)

const (
	digestTTL = 8760 * time.Hour
	// immutableTTL is that of a rule without a ttl. It is short, because indexes also lock, remove and replace names that never change.
	immutableTTL = time.Hour
)

// ttlOfContent returns the TTL that a response has by what it is, and whether it has one. [mirror.Rule.TTLOf] comes first.
// said tells that the origin has given a lifetime, or has ruled one out.
func ttlOfContent(o *mirror.Options, name string, rule *mirror.Rule, status int, h http.Header, said bool) (time.Duration, bool) {
	switch {
	case status != http.StatusOK:
		return 0, false
	case mirror.IsPrivate(name): // only the origin knows whether the credential still holds
		return 0, false
	case digestOfName(o, name, h) != "":
		return digestTTL, true
	case said || !rule.Immutable:
		return 0, false
	case rule.TTL == nil:
		return immutableTTL, true
	}
	return *rule.TTL, *rule.TTL > 0
}

// digestOfName returns the digest that the body of a file must have by its URL, or "".
func digestOfName(o *mirror.Options, name string, h http.Header) digest.Digest {
	asked, _, _ := strings.Cut(name, "#")
	if strings.Contains(asked, "?") || o.ContentOfName(name) != mirror.ContentFile {
		return ""
	}
	if mirror.IsBatch(h) { // the first API of Git LFS has a description at the URL of a file
		return ""
	}
	return computable(o.DigestIn("/" + asked))
}

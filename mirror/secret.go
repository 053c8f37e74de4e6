package mirror

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Names and selectors reach the disks of all nodes, so they have digests in place of secrets. Nodes share no
// key that outlasts a rotation, so each digest is salted with its URL instead, and [Shown] hides it.
//
// A name has a digest in place of each value that is named like a secret, and its [Ticket] has the whole target.
// A selector may have digests in place of its whole URL, because a web hook has its secret in the path:
//
//	/a?id=1&token=abc  →  the name "a?id=1&token= 5c1d…#", and the prefix " #9f2c…?77e0…"

// hasSecret reports whether a pair of a query has a value, or its digest, that is named like a secret. Google's
// APIs call their secret "key".
func hasSecret(pair string) bool {
	key, value, _ := strings.Cut(pair, "=")
	if value == "" || len(key) < len("key") {
		return false
	}
	decoded, _ := url.QueryUnescape(key) // a name that cannot be read is none of a secret
	return outbound.IsSecretSetting(decoded)
}

// beforeSecret cuts a target before the first value that is named like a secret and is no digest. ok is false if there is none.
func beforeSecret(target string) (_ string, ok bool) {
	path, query, asks := strings.Cut(target, "?")
	if !asks {
		return target, false
	}
	at := len(path) + len("?")
	for pair := range strings.SplitSeq(query, "&") {
		if !IsAbbreviated(pair) && hasSecret(pair) {
			return target[:at+strings.IndexByte(pair, '=')+1], true
		}
		at += len(pair) + len("&")
	}
	return target, false
}

// SecretsOf returns the decoded values in the query of a target that are named like secrets.
func SecretsOf(target string) (secrets []string) {
	_, query, _ := strings.Cut(target, "?")
	for pair := range strings.SplitSeq(query, "&") {
		if _, value, _ := strings.Cut(pair, "="); hasSecret(pair) {
			decoded, _ := url.QueryUnescape(value)
			secrets = append(secrets, cmp.Or(decoded, value))
		}
	}
	return secrets
}

// HasSecret reports whether a target differs from what [AppendConcealed] makes of it.
func HasSecret(target string) bool {
	_, has := beforeSecret(target)
	return has
}

// AppendConcealed appends a target for which [HasSecret] holds, with digests in place of its secrets. It allocates only to grow dst.
func AppendConcealed(dst []byte, target string) []byte {
	text := AppendNormal(dst, target)
	sum := sha256.Sum256(text[len(dst):])
	path, query, _ := strings.Cut(target, "?")
	dst = append(text[:len(dst)], path...)
	separator := byte('?')
	for pair := range strings.SplitSeq(query, "&") {
		if dst, separator = append(dst, separator), '&'; hasSecret(pair) {
			dst = hex.AppendEncode(append(append(dst, pair[:strings.IndexByte(pair, '=')+1]...), ' '), sum[:signatureSize])
		} else {
			dst = append(dst, pair...)
		}
	}
	return dst
}

// hashedURL begins what [AppendHashedURL] appends. No name begins so.
const hashedURL = " #"

// AppendHashedURL appends the digests of the URL of a name, which has been through [AppendNormal]. Prefixes are compared
// with these as well as with the name. It allocates only to grow dst, and name may lie in dst.
func AppendHashedURL(dst, name []byte) []byte {
	whole, _, _ := bytes.Cut(name, []byte("#"))
	path, _, asks := bytes.Cut(whole, []byte("?"))
	sum := sha256.Sum256(path)
	if dst = hex.AppendEncode(append(dst, hashedURL...), sum[:signatureSize]); !asks {
		return append(dst, '#')
	}
	sum = sha256.Sum256(whole)
	return hex.AppendEncode(append(dst, '?'), sum[:signatureSize])
}

// MayBeHashedURL reports whether a prefix may be one of what [AppendHashedURL] appends. A leaf's ledger shortens prefixes.
func MayBeHashedURL(prefix string) bool {
	return strings.HasPrefix(prefix, hashedURL) || prefix == hashedURL[:1]
}

// WithHashedURLs returns selectors that have digests in place of each whole URL, and of each path with any query.
func WithHashedURLs(selectors []registry.Selector) (list []registry.Selector) {
	add := func(s registry.Selector) {
		if !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	for _, s := range selectors {
		if !strings.HasSuffix(s.Prefix, "#") && !strings.HasSuffix(strings.TrimSuffix(s.Prefix, " "), "?") || MayBeHashedURL(s.Prefix) {
			add(s)
			continue
		}
		for _, prefix := range []string{s.Prefix, OtherPrefix(s.Prefix)} {
			hashed := string(AppendHashedURL(nil, AppendNormal(nil, prefix)))
			if !strings.HasSuffix(prefix, "#") {
				hashed = hashed[:strings.IndexByte(hashed, '?')+1]
			}
			add(registry.Selector{Key: s.Key, Prefix: hashed, Host: s.Host})
		}
	}
	return list
}

// WithoutSecrets returns selectors that cover all that one selector of a mirror does, and have no value that is named like
// a secret. Nor do they end within a digest, or their effect would reveal that letter by letter. Without
// mayHash, or for a part of a URL, they also cover the URLs that differ from the first secret on.
func WithoutSecrets(s registry.Selector, mayHash bool) []registry.Selector {
	target, _, whole := strings.Cut(cmp.Or(s.Key.Name, s.Prefix), "#")
	in := registry.Key{Registry: s.Key.Registry}
	switch before, has := beforeSecret(target); {
	case has && whole && mayHash:
		return WithHashedURLs([]registry.Selector{{Key: in, Prefix: target + "#", Host: s.Host}})
	case has:
		return []registry.Selector{{Key: in, Prefix: before, Host: s.Host}}
	}
	s.Prefix = BeforeOpenSecret(s.Prefix)
	return []registry.Selector{s}
}

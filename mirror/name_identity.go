package mirror

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// An identity header has a JWT that names a user, and that its issuer renews every few minutes. The name of
// such a request has the user and the signer's public key in place of the token, so an entry outlasts a renewal,
// and a forger has other names than the user. Only the origin knows whether a token is still good,
// so a record notes the one that has fetched it, and any other gets that record only in an outage.
//
// The port that takes the request decides this, and says so with a mark. A node that does not
// set the mark has a name for each token, and never asks for a user's.

const markIdentity Mark = "identity"

const tokensKey = ":tokens" // see [MarkTokens]

// WithIdentities marks those of Options.IdentityHeaders in h that name a user. Each mark has the token's keys.
func (o *Options) WithIdentities(h Fields, known *TokenKeys) Fields {
	if o.Strict {
		return h
	}
	for _, name := range o.IdentityHeaders {
		token, sent := h.Joined(func(f Field) bool { return f.Name == name && o.RoleOf(f) == RoleHashed })
		if !sent || h.Marked(markIdentity, name) {
			continue
		}
		if keys := known.of(token); keys != "" {
			h = append(h, markIdentity.On(Field{Name: name, Value: keys}))
		}
	}
	return h
}

// appendTokenKeys appends a pair for each identity header. The name shows the keys, and its digest
// lacks them, so that a [Negotiation] finds the entries of all tokens that have a key in common.
func appendTokenKeys(name []byte, h Fields) []byte {
	for _, f := range h {
		if mark, of := MarkOf(f); mark == markIdentity {
			name = append(append(appendSeparator(name), signedKey+"="...), of.Value...)
		}
	}
	return name
}

// hasKeysOf reports whether the tokens that another node has sent verify with all keys in their name.
func (h Fields) hasKeysOf(name string) bool {
	identities := h.Identities()
	return identities == nil || slices.EqualFunc(identities, shownIn(name).keys, func(header, named string) bool {
		keys, _ := keysOf(strings.Join(h.Values(header), ", "))
		return slices.Contains(keys, named) || keys != nil && named == strings.Join(keys, keySeparator)
	})
}

// Identities returns the names of the headers that [Options.WithIdentities] has marked.
func (h Fields) Identities() (names []string) {
	for _, f := range h {
		if mark, of := MarkOf(f); mark == markIdentity {
			names = append(names, of.Name)
		}
	}
	return names
}

// userOf returns what a renewal leaves of a JWT: its header, and its claims without the times and the id.
// It returns any other text as it is, and also a JWT without a subject, whose id may be all that tells users apart.
func userOf(token string) string {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return token
	}
	var claims map[string]json.RawMessage
	var subject string
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil {
		return token
	}
	if json.Unmarshal(claims["sub"], &subject) != nil || subject == "" {
		return token
	}
	for _, renewed := range []string{"exp", "iat", "nbf", "jti"} {
		delete(claims, renewed)
	}
	lasting, _ := json.Marshal(claims) // they have just been parsed
	return parts[0] + "." + string(lasting)
}

// MarkTokens notes in the header for [Options.NewRecord] a digest of the request's identity headers, if it has any.
func MarkTokens(header http.Header, request Fields) {
	if request.Identities() != nil {
		header[tokensKey] = []string{digestOfTokens(request)}
	}
}

// HasTokensOf reports whether the origin has given a record to the very tokens of a request.
func HasTokensOf(rec *registry.Record, request Fields) bool {
	digest, _ := rec.Metadata.Get(tokensKey)
	return digest == digestOfTokens(request)
}

func digestOfTokens(request Fields) string {
	sum := SelectionOf(request.Identities(), request)
	return hex.EncodeToString(sum[:])
}

func (o *Options) checkIdentityHeaders() error {
	var errs []error
	if len(o.IdentityHeaders) > 0 && (o.Website || o.ContainerRegistry) {
		errs = append(errs, errors.New("identity_headers: the key is for an API; a mirror without website and container_registry expected"))
	}
	var plain Options // the keys headers, vary and forward may take a header from a profile's list
	for _, name := range o.IdentityHeaders {
		isName := name != "" && !strings.ContainsFunc(name, func(r rune) bool { return r > 'z' || !isUnreserved(byte(r)) })
		if !isName || plain.RoleOf(Field{Name: name, Value: "any"}) != RoleHashed {
			errs = append(errs, fmt.Errorf("identity_headers: %q: a header that is in the cache key and is no credential expected, like X-Grafana-Id", name))
		}
	}
	return errors.Join(errs...)
}

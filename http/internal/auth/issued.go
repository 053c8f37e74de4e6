package auth

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

const (
	issuedSets = 1 << 10 // with issuedWays, how many tokens are remembered
	issuedWays = 4
)

// An Issuer verifies OIDC tokens. Its fields are those of http.Deps with these names.
type Issuer struct {
	Verify   func(token string) (claims map[string]any, expires time.Time, err error)
	Reverify func(token string) (claims map[string]any, err error)
}

// issuedTokens recognises the tokens of an issuer. It remembers those that were
// valid, so that only the first request with a token has to check its signature.
// Looking one up takes no lock and allocates nothing.
type issuedTokens struct {
	issuer Issuer
	claims Claims
	known  [issuedSets][issuedWays]atomic.Pointer[Principal]
}

// check returns what a token allows. sum is its hash. The error is a problem that
// says what is wrong with the token.
func (t *issuedTokens) check(token []byte, sum tokenSum) (*Principal, error) {
	now := time.Now()
	set := &t.known[binary.LittleEndian.Uint16(sum[:])%issuedSets]
	free := int(sum[2]) % issuedWays
	for i := range set {
		known := set[i].Load()
		switch {
		case known == nil || !now.Before(known.Expires):
			free = i
		case known.sum == sum:
			return known, nil
		}
	}
	claims, expires, err := t.issuer.Verify(string(token))
	if err != nil {
		return nil, problem.Unauthenticated.Because("%v", err).Challenging("invalid_token")
	}
	p, err := t.principalOf(claims)
	if err != nil {
		return nil, err
	}
	p.sum, p.Expires = sum, expires
	set[free].Store(p)
	return p, nil
}

// recheck returns what a token allows now that was valid when its request began.
func (t *issuedTokens) recheck(token []byte) (*Principal, error) {
	claims, err := t.issuer.Reverify(string(token))
	if err != nil {
		return nil, err
	}
	return t.principalOf(claims)
}

// principalOf returns what the roles allow a token with these claims.
func (t *issuedTokens) principalOf(claims map[string]any) (*Principal, error) {
	name := t.claims.nameOf(claims)
	role := t.claims.roleOf(claims)
	if role == nil {
		return nil, problem.Forbidden.Because("no role matches the token of %s", name).Challenging("insufficient_scope")
	}
	reads, err := registry.ParseReads(role.Read)
	if err != nil { // never happens, because the configuration was checked
		return nil, err
	}
	return &Principal{Name: name, scopes: role.Scopes, Registries: role.Registries, Reads: reads}, nil
}

// isJWT reports whether a token has the form of a signed JSON Web Token.
func isJWT(token []byte) bool { return bytes.Count(token, []byte(".")) == 2 }

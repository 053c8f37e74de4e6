package http

import (
	"encoding/binary"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

const (
	issuedSets = 1 << 10 // with issuedWays, how many tokens are remembered
	issuedWays = 4
)

// issuedTokens recognises the tokens of an issuer. It remembers those that were
// valid, so that only the first request with a token has to check its signature.
// Looking one up takes no lock and allocates nothing.
type issuedTokens struct {
	deps   *Deps
	claims Claims
	known  [issuedSets][issuedWays]atomic.Pointer[tokenEntry]
}

// check returns what a token allows. sum is its hash. The error is a problem that
// says what is wrong with the token.
func (t *issuedTokens) check(token []byte, sum tokenSum) (*tokenEntry, error) {
	now := time.Now()
	set := &t.known[binary.LittleEndian.Uint16(sum[:])%issuedSets]
	free := int(sum[2]) % issuedWays
	for i := range set {
		known := set[i].Load()
		switch {
		case known == nil || !now.Before(known.expires):
			free = i
		case known.sum == sum:
			return known, nil
		}
	}
	claims, expires, err := t.deps.Verify(string(token))
	if err != nil {
		return nil, problem.Unauthenticated.Because("%v", err).Challenging("invalid_token")
	}
	entry, err := t.entryOf(claims)
	if err != nil {
		return nil, err
	}
	entry.sum, entry.expires = sum, expires
	set[free].Store(entry)
	return entry, nil
}

// recheck returns what a token allows now that was valid when its request began.
func (t *issuedTokens) recheck(token []byte) (*tokenEntry, error) {
	claims, err := t.deps.Reverify(string(token))
	if err != nil {
		return nil, err
	}
	return t.entryOf(claims)
}

// entryOf returns what the roles allow a token with these claims.
func (t *issuedTokens) entryOf(claims map[string]any) (*tokenEntry, error) {
	name := t.claims.nameOf(claims)
	role := t.claims.roleOf(claims)
	if role == nil {
		return nil, problem.Forbidden.Because("no role matches the token of %s", name).Challenging("insufficient_scope")
	}
	reads, err := registry.ParseReads(role.Read)
	if err != nil { // never happens, because the configuration was checked
		return nil, err
	}
	return &tokenEntry{name: name, scopes: role.Scopes, registries: role.Registries, reads: reads}, nil
}

// isIssued reports whether a token has the form of a signed JSON Web Token.
func isIssued(token string) bool { return strings.Count(token, ".") == 2 }

package http

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

// A tokenSet has the valid bearer tokens of a port, with what they may do. Only
// holders of Server.mu change it.
type tokenSet struct{ current atomic.Pointer[access] }

// An access is one generation of a port's tokens. It never changes.
type access struct {
	entries []tokenEntry
	issued  *issuedTokens // nil: no issuer's tokens are valid
	// guarded says that callers need a token. It stays set when a reload removes the
	// last one, because that is how an operator revokes a token that has leaked.
	guarded bool
}

type tokenSum = [sha256.Size]byte

type tokenEntry struct {
	name       string
	sum        tokenSum
	scopes     []string
	registries []string // the registries that the token may invalidate, refresh and write values to; nil: all
	reads      *registry.Reads
	expires    time.Time // zero: it is not an issuer's
}

func (e *tokenEntry) expired() bool { return !e.expires.IsZero() && !time.Now().Before(e.expires) }

// anyone stands for all callers on a port without tokens.
var anyone = &tokenEntry{name: "anonymous", scopes: []string{scopeAdmin}}

// replace replaces all tokens. If one of the new tokens is invalid, the old ones
// stay. issued may be nil.
func (t *tokenSet) replace(tokens []Token, issued *issuedTokens) error {
	entries := make([]tokenEntry, len(tokens))
	for i, token := range tokens {
		e := &entries[i]
		e.name, e.scopes, e.registries = token.Name, slices.Clone(token.Scopes), slices.Clone(token.Registries)
		sum, err := hex.DecodeString(token.SHA256)
		if err != nil || len(sum) != len(e.sum) {
			return fmt.Errorf("token %s: sha256: %d hexadecimal digits expected", token.Name, 2*len(e.sum))
		}
		copy(e.sum[:], sum)
		if e.reads, err = registry.ParseReads(token.Read); err != nil {
			return fmt.Errorf("token %s: read: %w", token.Name, err)
		}
	}
	old := t.now()
	if issued != nil && old.issued != nil && reflect.DeepEqual(issued.claims, old.issued.claims) {
		issued = old.issued // no signature has to be checked again
	}
	t.current.Store(&access{entries: entries, issued: issued, guarded: old.guarded || len(entries) > 0 || issued != nil})
	return nil
}

// forgetIssued forgets which tokens of an issuer were valid.
func (t *tokenSet) forgetIssued() {
	if next := *t.now(); next.issued != nil {
		next.issued = &issuedTokens{deps: next.issued.deps, claims: next.issued.claims}
		t.current.Store(&next)
	}
}

// now returns the present generation.
func (t *tokenSet) now() *access { return t.current.Load() }

// some reports whether the port demands a token.
func (t *tokenSet) some() bool { return t.now().guarded }

// closed reports whether the port demands a token, and has none.
func (a *access) closed() bool { return a.guarded && len(a.entries) == 0 && a.issued == nil }

func (a *access) endsAtExpiry() bool { return a.issued != nil && a.issued.claims.EndAtExpiry }

// check returns the token in an Authorization header. On a port without tokens
// it returns anyone, who may do everything. It takes the same time for each
// wrong token. So the time does not reveal how much of a token was right, or
// which token matched. issued checks an issuer's token. The error is a problem for
// the client.
func (a *access) check(header []byte, issued func(*issuedTokens, []byte, tokenSum) (*tokenEntry, error)) (*tokenEntry, error) {
	switch {
	case !a.guarded:
		return anyone, nil
	case a.closed():
		return nil, problem.Unauthenticated.Because("%s", portClosed)
	case !isBearer(header):
		return nil, problem.Unauthenticated.Because(needsToken)
	}
	token := bytes.TrimSpace(header[len(bearerScheme):])
	sum := sha256.Sum256(token)
	if found := a.find(sum); found != nil {
		return found, nil
	}
	if a.issued != nil && isIssued(asString(token)) {
		return issued(a.issued, token, sum)
	}
	why := needsToken
	if a.find(sha256.Sum256(append(slices.Clip(token), '\n'))) != nil {
		why = hashedLineBreak
	}
	return nil, problem.Unauthenticated.Because("%s", why).Challenging("invalid_token")
}

// find returns the token with this hash, or nil.
func (a *access) find(sum tokenSum) (found *tokenEntry) {
	for i := range a.entries {
		if subtle.ConstantTimeCompare(sum[:], a.entries[i].sum[:]) == 1 {
			found = &a.entries[i]
		}
	}
	return found
}

const hashedLineBreak = "the configuration has the sha256 of this token with a line break at its end; `printf %s TOKEN | sha256sum` prints the right one"

const portClosed = "a reload has removed the last token, and the port stays closed; add a token and reload, or restart the node to open the port to all"

const bearerScheme = "bearer "

// isBearer reports whether the value of the header Authorization has a token.
func isBearer(header []byte) bool {
	return len(header) > len(bearerScheme) && bytes.EqualFold(header[:len(bearerScheme)], []byte(bearerScheme))
}

const needsToken = "a valid token is needed: Authorization: Bearer TOKEN"

// allows reports whether the token has one of the scopes, which are separated
// by spaces. Everybody has the scope "".
func (e *tokenEntry) allows(scope string) bool {
	if scope == "" || slices.Contains(e.scopes, scopeAdmin) {
		return true
	}
	for s := range strings.FieldsSeq(scope) {
		if slices.Contains(e.scopes, s) {
			return true
		}
	}
	return false
}

// reaches returns an error if the token is limited to some registries, and a
// selector covers anything outside of these.
func (e *tokenEntry) reaches(selectors []registry.Selector) error {
	if len(e.registries) == 0 {
		return nil
	}
	for _, s := range selectors {
		switch {
		case s.Key.Registry == "":
			return fmt.Errorf("token %s is limited to the registries %v; a selector names none and so covers all: set its registry", e.name, e.registries)
		case !slices.Contains(e.registries, s.Key.Registry):
			return fmt.Errorf("token %s is limited to the registries %v and cannot reach %q", e.name, e.registries, s.Key.Registry)
		}
	}
	return nil
}

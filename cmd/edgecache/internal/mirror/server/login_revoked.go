package server

import (
	"hash/maphash"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// An origin tells a mirror of a revocation only by a 401. After one, the origin must confirm each entry of that
// credential, and none serves an outage until the origin has accepted the credential again. No selector covers
// the entries of one credential, so each node knows only the refusals that it has seen since its start.

// A revocation is the last 401 for a credential. Nobody changes it.
type revocation struct {
	credential uint64
	at         time.Time
	lifted     bool // the origin has accepted the credential since
}

// revocations is a direct-mapped table, so that a hit takes no lock, and wrong passwords cannot make it grow.
type revocations struct {
	seed  maphash.Seed
	slots [4096]atomic.Pointer[revocation]
}

func (v *revocations) slot(credential uint64) *atomic.Pointer[revocation] {
	return &v.slots[credential%uint64(len(v.slots))]
}

// credentialDigest returns 0 unless the request has a credential with entries of its own. A site has other rules for refusals.
func (v *revocations) credentialDigest(t *transaction) (sum uint64) {
	if t.setup.Credentials == mirror.CredentialsPass || t.setup.Website {
		return 0
	}
	for _, f := range t.request.fields {
		if mirror.IsHeader(f) && t.setup.RoleOf(f) == mirror.RoleCredential {
			sum += maphash.String(v.seed, f.Value)
		}
	}
	return sum
}

// of returns the revocation of the request's credential, or nil. It does not allocate.
func (v *revocations) of(t *transaction) *revocation {
	credential := v.credentialDigest(t)
	if r := v.slot(credential).Load(); r != nil && r.credential == credential {
		return r
	}
	return nil
}

// noteLogin notes what the origin's answer to a read says of its credential. challenge returns WWW-Authenticate.
func (v *revocations) noteLogin(t *transaction, status int, challenge func() string) {
	if status < http.StatusBadRequest {
		if r := v.of(t); r != nil && !r.lifted {
			v.slot(r.credential).CompareAndSwap(r, &revocation{r.credential, r.at, true})
		}
		return
	}
	if status != http.StatusUnauthorized {
		return
	}
	// A container registry answers so whenever a client needs a token for another scope.
	ofRegistry := t.setup.IsOfRegistry(t.request.target) || strings.Contains(strings.ToLower(challenge()), `bearer realm="http`)
	if credential := v.credentialDigest(t); credential != 0 && !ofRegistry {
		v.slot(credential).Store(&revocation{credential: credential, at: time.Now()})
	}
}

// demandNewer keeps t.query from a hit that the origin has not confirmed since it refused the credential.
func (v *revocations) demandNewer(t *transaction) {
	if r := v.of(t); r != nil {
		if since := time.Since(r.at); t.query.MaxAge < 0 || since < t.query.MaxAge {
			t.query.MaxAge = since
		}
	}
}

// isBarred reports whether an unconfirmed entry would go to a credential that the origin refuses.
func (v *revocations) isBarred(t *transaction, a *registry.Answer) bool {
	unconfirmed := a.Stale || a.Details&registry.DetailSIE != 0 // an entry within its TTL is not called stale
	if !unconfirmed || !mirror.IsPrivate(a.Record.Key.Name) {
		return false
	}
	r := v.of(t)
	return r != nil && !r.lifted
}

// heedRevocation ends the entries of a credential that the origin has refused past the cache. The cache sees to its own fetches.
func (t *transaction) heedRevocation(resp *outbound.Reply) {
	if resp.StatusCode != http.StatusUnauthorized || !t.setup.Revokes(t.request.target, resp.StatusCode, resp.Response().Header) {
		return
	}
	if tag := t.setup.CredentialTag(t.request.fields); tag != "" {
		t.setup.cache.Revoke(t.setup.Name, tag)
	}
}

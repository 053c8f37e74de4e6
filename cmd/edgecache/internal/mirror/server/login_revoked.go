package server

import (
	"hash/maphash"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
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
type revocations [4096]atomic.Pointer[revocation]

func (t *revocations) slot(credential uint64) *atomic.Pointer[revocation] {
	return &t[credential%uint64(len(t))]
}

// credentialDigest returns 0 unless the request has a credential with entries of its own. A site has other rules for refusals.
func (c *conn) credentialDigest() (sum uint64) {
	if c.setup.Credentials == mirror.CredentialsPass || c.setup.Website {
		return 0
	}
	for _, f := range c.request.fields {
		if f.IsHeader() && c.setup.RoleOf(f) == mirror.RoleCredential {
			sum += maphash.String(c.server.headers.seed, f.Value)
		}
	}
	return sum
}

// revocation returns that of the request's credential, or nil. It does not allocate.
func (c *conn) revocation() *revocation {
	credential := c.credentialDigest()
	if r := c.server.revoked.slot(credential).Load(); r != nil && r.credential == credential {
		return r
	}
	return nil
}

// noteLogin notes what the origin's answer to a read says of its credential. challenge returns WWW-Authenticate.
func (c *conn) noteLogin(status int, challenge func() string) {
	if status < http.StatusBadRequest {
		if r := c.revocation(); r != nil && !r.lifted {
			c.server.revoked.slot(r.credential).CompareAndSwap(r, &revocation{r.credential, r.at, true})
		}
		return
	}
	if status != http.StatusUnauthorized {
		return
	}
	// A container registry answers so whenever a client needs a token for another scope.
	ofRegistry := c.setup.IsOfRegistry(c.request.target) || strings.Contains(strings.ToLower(challenge()), `bearer realm="http`)
	if credential := c.credentialDigest(); credential != 0 && !ofRegistry {
		c.server.revoked.slot(credential).Store(&revocation{credential: credential, at: time.Now()})
	}
}

// demandNewerThanRevocation keeps c.query from a hit that the origin has not confirmed since it refused the credential.
func (c *conn) demandNewerThanRevocation() {
	if r := c.revocation(); r != nil {
		if since := time.Since(r.at); c.query.MaxAge < 0 || since < c.query.MaxAge {
			c.query.MaxAge = since
		}
	}
}

// isBarred reports whether an unconfirmed entry would go to a credential that the origin refuses.
func (c *conn) isBarred(a *registry.Answer) bool {
	unconfirmed := a.Stale || a.Details&registry.DetailSIE != 0 // an entry within its TTL is not called stale
	if !unconfirmed || !mirror.IsPrivate(a.Record.Key.Name) {
		return false
	}
	r := c.revocation()
	return r != nil && !r.lifted
}

package server

import (
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// nameByUser marks the request's identity headers. Only the origin knows whether a token is still good, so all
// lookups for such a request then ask the origin, and only [conn.lookUpHeld] makes an exception.
// The fetches of a handler keep an entry for each token, because a handler can choose their freshness.
func (c *conn) nameByUser() {
	if len(c.setup.IdentityHeaders) == 0 || c.inner != nil {
		return
	}
	if c.request.fields = c.setup.WithIdentities(c.request.fields, &c.server.keys); c.setup.isNamedByUser(&c.request) {
		c.query.MaxAge = 0
	}
}

func (s *setup) isNamedByUser(r *request) bool {
	return len(s.IdentityHeaders) > 0 && r.fields.Identities() != nil
}

// lookUpHeld makes a lookup that begins no fetch. Two kinds of fresh records count although
// c.query demands a newer one: that of the request's own token, and a challenge.
func (c *conn) lookUpHeld() (registry.Answer, error) {
	switch {
	case c.setup.isNamedByUser(&c.request):
		if a, fresh := c.lookUpWithin(c.counted.MaxAge); fresh && mirror.HasTokensOf(a.Record, c.request.fields) {
			return a, nil
		}
	case c.saysNoCacheByHabit():
		if a, fresh := c.lookUpWithin(-1); fresh && c.isSharedChallenge(a.Record) {
			return a, nil
		}
	}
	return c.guest.Lookup(c.server.base, &c.query)
}

func (c *conn) lookUpWithin(maxAge time.Duration) (a registry.Answer, fresh bool) {
	demanded := c.query.MaxAge
	c.query.MaxAge = maxAge
	a, err := c.guest.Lookup(c.server.base, &c.query)
	c.query.MaxAge = demanded
	return a, err == nil && !a.Stale
}

package server

import (
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// git, uv and Maven send their login only after a challenge, so a challenge for content has a TTL.

func (c *conn) isSharedChallenge(rec *registry.Record) bool {
	return !c.query.Private && c.setup.headOf(rec).Status == http.StatusUnauthorized && c.setup.ContentOf(c.request.target) != mirror.ContentNone
}

// saysNoCacheByHabit reports whether a request without a login says no-cache to a mirror whose clients always do,
// as Maven does. Its lists must then come from the origin, but the challenges before them need not.
func (c *conn) saysNoCacheByHabit() bool {
	if c.query.MaxAge != 0 {
		return false
	}
	mayBeFirstTry := !c.query.Private && c.inner == nil && c.setup.Credentials != mirror.CredentialsPass
	return mayBeFirstTry && slices.ContainsFunc(c.setup.Rules, func(r mirror.Rule) bool { return r.IgnoreNoCache })
}

// mayMeetChallenge reports whether a request has got the challenge for another one, and
// has a header that the node does not know. The origin may take that header for a login.
func (c *conn) mayMeetChallenge(got *found) bool {
	reused := got.err == nil && !got.Stale && got.own.Status == 0 && len(c.setup.Contents) > 0
	return reused && c.isSharedChallenge(got.Record) && c.setup.Unknown(c.request.fields) != nil
}

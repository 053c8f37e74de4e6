package server

import (
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// git, uv and Maven send their login only after a challenge, so an operator may give the challenge for content a TTL.

func (t *transaction) isSharedChallenge(rec *registry.Record) bool {
	return !t.query.Private && t.setup.headOf(rec).Status == http.StatusUnauthorized && t.setup.ContentOf(t.request.target) != mirror.ContentNone
}

// saysNoCacheByHabit reports whether a request without a login says no-cache as its client always does: git by
// Pragma, and Maven, whose mirror ignores that somewhere. Its lists must then come from the origin, but the challenges before them need not.
func (t *transaction) saysNoCacheByHabit() bool {
	if t.query.MaxAge != 0 {
		return false
	}
	mayBeFirstTry := !t.query.Private && t.inner == nil && t.setup.Credentials != mirror.CredentialsPass
	byPragma := t.request.lists("Pragma", "no-cache") && !t.request.has("Cache-Control")
	return mayBeFirstTry && (byPragma || slices.ContainsFunc(t.setup.Rules, func(r mirror.Rule) bool { return r.IgnoreNoCache }))
}

// mayMeetChallenge reports whether a request has got the challenge for another one, and
// has a header that the node does not know. The origin may take that header for a login.
func (t *transaction) mayMeetChallenge(got *found) bool {
	reused := got.err == nil && !got.Stale && got.own.Status == 0 && len(t.setup.Contents) > 0
	return reused && t.isSharedChallenge(got.Record) && t.setup.Unknown(t.request.fields) != nil
}

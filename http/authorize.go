package http

import (
	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
)

// authorize checks whether the caller's token has one of the scopes.
func (p *port) authorize(c *call, scope string) error {
	c.access, c.scope = p.tokens.now(), scope
	var credential []byte
	if c.access.guarded {
		credential = c.credential()
	}
	token, err := c.access.check(credential, (*issuedTokens).check)
	if err != nil {
		// The token may have expired since the request came for the first time.
		if g := connOf(c.ctx).earlierGrant(); g != nil && g.credential == string(credential) && g.stands() {
			token, err = g.token, nil
		}
	}
	c.token, err = admit(token, err, scope) // also if it is refused, so that the audit log names it
	if c.token == anyone && scope == scopeAnyone {
		return p.anonymousGate.Load().check(c.ctx)
	}
	return err
}

// admit returns as whom a caller uses a route with this scope, and why it may not.
// token and err are what the check of its credential gave.
func admit(token *tokenEntry, err error, scope string) (*tokenEntry, error) {
	switch {
	case scope == scopeAnyone && (err != nil || !token.allows(scopeRead)):
		return anyone, nil
	case err != nil:
		return nil, err
	case scope != scopeAnyone && !token.allows(scope):
		return token, problem.Forbidden.Because("token %s does not have the scope %s", token.name, scope).Challenging("insufficient_scope")
	}
	return token, nil
}

// credential returns the caller's token as the header Authorization has it.
func (c *call) credential() (header []byte) {
	if c.seen&seenAuthorization != 0 {
		header = c.ctx.Request.Header.Peek(fasthttp.HeaderAuthorization)
	}
	if !isBearer(header) {
		if token := c.ctx.Request.Header.Peek("X-Consul-Token"); len(token) > 0 { // Consul's clients send it so, perhaps beside a user and password
			header = append([]byte("Bearer "), token...)
		}
	}
	return header
}

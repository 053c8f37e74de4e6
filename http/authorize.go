package http

import (
	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
)

// authorize checks whether the caller's token has one of the scopes.
func (p *port) authorize(c *call, scope string) error {
	c.access, c.scope = p.tokens.Current(), scope
	var credential []byte
	if c.access.Guarded() {
		credential = c.credential()
	}
	token, err := c.access.Check(credential)
	if err != nil {
		// The token may have expired since the request came for the first time.
		if g := connOf(c.ctx).earlierGrant(); g != nil && g.credential == string(credential) && g.stands() {
			token, err = g.token, nil
		}
	}
	c.token, err = auth.Admit(token, err, scope) // also if it is refused, so that the audit log names it
	if c.token == auth.Anyone && scope == auth.ScopeAnyone {
		return p.anonymousGate.Load().check(c.ctx)
	}
	if path := p.localTokenFile(); err != nil && path != "" && len(credential) == 0 {
		return problem.Unauthenticated.Because("the data port demands a token, so this port does too: one of http.tokens, or the one in %s", path)
	}
	return err
}

// credential returns the caller's token as the header Authorization has it.
func (c *call) credential() (header []byte) {
	if c.seen&seenAuthorization != 0 {
		header = c.ctx.Request.Header.Peek(fasthttp.HeaderAuthorization)
	}
	if !auth.IsBearer(header) {
		if token := c.ctx.Request.Header.Peek("X-Consul-Token"); len(token) > 0 { // Consul's clients send it so, perhaps beside a user and password
			header = append([]byte("Bearer "), token...)
		}
	}
	return header
}

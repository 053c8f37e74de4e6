package http

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/http/internal/auth"
)

// A grant is the right of requests to stay open. Whatever outlasts a lookup holds
// one: watches, blocking requests, long batches, profiles, and requests that a face
// passes on. When tokens, roles or keys change, each grant is judged again, and
// revoked unless its credential still allows the same.
type grant struct {
	terms
	token       *auth.Principal
	confirmedBy atomic.Pointer[auth.Snapshot] // the tokens by which it was last judged
	ctx         context.Context               // ends with the revocation, the last holder, or the server
	end         context.CancelCauseFunc
	holders     int // protected by grants.mu
}

// terms are what requests have in common that share a grant.
type terms struct {
	port              *port
	credential, scope string
	name, reads       string // of the token
	changes           string // what the token may change, if that counts too
}

var errRevoked = errors.New("the rights of the request have changed")

// grants are those of a server that are held and not revoked.
type grants struct {
	mu      sync.Mutex // protects the field below, and the holders of each grant
	byTerms map[terms]*grant
}

// hold returns the grant of a request. The caller must release it.
func (c *call) hold() *grant {
	return c.port.hold(string(c.credential()), c.scope, c.token, c.access)
}

// hold returns the grant of a credential that the tokens in by have let in.
func (p *port) hold(credential, scope string, token *auth.Principal, by *auth.Snapshot) *grant {
	t := terms{p, credential, scope, token.Name, token.Reads.String(), ""}
	if scope == auth.ScopeWrite {
		t.changes = token.Changes() // a registration or a WebSocket ends if its registry is taken from the token
	}
	return p.holdOn(t, token, by)
}

func (p *port) holdOn(t terms, token *auth.Principal, by *auth.Snapshot) *grant {
	s, gs := p.server, &p.server.grants
	gs.mu.Lock()
	g := gs.byTerms[t]
	if g == nil {
		g = &grant{terms: t, token: token}
		g.confirmedBy.Store(by)
		g.ctx, g.end = context.WithCancelCause(s.base)
		gs.byTerms[t] = g
	}
	g.holders++
	gs.mu.Unlock()
	if by != p.tokens.Current() { // the change may have been judged before the grant was there
		g.judge()
	}
	return g
}

func (g *grant) release() {
	gs := &g.port.server.grants
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if g.holders--; g.holders == 0 {
		gs.endLocked(g, nil)
	}
}

func (gs *grants) endLocked(g *grant, cause error) {
	if gs.byTerms[g.terms] == g {
		delete(gs.byTerms, g.terms)
	}
	g.end(cause)
}

// whileThere returns a context that ends with the grant, and also when the client
// closes its connection. The caller must call done.
func (g *grant) whileThere(c *conn) (_ context.Context, done func()) {
	return g.port.server.present.whileThere(g.ctx, c)
}

func (g *grant) revoked() bool { return errors.Is(context.Cause(g.ctx), errRevoked) }

// judge revokes the grant unless it stands.
func (g *grant) judge() {
	if g.stands() {
		return
	}
	gs := &g.port.server.grants
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.endLocked(g, errRevoked)
}

// stands reports whether the credential allows now what it allowed then. Wider
// rules count as a change too, because the client lacks the names that they add.
func (g *grant) stands() bool {
	now := g.port.tokens.Current()
	token, err := now.Recheck([]byte(g.credential), g.token, g.confirmedBy.Load())
	token, err = auth.Admit(token, err, g.scope)
	if err != nil || !g.sameRights(token) {
		return false
	}
	g.confirmedBy.Store(now)
	return true
}

func (g *grant) sameRights(now *auth.Principal) bool {
	sameChanges := g.changes == "" || now.Changes() == g.changes
	return now.Name == g.name && now.Reads.String() == g.reads && sameChanges
}

// judgeAll judges the grants for which due returns true.
func (gs *grants) judgeAll(due func(*grant) bool) {
	gs.mu.Lock()
	all := slices.Collect(maps.Values(gs.byTerms))
	gs.mu.Unlock()
	for _, g := range all {
		if due(g) {
			g.judge()
		}
	}
}

// judgeGrants is called after each change of what tokens allow.
func (s *Server) judgeGrants() { s.grants.judgeAll(func(*grant) bool { return true }) }

// endExpired revokes the grants of expired tokens, unless the configuration lets them go on.
func (s *Server) endExpired() {
	if s.data.tokens.Current().EndsAtExpiry() || s.admin.tokens.Current().EndsAtExpiry() {
		s.grants.judgeAll(func(g *grant) bool { return g.token.Expired() })
	}
}

// KeysWithdrawn must be called after the issuer has withdrawn a key, once
// Deps.Verify knows that. The server forgets which tokens were valid, and ends the
// open requests whose token that key has signed.
func (s *Server) KeysWithdrawn() {
	s.mu.Lock()
	s.data.tokens.ForgetIssued()
	s.admin.tokens.ForgetIssued()
	s.mu.Unlock()
	s.judgeGrants()
}

// authorizeAgain gives a request whose grant was revoked the rights of now. If it
// has none, the client gets that error, whatever a face makes of it.
func (c *call) authorizeAgain() error {
	c.refusal = c.port.authorize(c, c.scope)
	return c.refusal
}

// whileAllowed calls work with a context that ends when the rights of the request
// change. It returns an error if the caller may no longer read about the whole node.
func (c *call) whileAllowed(work func(ctx context.Context) error) error {
	g := c.hold()
	defer g.release()
	err := work(g.ctx)
	if !g.revoked() {
		return err
	}
	if err := c.authorizeAgain(); err != nil {
		return err
	}
	if c.reads() != nil {
		return c.notWhole()
	}
	return err
}

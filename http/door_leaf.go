package http

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/netio/door"
)

const viaLeaf = "leaf"

// AdmitLeaf checks the token of a leaf against those of the data port. The leaf may be
// told the error. The caller must release the pass.
func (s *Server) AdmitLeaf(from netip.Addr, secret string) (*door.Pass, error) {
	credential, access := "Bearer "+secret, s.data.tokens.now()
	token, err := access.check([]byte(credential), (*issuedTokens).check)
	if token, err = admit(token, err, scopeRead); err != nil {
		detail := problem.Of(err).Detail
		if detail == needsToken {
			detail = "the token is none of its http.tokens; put one with the scope read into the file of parent.token_file"
		}
		s.auditLeaf(token, from, "", "leaf-connect", "", errors.New(detail))
		return nil, errors.New(detail)
	}
	g := s.data.holdOn(terms{s.data, credential, scopeRead, token.name, token.reads.String(), token.changes()}, token, access)
	allowed, end := g.ctx, context.CancelFunc(func() {})
	if !token.expires.IsZero() { // whatever oidc.end_at_expiry says, because this connection would never end
		allowed, end = context.WithDeadline(g.ctx, token.expires)
	}
	return &door.Pass{
		Token: token.name, Anonymous: token == anyone, Registries: token.registries, Reads: token.reads,
		// A leaf without a token gets no more than a caller without one.
		Invalidate: token.allows(scopeInvalidate) && (token != anyone || !s.admin.tokens.some()), Write: token.allows(scopeWrite),
		Allowed: allowed, Release: func() { end(); g.release() },
		Audit: func(leaf, what, detail string, err error) { s.auditLeaf(token, from, leaf, what, detail, err) },
	}, nil
}

// changes returns a text that differs between tokens that may change different things.
func (e *tokenEntry) changes() string {
	return fmt.Sprint(e.allows(scopeInvalidate), e.allows(scopeWrite), e.registries)
}

// auditLeaf writes a line about a leaf. token is nil if it is not known.
func (s *Server) auditLeaf(token *tokenEntry, from netip.Addr, leaf, what, detail string, failure error) {
	if s.deps.Audit == nil {
		return
	}
	e := audit.Entry{What: what, From: from.String(), Via: viaLeaf, Name: leaf, Request: harmless(detail), Status: fasthttp.StatusOK}
	if token != nil {
		e.Who = token.name
	}
	if failure != nil {
		unsaid, ok := s.refusals.allow(e.Who)
		if !ok {
			return
		}
		e.Status, e.Detail = fasthttp.StatusForbidden, strings.TrimSuffix(harmless(failure.Error())+"; "+unsaid, "; ")
	}
	s.deps.Audit(e)
}

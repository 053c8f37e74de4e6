package http

import (
	"context"
	"errors"
	"net/netip"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/netio/access"
)

const viaLeaf = "leaf"

// AdmitLeaf checks the token of a leaf against those of the data port. The leaf may be
// told the error. The caller must release the pass.
func (s *Server) AdmitLeaf(from netip.Addr, secret string) (*access.Pass, error) {
	credential, tokens := "Bearer "+secret, s.data.tokens.Current()
	token, err := tokens.Check([]byte(credential))
	if token, err = auth.Admit(token, err, auth.ScopeRead); err != nil {
		detail := problem.Of(err).Detail
		if ended := s.deps.Ended(secret); ended != nil {
			detail = ended.Error()
		} else if detail == auth.NeedsToken {
			detail = "the token is none of its http.tokens; put one with the scope read into the file of the leaf's parent.token_file, or add this one and reload the parent"
		}
		s.auditLeaf(token, from, "", "leaf-connect", "", errors.New(detail))
		return nil, errors.New(detail)
	}
	g := s.data.holdOn(terms{s.data, credential, auth.ScopeRead, token.Name, token.Reads.String(), token.Changes()}, token, tokens)
	allowed, end := g.ctx, context.CancelFunc(func() {})
	if !token.Expires.IsZero() { // whatever oidc.end_at_expiry says, because this connection would never end
		allowed, end = context.WithDeadline(g.ctx, token.Expires)
	}
	return &access.Pass{
		Token: token.Name, Anonymous: token == auth.Anyone, Registries: token.Registries, Reads: token.Reads,
		// A leaf without a token gets no more than a caller without one.
		Invalidate: token.Allows(auth.ScopeInvalidate) && (token != auth.Anyone || !s.admin.tokens.Guarded()), Write: token.Allows(auth.ScopeWrite),
		Allowed: allowed, Release: func() { end(); g.release() },
		Audit: func(leaf, what, detail string, err error) { s.auditLeaf(token, from, leaf, what, detail, err) },
	}, nil
}

// auditLeaf writes a line about a leaf. token is nil if it is not known.
func (s *Server) auditLeaf(token *auth.Principal, from netip.Addr, leaf, what, detail string, failure error) {
	if s.deps.Audit == nil {
		return
	}
	e := audit.Entry{What: what, From: from.String(), Via: viaLeaf, Name: leaf, Request: harmless(detail), Status: fasthttp.StatusOK}
	if token != nil {
		e.Who = token.Name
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

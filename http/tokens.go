package http

import (
	"fmt"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

// TokenLists are the tokens that a node accepts.
type TokenLists struct {
	HTTP   []Token  `json:"http"`
	Admin  []Token  `json:"admin"`
	Leaves []string `json:"leaves"` // the names of those that leaves may use; none: the one named leaf
	// Successors are the hashes that stand for some of these tokens too, while they are being rotated.
	Successors []string `json:"successors,omitempty"`
}

// listTokens answers GET /v1/tokens. A weak token can be guessed from its hash, so
// a port that is open to all shows none.
func (s *Server) listTokens(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	if c.token == auth.Anyone {
		return problem.Forbidden.Because("the tokens are shown only if the admin port demands one: set admin.tokens")
	}
	var lists TokenLists
	if s.deps.Tokens != nil {
		lists = s.deps.Tokens()
	}
	return writeJSON(c, fasthttp.StatusOK, TokenLists{orEmpty(lists.HTTP), orEmpty(lists.Admin), orEmpty(lists.Leaves), lists.Successors})
}

// tokenStep returns the handler for POST /v1/tokens/{name}/{action}, or without an action for
// GET /v1/tokens/{name}/status. The status is 202 if a member did not confirm.
func tokenStep(action string) handler {
	return func(s *Server, c *call) error {
		if action != "" && c.token == auth.Anyone { // the caller would gain the token's rights, or end them for good
			return problem.Forbidden.Because("a token can be rotated or revoked only if the admin port demands one: " +
				"run `edgecache token new ops --scope admin --save ops.token`, add the entry to admin.tokens, and reload")
		}
		step, err := readTokenStep(c, action)
		if err != nil {
			return err
		}
		name := strings.Clone(c.name)
		if s.deps.TokenStep == nil {
			return problem.BadRequest("", "this node has no token %q", name)
		}
		report, err := s.deps.TokenStep(s.base, name, step)
		if err != nil {
			return problem.BadRequest("", "%v", err)
		}
		if action != "" {
			c.tell().Detail = fmt.Sprintf("%s; connected leaves that need an older token: %d", report.State, report.Waiting)
			s.logChange(c, "token changed", "step", action, "name", name, "state", report.State, "done", report.Done)
		}
		if c.token == auth.Anyone { // as in listTokens
			report.SHA256, report.Former = "", nil
		}
		report.Members, report.Leaves = orEmpty(report.Members), orEmpty(report.Leaves)
		if !report.Done {
			return writeJSON(c, fasthttp.StatusAccepted, report)
		}
		return writeJSON(c, fasthttp.StatusOK, report)
	}
}

func readTokenStep(c *call, action string) (registry.TokenStep, error) {
	step := registry.TokenStep{Action: action}
	if err := noParameters(c); err != nil || action == "" {
		return step, err
	}
	fields := map[string]map[string]fieldDecoder{
		registry.TokenRotate: {"token": decodeString(&step.Token)},
		registry.TokenFinish: {"force": decodeBool(&step.Force)},
	}[action]
	if fields == nil || len(c.ctx.PostBody()) == 0 {
		return step, emptyBody(c)
	}
	body, err := jsonBody(c)
	if err == nil {
		err = decodeObject(body, "", fields)
	}
	return step, err
}

// inForce returns an entry for each secret that stands for one of the configured tokens.
func (s *Server) inForce(configured []Token) (tokens []Token) {
	if s.deps.InForce == nil {
		return configured
	}
	for _, t := range configured {
		for _, t.SHA256 = range s.deps.InForce(strings.ToLower(t.SHA256)) {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// TokensChanged must be called when Deps.InForce gives other answers. Open requests end if
// their token is no longer valid.
func (s *Server) TokensChanged() error {
	defer s.judgeGrants() // without the lock, which new connections need
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.setTokens(s.options, s.admins)
}

// SetTokens is the part of [Server.SetLive] that changes tokens and roles. It reads no file.
func (s *Server) SetTokens(o Options, a AdminOptions) error {
	defer s.judgeGrants() // without the lock, which new connections need
	s.mu.Lock()
	defer s.mu.Unlock()
	s.options.Tokens, s.options.Issued, s.options.WithoutTokens = o.Tokens, o.Issued, o.WithoutTokens
	s.admins.Tokens, s.admins.Issued, s.admins.WithoutTokens = a.Tokens, a.Issued, a.WithoutTokens
	err := s.setTokens(s.options, s.admins)
	s.saveLocalToken()
	return err
}

package http

import (
	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
)

// TokenLists are the tokens of a node, as its configuration has them.
type TokenLists struct {
	HTTP   []Token  `json:"http"`
	Admin  []Token  `json:"admin"`
	Leaves []string `json:"leaves"` // the names of those that leaves may use; none: all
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
	return writeJSON(c, fasthttp.StatusOK, TokenLists{orEmpty(lists.HTTP), orEmpty(lists.Admin), orEmpty(lists.Leaves)})
}

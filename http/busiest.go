package http

import (
	"errors"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
)

const defaultBusiest = 10

var busiestParameters = parameterSet{once: []string{"registry", "limit"}}

// busiest answers GET /v1/busiest. [call.checkWhole] has refused a token that may read only some names.
func (s *Server) busiest(c *call) error {
	err := c.parse(&busiestParameters)
	if err != nil {
		return err
	}
	sources, limit := s.deps.Traffic.Sources(), defaultBusiest
	for _, p := range c.params {
		switch {
		case p.key == "limit":
			limit, err = parseLimit(p.value)
		case slices.Contains(sources, p.value):
			sources = []string{p.value}
		default:
			err = errors.New(unknownRegistry(p.value, s.deps.RegistryNames()))
		}
		if err != nil {
			return problem.BadRequest(p.key, "%s: %v", p.key, err)
		}
	}
	return writeJSON(c, fasthttp.StatusOK, s.deps.Traffic.Busiest(sources, limit))
}

package http

import (
	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/registry"
)

// coverage answers GET /v1/coverage. Its examples are names, so checkWhole must keep out the
// tokens that may read only some.
func (s *Server) coverage(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	var list []registry.Coverage
	if s.deps.Coverage != nil {
		list = s.deps.Coverage()
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Coverage []registry.Coverage `json:"coverage"`
	}{orEmpty(list)})
}

package http

import (
	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/registry"
)

// status answers GET /v1/status.
func (s *Server) status(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	status := s.deps.Status()
	status.Degraded = orEmpty(status.Degraded)
	return writeJSON(c, fasthttp.StatusOK, status)
}

// registries answers GET /v1/registries.
func (s *Server) registries(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Registries []registry.RegistryStatus `json:"registries"`
	}{orEmpty(s.deps.Registries())})
}

// plugins answers GET /v1/plugins.
func (s *Server) plugins(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Plugins []registry.PluginStatus `json:"plugins"`
	}{orEmpty(s.deps.Plugins())})
}

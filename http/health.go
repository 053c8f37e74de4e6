package http

import (
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
)

// healthz answers 200 as long as the process can answer.
func (s *Server) healthz(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Status string `json:"status"`
	}{"ok"})
}

var readyParameters = parameterSet{once: []string{"synced"}}

// readyz tells load balancers whether to send requests to this node, or with synced, leaves.
func (s *Server) readyz(c *call) error {
	if err := c.parse(&readyParameters); err != nil {
		return err
	}
	ready, degraded := s.deps.Ready()
	if c.has("synced") {
		if value := c.params[0].value; value != "true" {
			return problem.BadRequest("synced", "synced: %q: true expected", value)
		}
		ready = ready && !slices.Contains(degraded, "unsynced")
	}
	if s.draining.Load() {
		ready, degraded = false, append([]string{"draining"}, degraded...)
	}
	if len(degraded) > 0 && !s.mayReadStatus(c) {
		degraded = kindsOf(degraded)
	}
	status := fasthttp.StatusOK
	if !ready {
		status = fasthttp.StatusServiceUnavailable
	}
	return writeJSON(c, status, struct {
		Ready    bool     `json:"ready"`
		Degraded []string `json:"degraded"`
	}{ready, orEmpty(degraded)})
}

// mayReadStatus reports whether the caller may read all names on its port, and would
// get the status on the admin port.
func (s *Server) mayReadStatus(c *call) bool {
	readsAll := func(p *port) bool {
		token, err := p.tokens.Current().Check(c.credential())
		return err == nil && token.Allows(auth.ScopeRead) && token.Reads == nil
	}
	if s.admin.tokens.Guarded() && !c.port.tokens.Guarded() {
		return false // an open port must not tell whether a token of the admin port is valid
	}
	return readsAll(c.port) && readsAll(s.admin)
}

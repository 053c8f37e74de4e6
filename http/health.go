package http

import (
	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/model/fault"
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
	ready, faults := s.readiness()
	if c.has("synced") {
		if value := c.params[0].value; value != "true" {
			return problem.BadRequest("synced", "synced: %q: true expected", value)
		}
		ready = ready && len(fault.Select(faults, "", fault.Unsynced)) == 0
	}
	if s.draining.Load() {
		ready, faults = false, append([]fault.Fault{{Kind: fault.Draining, Text: "draining"}}, faults...)
	}
	degraded := fault.Texts(faults)
	if len(faults) > 0 && !s.mayReadStatus(c) {
		degraded, faults = fault.Summaries(faults), nil
	}
	if s.deps.Faults == nil { // they were only inferred from texts
		faults = nil
	}
	status := fasthttp.StatusOK
	if !ready {
		status = fasthttp.StatusServiceUnavailable
	}
	return writeJSON(c, status, struct {
		Ready    bool          `json:"ready"`
		Degraded []string      `json:"degraded"`
		Faults   []fault.Fault `json:"faults,omitempty"`
	}{ready, orEmpty(degraded), faults})
}

func (s *Server) readiness() (ready bool, faults []fault.Fault) {
	if s.deps.Faults != nil {
		return s.deps.Faults()
	}
	ready, degraded := s.deps.Ready()
	return ready, fault.Parse(degraded, false)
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

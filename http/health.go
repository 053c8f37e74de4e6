package http

import (
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/localtoken"
)

// healthz answers 200 as long as the process can answer.
func (s *Server) healthz(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	if path := c.port.localTokenFile(); path != "" {
		c.setHeader(localtoken.Header, path)
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Status string `json:"status"`
	}{"ok"})
}

var readyParameters = parameterSet{once: []string{"synced", "copied"}}

// headerCopied is no parameter, because the chart sends it to older releases too, which refuse unknown parameters.
const headerCopied = "Edgecache-Copied"

// readyz tells load balancers whether to send requests to this node, or with synced, leaves.
// With copied, it tells whoever replaces the members whether the next one may go.
func (s *Server) readyz(c *call) error {
	if err := c.parse(&readyParameters); err != nil {
		return err
	}
	for _, p := range c.params {
		if p.value != "true" {
			return problem.BadRequest(strings.Clone(p.key), "%s: %q: true expected", p.key, p.value)
		}
	}
	once := string(c.ctx.Request.Header.Peek(headerCopied))
	if once != "" && once != "once" {
		return problem.BadRequest(headerCopied, "%s: %q: once expected", headerCopied, once)
	}
	ready, faults := s.deps.Ready()
	var copied *bool // nil: the caller has not asked
	if c.has("copied") {
		copied = new(s.deps.Copied())
	} else if once != "" {
		copied = new(s.deps.CopiedOnce(ready))
	}
	var queued *int
	if copied != nil && !*copied {
		if ready = false; s.deps.CopiesQueued != nil {
			queued = new(s.deps.CopiesQueued())
		}
	}
	if c.has("synced") || c.has("copied") {
		ready = ready && len(fault.Select(faults, "", fault.Unsynced)) == 0
	}
	if s.draining.Load() {
		ready, faults = false, append([]fault.Fault{{Kind: fault.Draining, Text: "draining"}}, faults...)
	}
	degraded := fault.Texts(faults)
	if len(faults) > 0 && !s.mayReadStatus(c) {
		degraded, faults = fault.Summaries(faults), nil
	}
	status := fasthttp.StatusOK
	if !ready {
		status = fasthttp.StatusServiceUnavailable
	}
	return writeJSON(c, status, struct {
		Ready    bool          `json:"ready"`
		Copied   *bool         `json:"copied,omitempty"`
		Queued   *int          `json:"copies_queued,omitempty"`
		Degraded []string      `json:"degraded"`
		Faults   []fault.Fault `json:"faults,omitempty"`
	}{ready, copied, queued, orEmpty(degraded), faults})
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

package http

import (
	"cmp"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/internal/base/textfile"
)

// tell returns what the audit log will say of the request, so that a handler can
// add what only it knows.
func (c *call) tell() *audit.Entry {
	if c.told == nil {
		c.told = &audit.Entry{}
	}
	return c.told
}

// Audit implements [face.Call].
func (c *call) Audit(request string) {
	if request == "" {
		c.told = nil
		return
	}
	c.tell().What, c.tell().Request = "write", request
}

// audit writes to the audit log what a request has changed, or tried to change.
// All requests come here, also those that were refused before their route was
// looked up. So no handler can forget it.
func (s *Server) audit(c *call) {
	path := pathOf(c.ctx)
	if !c.nameAction(path) {
		return
	}
	e := c.tell()
	if c.token != nil {
		e.Who = c.token.Name
	}
	if c.token == nil || c.ctx.Response.StatusCode() == fasthttp.StatusForbidden {
		earlier, ok := s.refusals.allow(e.Who)
		if !ok {
			return
		}
		e.Detail = cmp.Or(earlier, e.Detail)
	}
	e.From, e.Via, e.Began = c.senderIP().String(), cmp.Or(c.protocol, c.port.name), c.ctx.Time()
	e.Request = harmless(cmp.Or(e.Request, c.Method()+" "+path))
	e.Agent = harmless(string(c.ctx.UserAgent()))
	for i := range e.Selectors {
		of := &e.Selectors[i]
		of.Service, of.Tag, of.Prefix = harmless(of.Service), harmless(of.Tag), harmless(of.Prefix)
	}
	e.Name = harmless(e.Name)
	e.Status, e.Problem = c.ctx.Response.StatusCode(), c.problem
	s.deps.Audit(*e)
}

// nameAction notes what the request does, and reports whether that is audited.
func (c *call) nameAction(path string) bool {
	admin := c.port == c.port.server.admin
	if !admin && !c.ctx.IsPut() && !c.ctx.IsDelete() {
		return c.told != nil
	}
	switch r, err := c.port.table.find(c, []byte(path)); {
	case err == nil && r.class == classWrite:
		e := c.tell()
		if e.What = "set"; c.ctx.IsDelete() {
			e.What = "delete"
		}
		if e.Selectors == nil { // it was refused before a registry was chosen
			e.Selectors = []audit.Selector{{Service: c.name}}
		}
	case err == nil && r.class == classAdmin:
		c.tell().What, c.tell().Name = r.action(), c.name
	default:
		return !admin && c.told != nil
	}
	return true
}

// action returns the name for what a route does. It consists of the fixed parts of
// the path, such as keyring-install.
func (r *route) action() string {
	parts := strings.Split(strings.TrimPrefix(r.pattern, "/v1/"), "/")
	fixed := parts[:0]
	for _, part := range parts {
		if !strings.HasPrefix(part, "{") {
			fixed = append(fixed, part)
		}
	}
	return strings.Join(fixed, "-")
}

// maxAudited is the longest text that the audit log has of a client, in bytes. No
// name is longer.
const maxAudited = 512

// harmless returns a text of a client without the credentials of URLs, and not
// longer than allowed.
func harmless(text string) string {
	if strings.ContainsAny(text, "?&@") {
		text = textfile.WithoutCredentials(text)
	}
	if len(text) > maxAudited {
		return text[:maxAudited] + "…"
	}
	return text
}

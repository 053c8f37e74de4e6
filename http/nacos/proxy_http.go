package nacos

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/registry"
)

// passed has the routes that Nacos answers, and of which the node knows what they touch, with the scope that each needs.
var passed = map[string]string{
	"POST /v1/ns/instance": access.Write, "PUT /v1/ns/instance": access.Write, "DELETE /v1/ns/instance": access.Write, "PUT /v1/ns/instance/beat": access.Write,
	"POST /v2/ns/instance": access.Write, "PUT /v2/ns/instance": access.Write, "DELETE /v2/ns/instance": access.Write, "PUT /v2/ns/instance/beat": access.Write,
	"POST /v3/client/ns/instance": access.Write, "DELETE /v3/client/ns/instance": access.Write,
	"POST /v3/admin/ai/mcp": access.Write, "DELETE /v3/admin/ai/mcp": access.Write,

	"GET /v1/cs/configs": access.Read, "POST /v1/cs/configs/listener": access.Read, "POST /v1/cs/configs": access.Write, "DELETE /v1/cs/configs": access.Write,
	"GET /v2/cs/config": access.Read, "POST /v2/cs/config": access.Write, "DELETE /v2/cs/config": access.Write,
	"GET /v3/client/cs/config": access.Read,
}

// otherReads and otherWrites match the further routes of applications. Only callers that no rule or filter
// restricts may use them. Users, roles and the operation of the cluster stay out of reach, because a Nacos
// may trust the node's address.
var (
	otherReads = regexp.MustCompile(`^GET /v[123](/admin|/client|/console)?/` +
		`(ns/(instance|service|catalog)|cs/(config|history)|ai/(a2a|agent|prompt|skill)|(core/)?namespace)s?(/[a-zA-Z]+)*$`)
	otherWrites = regexp.MustCompile(`^(POST|PUT|DELETE) /(v3/admin/(ai/a2a|ai/mcp|cs/config|ns/instance|ns/service)|v[12]/ns/service)$`)
)

// scopeOf returns the scope that a route needs to be passed on, or "" if it never is.
func scopeOf(route string) string {
	switch {
	case otherReads.MatchString(route):
		return access.Read
	case otherWrites.MatchString(route):
		return access.Write
	}
	return passed[route]
}

// passHTTP lets Nacos answer a request over HTTP.
func (s *Server) passHTTP(w http.ResponseWriter, r *http.Request, path, scope string) error {
	asks, f := asked(r, scope), r.Form
	if scope == access.Write && !strings.HasSuffix(path, "/beat") && f.Get("heartBeat") != "true" {
		asks.Writes = wordsOf(r.Method, path, f.Get("namespaceId"), f.Get("tenant"), f.Get("groupName"), f.Get("group"), f.Get("serviceName"), f.Get("dataId"), f.Get("mcpName"), f.Get("agentName"))
	}
	c, err := s.admit(r.Context(), asks, secretOf(r))
	if err != nil {
		return err
	}
	status, err := c.relay(w, r, path, scope)
	if err != nil {
		status, _ = s.explain(err)
	}
	c.Audit(status)
	return err
}

func (c *call) relay(w http.ResponseWriter, r *http.Request, path, scope string) (status int, err error) {
	c.notePassing(path)
	if _, err := c.proxy(); err != nil {
		return 0, err
	}
	if passed[r.Method+" "+path] == "" && !c.seesAll() {
		return 0, refuse(http.StatusForbidden, "rules and filters cannot judge this request; send it to Nacos itself")
	}
	if err := c.checkRules(registeredByHTTP(r.Form, path)); err != nil {
		return 0, err
	}
	if n, _ := r.Body.Read(make([]byte, 1)); n > 0 {
		return 0, refuse(http.StatusUnsupportedMediaType, "parameters in the URL, or a POST or PUT of application/x-www-form-urlencoded, expected")
	}
	allowed, release, err := c.Hold()
	if err != nil {
		return 0, err
	}
	defer release()
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	defer context.AfterFunc(allowed, cancel)()
	var a *reply
	if out := c.outgoing(r, path); scope == access.Write {
		a, err = c.relayWrite(ctx, r, out)
	} else {
		a, err = c.relayRead(ctx, out)
	}
	if err != nil {
		return 0, err
	}
	c.noteRelayed(a.Status)
	maps.Copy(w.Header(), a.Header)
	w.WriteHeader(a.Status)
	_, _ = w.Write(a.Body) // the client may be gone
	return a.Status, nil
}

func (c *call) relayRead(ctx context.Context, r *webRequest) (*reply, error) {
	if err := c.checkFilters(subject{}); err != nil {
		return nil, err
	}
	switch r.path {
	case "/v1/cs/configs", "/v2/cs/config", "/v3/client/cs/config":
		return c.readConfig(ctx, configOfHTTP(r), c.overHTTP(r))
	}
	a, err := c.send(ctx, r)
	if err == nil && a.Status == http.StatusOK && r.path == "/v1/cs/configs/listener" {
		c.renew(func() []renewal { return c.renewalsOfHTTP(r) })
	}
	return a, err
}

func (c *call) relayWrite(ctx context.Context, r *http.Request, out *webRequest) (_ *reply, err error) {
	began, written := time.Now(), c.writeOfHTTP(r, out.path)
	if strings.Contains(out.path, "/ns/instance") {
		err = c.checkRegistration(registeredByHTTP(r.Form, out.path))
	} else {
		err = c.checkFilters(subject{kind: registry.KindMCP, namespace: r.Form.Get("namespaceId"), name: cmp.Or(written.name, r.Form.Get("mcpName"))})
	}
	if err == nil && written.kind == registry.KindMCP && written.updated {
		err = c.checkUpdate(&written)
	}
	if err != nil {
		return nil, err
	}
	out.writes = true
	a, err := c.send(ctx, out)
	switch {
	case err == errUnanswered, err == nil && a.Status >= http.StatusInternalServerError:
		c.doubt(written.subject)
	case err != nil, a.Status != http.StatusOK:
	case strings.Contains(out.path, "/cs/"):
		c.supersedeConfig(configOfHTTP(out), r.Method == http.MethodDelete, began)
	default:
		c.invalidate(&written, began)
	}
	return a, err
}

// outgoing returns a request for Nacos, without the node's token.
func (c *call) outgoing(r *http.Request, path string) *webRequest {
	out := &webRequest{method: r.Method, path: path, header: endToEnd(r.Header), query: r.URL.Query(), form: maps.Clone(r.PostForm)}
	out.header.Set("X-Forwarded-For", c.ClientIP().String())
	if !c.server.control.Guarded() {
		return out
	}
	for _, part := range []map[string][]string{out.header, out.query, out.form} {
		for name, values := range part {
			if !isSecret(name) {
				continue
			}
			switch _, theirs, _ := strings.Cut(values[0], secretEnd); {
			case theirs == "":
				delete(part, name)
			case name == "Authorization":
				part[name] = []string{"Bearer " + theirs}
			default:
				part[name] = []string{theirs}
			}
		}
	}
	return out
}

package http

import (
	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
)

// With the following methods, a call serves a face whose requests and errors are in
// the bodies, as those of an MCP server are.

// JSONBody implements [face.Call].
func (c *call) JSONBody() ([]byte, error) {
	origin := asString(c.ctx.Request.Header.Peek(fasthttp.HeaderOrigin))
	if origin != "" && !isProgram(origin) && !c.live.corsAny && !c.live.namesOrigin(origin) {
		return nil, problem.Forbidden.Because("a web page of %.100q sent this request: if it may, add its origin to http.cors", origin)
	}
	if !isJSON(c.ctx) {
		return nil, problem.WrongMediaType.Because("Content-Type %q: application/json expected", c.ctx.Request.Header.ContentType())
	}
	return c.ctx.PostBody(), nil
}

// Respond implements [face.Call].
func (c *call) Respond(status int, mediaType string, body []byte) {
	c.setHeader(headerCacheControl, "no-store")
	c.setHeader(fasthttp.HeaderXContentTypeOptions, "nosniff")
	c.ctx.Response.SetStatusCode(status)
	c.ctx.Response.Header.SetContentType(mediaType)
	c.ctx.Response.SetBodyRaw(body)
}

// Explain implements [face.Call].
func (c *call) Explain(err error) string {
	p := problem.Of(err)
	if p.Status == fasthttp.StatusInternalServerError && !chosen(err) {
		c.port.server.deps.Logger.Error("request failed", "path", pathOf(c.ctx), "error", err)
	}
	return p.Detail
}

// Hides implements [face.Call].
func (c *call) Hides(server string) bool { return c.port.server.hides(c, server) }

package http

import (
	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/http/ui"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// dashboardHeaders restrict what the dashboard's page can do in a browser. It
// runs only its own scripts, turns no text into markup, and speaks only to this
// node. No other page can show it inside of itself.
var dashboardHeaders = [][2]string{
	{fasthttp.HeaderContentSecurityPolicy, "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"},
	{fasthttp.HeaderXContentTypeOptions, "nosniff"},
	{fasthttp.HeaderXFrameOptions, "DENY"},
	{fasthttp.HeaderReferrerPolicy, "no-referrer"},
	{"Cross-Origin-Opener-Policy", "same-origin"},
	{"Cross-Origin-Resource-Policy", "same-origin"},
}

// dashboard answers GET /ui/ and GET /ui/{file}. The files hold no secrets, so
// they need no token. The page asks its user for one if the node wants it.
func (s *Server) dashboard(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	files, err := ui.Files()
	if err != nil {
		return err
	}
	name := c.name
	if name == "" {
		name = ui.Index
	}
	file := files[name]
	if file == nil {
		return problem.NoSuchRoute.Because("the dashboard has no such file; it begins at /ui/")
	}
	h := &c.ctx.Response.Header
	for _, header := range dashboardHeaders {
		h.Set(header[0], header[1])
	}
	h.Set(headerCacheControl, "no-cache")
	h.Set(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
	if c.matched(asBytes(file.ETag)) {
		return nil
	}
	h.SetContentType(file.MediaType)
	c.ctx.Response.SetBodyRaw(file.Body)
	if headers.AcceptsGzip(c.ctx.Request.Header.Peek(fasthttp.HeaderAcceptEncoding)) {
		c.ctx.Response.SetBodyRaw(file.Gzip)
		h.SetContentEncoding("gzip")
	}
	return nil
}

// toDashboard leads to the dashboard with a relative link, so that it works
// behind a proxy that adds a prefix to the path.
func (s *Server) toDashboard(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	c.ctx.Response.Header.Set(fasthttp.HeaderLocation, "ui/")
	c.ctx.Response.SetStatusCode(fasthttp.StatusFound)
	return nil
}

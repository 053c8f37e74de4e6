package http

import "github.com/edgecache/edgecache/docs"

// openAPI answers with the description of this very build, for generators of clients.
func (s *Server) openAPI(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	c.ctx.Response.Header.Set(headerCacheControl, "no-cache")
	c.ctx.Response.Header.SetContentType("text/yaml; charset=utf-8") // openapi-python-client cannot read application/yaml as an answer
	c.ctx.Response.SetBodyRaw(asBytes(docs.OpenAPI))
	return nil
}

package http

import (
	"bytes"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
)

// scopeFollow is for following the progress of a change. A token that may make
// changes, or one that may read, is enough.
const scopeFollow = auth.ScopeInvalidate + " " + auth.ScopeRead

// logChange logs a change that the caller's token made, or tried to make.
func (s *Server) logChange(c *call, message string, args ...any) {
	s.deps.Logger.Info(message, append([]any{"token", c.token.Name, "address", c.ctx.RemoteAddr().String()}, args...)...)
}

// author names the caller, for those who follow changes.
func (c *call) author() string {
	if c.token == nil || c.token == auth.Anyone {
		return c.ctx.RemoteIP().String()
	}
	return "token " + c.token.Name + " from " + c.ctx.RemoteIP().String()
}

// jsonBody returns the request's body. It returns an error if the Content-Type
// is not JSON.
func jsonBody(c *call) ([]byte, error) {
	if !isJSON(c.ctx) {
		return nil, problem.WrongMediaType.Because("Content-Type %q: application/json expected", c.ctx.Request.Header.ContentType())
	}
	return c.ctx.PostBody(), nil
}

// emptyBody returns an error unless the request's body is empty or {}.
func emptyBody(c *call) error {
	if len(bytes.TrimSpace(c.ctx.PostBody())) == 0 {
		return nil
	}
	body, err := jsonBody(c)
	if err != nil {
		return err
	}
	return decodeObject(body, "", nil)
}

// metrics answers GET /metrics.
func (s *Server) metrics(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	var out bytes.Buffer
	mediaType, err := s.deps.Metrics(&out, string(c.ctx.Request.Header.Peek(fasthttp.HeaderAccept)))
	if err != nil {
		return err
	}
	c.vary("Accept, Accept-Encoding")
	c.compressible(out.Bytes())
	c.ctx.Response.Header.SetContentType(mediaType)
	return nil
}

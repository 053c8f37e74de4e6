package http

import (
	"bytes"
	"context"
	"errors"
	"net"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/clientlimit"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
)

// serve answers one request.
func (p *port) serve(ctx *fasthttp.RequestCtx) {
	s := p.server
	c := s.acquireCall(ctx, p)
	defer s.finish(c)
	var start time.Time
	if c.tick++; c.tick%sampled == 0 {
		start = time.Now()
	}
	err := p.handle(c)
	if c.away {
		return
	}
	if err != nil {
		s.fail(c, err)
	}
	c.keepPrivate()
	if !start.IsZero() {
		reads := c.class == classLookup || c.class == classFace
		c.shard.time(time.Since(start), reads && c.wait < 0 && p == s.data)
	}
}

// finish ends a call, and counts it. If the handler has panicked, the request
// fails with status 500, and the node goes on.
func (s *Server) finish(c *call) {
	ctx := c.ctx
	cause := recover()
	if cause != nil {
		s.counters.panics.Add(1)
		s.deps.Logger.Error("handler panicked", "panic", cause, "path", pathOf(ctx), "stack", string(debug.Stack()))
		ctx.Response.Reset()
		c.fail(problem.Internal.Because("the error is in the log"))
	}
	if own := connOf(ctx); !c.away && (own == nil || own.crowd == nil) {
		c.shard.count(c.class, ctx.Response.StatusCode())
	}
	c.count()
	if s.deps.Audit != nil && (c.told != nil || !ctx.IsGet() && !ctx.IsHead()) {
		s.audit(c)
	}
	if s.draining.Load() || ctx.Request.Header.ConnectionClose() {
		ctx.Response.SetConnectionClose()
	}
	if cause == nil { // after a panic, another goroutine may still use the call
		c.release(s)
	}
}

// fail answers with the problem for an error. It also counts and logs some
// problems.
func (s *Server) fail(c *call, err error) {
	p := problem.Of(err)
	switch {
	case errors.Is(err, context.Canceled):
		c.outcome.Outcome = traffic.Aborted
	case p.Status == fasthttp.StatusTooManyRequests:
		s.counters.limited.Add(1)
	case p.Status == fasthttp.StatusInternalServerError && !chosen(err):
		s.deps.Logger.Error("request failed", "path", pathOf(c.ctx), "error", err)
	}
	c.fail(p)
}

// fail makes the problem the whole answer.
func (c *call) fail(p *problem.Problem) {
	c.problem = p.Word()
	p.Write(&c.ctx.Response)
}

// chosen reports whether a face has chosen the status of err, as Consul's 500 for
// a registry that is down. Such an error is no fault of this program.
func chosen(err error) bool {
	_, ok := errors.AsType[*face.Failure](err)
	return ok
}

// pathOf returns the path of a request for the log, without the parameters, of
// which one may be a token.
func pathOf(ctx *fasthttp.RequestCtx) string {
	path, _ := splitTarget(ctx.Request.Header.RequestURI())
	return string(path)
}

// respellClose tells fasthttp of a wish to close that it has missed, because it knows only one spelling.
// WordPress sends "Connection: Close", and reads until the connection ends.
func respellClose(h *fasthttp.RequestHeader) {
	for option, rest := "", asString(h.Peek("Connection")); rest != ""; {
		if option, rest = headers.CutMember(rest); strings.EqualFold(option, "close") {
			h.SetConnectionClose()
		}
	}
}

// handle checks a request, finds its route and calls the handler.
func (p *port) handle(c *call) error {
	c.seen = scanHeaders(c.ctx.Request.Header.RawHeaders())
	if c.seen&seenConnection != 0 {
		respellClose(&c.ctx.Request.Header)
	}
	if err := p.checkShape(c); err != nil {
		return err
	}
	if err := p.gate.Load().check(c.ctx); err != nil {
		return err
	}
	if c.live.limits.RequestsPerSecond > 0 && !p.allowed(c) {
		return problem.RateLimited.Because("more than %d requests a second from your address", c.live.limits.RequestsPerSecond)
	}
	path, search := splitTarget(c.ctx.Request.Header.RequestURI())
	c.search = search
	if len(path) > maxPath && !p.server.deps.Control.TakesAnyKey() { // the limit of the headers bounds a long key
		return problem.PathTooLong.Because("the path has %d bytes, the most is %d", len(path), maxPath).Closing()
	}
	if p == p.server.data && (c.live.corsAny || len(c.live.cors) > 0) {
		if p.cors(c) {
			return nil
		}
	}
	r, err := p.table.find(c, path)
	if err != nil {
		return p.withHint(c, path, err)
	}
	c.class = r.class
	if r.scope != "" {
		if err := p.authorize(c, r.scope); err != nil {
			return err
		}
		if err := c.checkWhole(r); err != nil {
			return err
		}
	}
	if err := r.handle(p.server, c); c.refusal == nil {
		return err
	}
	return c.refusal
}

// withHint says where a person finds what the data port does not have.
func (p *port) withHint(c *call, path []byte, err error) error {
	if p != p.server.data || problem.Of(err).Status != fasthttp.StatusNotFound {
		return err
	}
	const here = "this port answers /healthz, /readyz and lookups such as /v1/services/NAME"
	_, absent := p.server.admin.table.find(c, path)
	switch {
	case absent == nil || string(path) == "/":
		return problem.NoSuchRoute.Because("%v; %s, and the dashboard, metrics and status are on the admin port (admin.listen, by default 7401)", face.ErrNoRoute, here)
	case bytes.HasPrefix(path, []byte("/v1/service/")):
		return problem.NoSuchRoute.Because("%v; did you mean /v1/services/NAME?", face.ErrNoRoute)
	case bytes.HasPrefix(path, []byte("/v1/")): // Consul's face has hints of its own
		return err
	}
	return problem.NoSuchRoute.Because("%v; %s, and a mirror has a port of its own (its listen, or 7480 with --origin)", face.ErrNoRoute, here)
}

// allowed counts the request towards the client's rate, and reports whether the
// rate allows it.
func (p *port) allowed(c *call) bool {
	if connOf(c.ctx).repeats() {
		return true // it was counted when it came
	}
	return p.clientOf(c).Allow()
}

func (p *port) clientOf(c *call) *clientlimit.Client {
	if cn := connOf(c.ctx); cn != nil && len(c.live.trusted) == 0 {
		return cn.client
	}
	return p.clients.Get(c.senderIP())
}

// maxPath is the longest path that is accepted, in bytes. The longest name
// fits, even if all of it is percent-encoded.
const maxPath = 2 << 10

// splitTarget divides a request target into the raw path, and what follows the
// question mark. search is nil if there is no question mark.
func splitTarget(target []byte) (path, search []byte) {
	if len(target) > 0 && target[0] != '/' { // a whole URL, as some proxies send it
		if i := bytes.Index(target, []byte("://")); i >= 0 {
			target = target[i+3:]
			target = target[max(0, bytes.IndexByte(target, '/')):]
		}
	}
	if i := bytes.IndexByte(target, '?'); i >= 0 {
		return target[:i], target[i+1:]
	}
	return target, nil
}

// checkShape refuses requests that some servers and proxies read differently.
// With such a request, an attacker could hide a second one from a proxy. So the
// connection is closed afterwards. fasthttp has already refused requests with
// two Host, Content-Length or Transfer-Encoding headers, and malformed chunks.
func (p *port) checkShape(c *call) error {
	h := &c.ctx.Request.Header
	why := ""
	switch {
	case h.IsHTTP11():
		if len(h.Host()) == 0 {
			why = "an HTTP/1.1 request needs Host"
		}
	case string(h.Protocol()) != "HTTP/1.0":
		why = "HTTP/1.1 or HTTP/1.0 expected"
	case h.ContentLength() == -1:
		why = "HTTP/1.0 has no Transfer-Encoding"
	}
	switch chunked := h.ContentLength() == -1; {
	case c.seen&seenTransferEncoding == 0:
	case c.seen&seenContentLength != 0:
		why = "Content-Length together with Transfer-Encoding"
	case !chunked:
		why = "Transfer-Encoding: chunked is the only one that is read"
	}
	if why == "" {
		return nil
	}
	p.server.counters.malformed.Add(1)
	return problem.BadRequest("", "%s; the connection is closed", why).Closing()
}

// expect answers "Expect: 100-continue". It refuses a body that is too large before
// the client sends it.
func (p *port) expect(ctx *fasthttp.RequestCtx) int {
	if most := int(p.server.live.Load().limits.Body); most == 0 || ctx.Request.Header.ContentLength() <= most {
		return fasthttp.StatusContinue
	}
	p.malformed(ctx, fasthttp.ErrBodyTooLarge)
	return ctx.Response.StatusCode()
}

// malformed answers a request that fasthttp could not read, and closes the
// connection.
func (p *port) malformed(ctx *fasthttp.RequestCtx, err error) {
	if errors.Is(err, syscall.ECONNRESET) { // load generators and health checks end their connections that way
		return
	}
	p.server.counters.malformed.Add(1)
	limits := p.server.live.Load().limits
	var timeout net.Error
	answer := problem.BadRequest("", "the request line, the headers or the body's framing are not HTTP/1.1; the connection is closed")
	if _, ok := errors.AsType[*fasthttp.ErrSmallBuffer](err); ok {
		answer = problem.HeadersTooLarge.Because("request line and headers have more than %s; POST /v1/lookup and POST /v1/watch take up to %d names in the body", limits.Header, maxBatch)
	} else if errors.Is(err, fasthttp.ErrBodyTooLarge) {
		answer = problem.TooLarge.Because("the body has more than %s", limits.Body)
	} else if errors.As(err, &timeout) && timeout.Timeout() {
		answer = problem.SlowClient.Because("the request was not complete after %s", limits.Read)
	}
	answer.Closing().Write(&ctx.Response)
	p.server.shards[0].count(classOther, answer.Status)
	if p == p.server.data {
		p.server.deps.Traffic.Count(&traffic.Request{Outcome: traffic.Refused})
	}
}

const exposedHeaders = "Age, Cache-Status, ETag, Edgecache-Filter, Edgecache-Index, Edgecache-Registry, Retry-After"

// cors adds the headers with which pages of the configured origins may read the
// answer. It returns true if the request was a preflight, which needs no other
// answer.
func (p *port) cors(c *call) bool {
	origin := c.ctx.Request.Header.Peek(fasthttp.HeaderOrigin)
	h := &c.ctx.Response.Header
	if !c.live.corsAny {
		c.vary(fasthttp.HeaderOrigin)
	}
	fromPage := len(origin) > 0 && asString(origin) != corsNone
	allowed := fromPage && (c.live.namesOrigin(asString(origin)) || c.live.corsAny)
	if !allowed {
		return false
	}
	if c.live.corsAny {
		origin = []byte("*")
	}
	h.SetBytesV(fasthttp.HeaderAccessControlAllowOrigin, origin)
	h.Set(fasthttp.HeaderAccessControlExposeHeaders, exposedHeaders)
	if !c.ctx.IsOptions() || len(c.ctx.Request.Header.Peek(fasthttp.HeaderAccessControlRequestMethod)) == 0 {
		return false
	}
	h.Set(fasthttp.HeaderAccessControlAllowMethods, "GET, HEAD, POST")
	h.Set(fasthttp.HeaderAccessControlAllowHeaders, "Authorization, Cache-Control, Content-Type, Edgecache-Zone, If-None-Match, Last-Event-ID, "+
		"Mcp-Method, Mcp-Name, Mcp-Protocol-Version")
	h.Set(fasthttp.HeaderAccessControlMaxAge, "600")
	c.ctx.Response.SetStatusCode(fasthttp.StatusNoContent)
	return true
}

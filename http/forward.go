package http

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Forward implements [face.Call].
func (c *call) Forward(send func(*http.Request) (*http.Response, error)) error {
	if c.fromPage() {
		return problem.Forbidden.Because("a web page sent this request, and no page may use what lies behind this node")
	}
	scope := auth.ScopeWrite
	if c.ctx.IsGet() || c.ctx.IsHead() {
		scope = auth.ScopeRead
	}
	if err := c.port.authorize(c, scope); err != nil {
		return err
	}
	if c.reads() != nil {
		return problem.Forbidden.Because("token %s may read only some names, and the server behind this node would answer for all", c.token.Name)
	}
	if err := c.port.enterWait(); err != nil {
		return err
	}
	p, relaying := c.port, false
	g := c.hold()
	ctx, gone := g.whileThere(connOf(c.ctx))
	ctx, cancel := context.WithCancel(ctx)
	end := sync.OnceFunc(func() {
		cancel()
		gone()
		p.leaveWait()
		g.release()
	})
	defer func() {
		if !relaying {
			end()
		}
	}()
	var passed traffic.Request
	req, err := c.outgoing(traffic.NewContext(ctx, &passed))
	if err != nil {
		return err
	}
	resp, err := send(req)
	c.notePassed(passed, err == nil)
	if err != nil {
		if g.revoked() {
			return cmp.Or(c.authorizeAgain(), err)
		}
		return err
	}
	relaying = true
	c.relay(resp, end)
	return nil
}

// CheckWrite implements [face.Call].
func (c *call) CheckWrite(registry string) error { return c.token.CheckWrite(registry) }

func (c *call) fromPage() bool {
	h := &c.ctx.Request.Header
	return headers.FromPage(asString(h.Peek(fasthttp.HeaderOrigin)), asString(h.Peek("Sec-Fetch-Site")))
}

// outgoing returns the request for another server. It has copies of everything,
// because a connection may still send it after the call has ended.
func (c *call) outgoing(ctx context.Context) (*http.Request, error) {
	h := &c.ctx.Request.Header
	path, search := splitTarget(h.RequestURI())
	target := string(path)
	if search != nil {
		target += "?" + string(search)
	}
	req, err := http.NewRequestWithContext(ctx, c.Method(), target, bytes.NewReader(bytes.Clone(c.ctx.Request.Body())))
	if err != nil {
		return nil, problem.BadRequest("", "%v", err)
	}
	for name, value := range h.All() {
		req.Header.Add(string(name), string(value))
	}
	endToEnd(req.Header)
	if c.port.tokens.Guarded() {
		req.Header.Del(fasthttp.HeaderAuthorization) // it has this port's token
	}
	if req.UserAgent() == "" {
		req.Header.Set(fasthttp.HeaderUserAgent, "") // or net/http writes its own
	}
	req.Header.Set(fasthttp.HeaderXForwardedFor, c.ClientIP().String())
	return req, nil
}

// endToEnd removes the headers that concern one connection, or that each server writes itself.
func endToEnd(h http.Header) {
	outbound.EndToEnd(h)
	for _, name := range []string{"Date", "Expect", "Host"} {
		delete(h, name)
	}
}

// relay answers as another server did. It calls end once the body is sent.
func (c *call) relay(resp *http.Response, end func()) {
	endToEnd(resp.Header)
	r := &c.ctx.Response
	r.SetStatusCode(resp.StatusCode)
	for name, values := range resp.Header {
		if strings.HasPrefix(name, "Access-Control-") {
			continue // only this node says which pages may read its answers
		}
		for _, value := range values {
			r.Header.Add(name, value)
		}
	}
	body := &relayed{resp.Body, end}
	if resp.ContentLength < 0 && !c.ctx.Request.Header.IsHTTP11() {
		c.stream(func(out *bufio.Writer) {
			defer body.Close()
			_, _ = io.Copy(flushing{out}, body) // the client sees that the connection ends
		})
		return
	}
	r.ImmediateHeaderFlush = resp.ContentLength < 0
	r.SetBodyStream(body, int(resp.ContentLength))
}

// A relayed body calls end when it is closed.
type relayed struct {
	io.ReadCloser
	end func()
}

func (b *relayed) Close() error {
	defer b.end()
	return b.ReadCloser.Close()
}

// flushing sends each piece at once. It has no other methods of the writer,
// because io.Copy would use them to fill the buffer first.
type flushing struct{ out *bufio.Writer }

func (f flushing) Write(b []byte) (int, error) {
	n, err := f.out.Write(b)
	if err == nil {
		err = f.out.Flush()
	}
	return n, err
}

// Invalidate implements [face.Call].
func (c *call) Invalidate(changed []registry.Selector) {
	_ = c.port.server.invalidateAll(registry.ModeVerify, changed, "a write by "+c.author(), c.tell()) // the write has happened all the same
}

// Replaced implements [face.Call].
func (c *call) Replaced(changed []registry.Selector) {
	_ = c.port.server.invalidateAll(registry.ModeHard, changed, "a write by "+c.author(), c.tell())
}

// invalidateAll invalidates, waits for all nodes, and notes that in e. It logs the first
// of several errors in a row.
func (s *Server) invalidateAll(mode registry.Mode, changed []registry.Selector, by string, e *audit.Entry) error {
	ctx, cancel := context.WithTimeout(s.base, allTimeout+s.travel())
	defer cancel()
	inv := &registry.Invalidation{Mode: mode, Selectors: slices.Clone(changed), At: time.Now().UnixMilli(), By: by, Automatic: true}
	err := s.deps.Control.Invalidate(ctx, inv)
	e.Selectors, e.Mode, e.Wait, e.ID = audit.Selectors(changed), inv.Mode.String(), string(registry.LevelAll), inv.ID()
	if err == nil || errors.Is(err, registry.ErrNotDurable) {
		c, late := s.deps.Control.AwaitWrite(ctx, inv.ID())
		// A fenced member calls nothing fresh, but may still serve a copy that must not be served at all.
		if late == nil && mode == registry.ModeHard && len(c.Fenced) > 0 {
			late = fmt.Errorf("%s has not confirmed: %w", strings.Join(c.Fenced, ", "), context.DeadlineExceeded)
		}
		err = errors.Join(err, late)
	}
	if before := s.unconfirmed.Swap(err != nil); err != nil && !before {
		s.deps.Logger.Warn("not all nodes know of a change yet", "selectors", describe(inv.Selectors), "error", err)
	}
	return err
}

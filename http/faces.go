package http

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// FaceNames are the protocols that Options.Faces may name.
var FaceNames = []string{"a2a", "catalog", "consul", "mcp", "mcp-server", "prometheus"}

// faceRoutes returns the rows of the faces that the options name. Each path of a
// public face also answers the question of a browser whether a page may send a
// request.
func faceRoutes(faces []face.Face, o *Options) []route {
	var rows, rest []route
	for _, f := range faces {
		if !slices.Contains(o.Faces, f.Name) {
			continue
		}
		scope := auth.ScopeRead
		if slices.Contains(o.Anonymous, f.Name) {
			scope = auth.ScopeAnyone
		}
		if r := f.Rest; r.Serve != nil {
			rest = append(rest, route{"", r.Pattern, "", classFace, func(_ *Server, c *call) error {
				c.late = scope
				return c.through(f.Name, r.Serve)
			}})
		}
		for _, r := range f.Routes {
			serve := func(_ *Server, c *call) error {
				if f.Public {
					c.open()
				}
				return c.through(f.Name, r.Serve)
			}
			rows = append(rows, route{r.Method, r.Pattern, scope, classFace, serve})
			if f.Public && !slices.ContainsFunc(rows, func(o route) bool { return o.method == "OPTIONS" && o.pattern == r.Pattern }) {
				rows = append(rows, route{"OPTIONS", r.Pattern, "", classFace, (*Server).preflight})
			}
		}
	}
	return append(rows, rest...)
}

// open lets a program that asks as a browser does, such as VS Code, read the answer of a
// face, unless http.cors says who may.
func (c *call) open() {
	if len(c.live.cors) > 0 {
		return
	}
	c.vary(fasthttp.HeaderOrigin)
	if origin := asString(c.ctx.Request.Header.Peek(fasthttp.HeaderOrigin)); isProgram(origin) {
		c.setHeader(fasthttp.HeaderAccessControlAllowOrigin, origin)
		c.setHeader(fasthttp.HeaderAccessControlExposeHeaders, exposedHeaders)
	}
}

// preflight answers a browser that asks whether a page may send a request.
func (s *Server) preflight(c *call) error {
	c.open()
	h := &c.ctx.Response.Header
	h.Set(fasthttp.HeaderAccessControlAllowMethods, "GET, HEAD, POST")
	h.Set(fasthttp.HeaderAccessControlAllowHeaders, "*, Authorization")
	h.Set(fasthttp.HeaderAccessControlMaxAge, "600")
	c.ctx.Response.SetStatusCode(fasthttp.StatusNoContent)
	return nil
}

// through answers a request through a face.
func (c *call) through(name string, serve func(face.Call) error) error {
	c.protocol, c.params, c.selects = name, c.params[:0], registry.DefaultSelect
	if c.search != nil {
		if err := c.parse(&anyParameters); err != nil {
			return err
		}
	}
	err := serve(c)
	if errors.Is(err, face.ErrNoRoute) { // Consul's face gets all unknown paths below /v1/
		path, _ := splitTarget(c.ctx.Request.Header.RequestURI())
		return c.port.withHint(c, path, err)
	}
	return err
}

// With the following methods, a call implements [face.Call].
var _ face.Call = (*call)(nil)

// Method implements [face.Call].
func (c *call) Method() string { return string(c.ctx.Method()) }

// Name implements [face.Call].
func (c *call) Name() string { return c.name }

// Unescape implements [face.Call].
func (c *call) Unescape(text string) (string, error) {
	out, err := c.decode(asBytes(text), false)
	if err != nil {
		return "", problem.BadRequest("", "path: %v", err)
	}
	return out, nil
}

// Values implements [face.Call].
func (c *call) Values(key string) (values []string) {
	for _, p := range c.params {
		if p.key == key {
			values = append(values, p.value)
		}
	}
	return values
}

// Select implements [face.Call].
func (c *call) Select(s registry.Select) { c.selects = s }

// Origin implements [face.Call].
func (c *call) Origin() string {
	if url := c.port.server.public; url != "" {
		return url
	}
	scheme := "http://"
	if c.ctx.IsTLS() {
		scheme = "https://"
	}
	return scheme + string(c.ctx.Host())
}

// Lookup implements [face.Call].
func (c *call) Lookup(kind registry.Kind, registryName, name string) (*registry.Result, error) {
	if !plainName(name) {
		if err := registry.CheckName(name); err != nil {
			return nil, problem.BadRequest("name", "%v", err)
		}
	}
	c.faceQuery(kind)
	if c.seen&seenCacheControl != 0 {
		if err := c.applyCacheControl(&c.query); err != nil {
			return nil, err
		}
	}
	c.query.Registry, c.query.Name, c.query.Unfrozen = registryName, name, c.hasReadThrough
	s := c.port.server
	err := s.resolve(s.base, &c.query, c, &c.result)
	if errors.Is(err, registry.ErrTooOld) {
		c.query.MaxAge = -1
		err = s.resolve(s.base, &c.query, c, &c.result)
	}
	c.noteLookup(err)
	c.unsteady = c.unsteady || c.result.Selection.Unsteady
	c.tellUnfiltered(c.result.Unfiltered())
	return &c.result, err
}

// faceQuery prepares a query for a face.
func (c *call) faceQuery(kind registry.Kind) {
	c.query = registry.Query{Kind: kind, MaxAge: -1, Timeout: c.port.server.timeout, Select: c.selects}
}

// LookupAll implements [face.Call].
func (c *call) LookupAll(kind registry.Kind, keys []registry.Key) []face.Found {
	c.faceQuery(kind)
	return c.lookupAll(c.port.server.base, keys)
}

// ReadThrough implements [face.Call].
func (c *call) ReadThrough(kind registry.Kind, keys []registry.Key) []face.Found {
	c.faceQuery(kind)
	c.query.MaxAge, c.hasReadThrough = 0, true
	return c.lookupAll(registry.ReadThrough(c.port.server.base), keys)
}

// lookupAll makes the query of the call for each key.
func (c *call) lookupAll(ctx context.Context, keys []registry.Key) []face.Found {
	s := c.port.server
	found := make([]face.Found, len(keys))
	c.query.Aside = true
	if c.query.MaxAge < 0 {
		ctx = c.surveying(ctx, keys)
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	wanted, done := c.whileWanted()
	defer done()
	survey := registry.NewSurvey(wanted)
	defer survey.End()
	attrs, filtered := &lister{c.fix(), survey}, len(s.filters()) > 0
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(batchWorkers, len(keys)) {
		query := c.query
		workers.Go(func() {
			defer s.guardWorker()
			for {
				i := int(next.Add(1)) - 1
				if i >= len(keys) || filtered && givesUp(ctx, survey) {
					return
				}
				one := &found[i]
				one.Key, one.Err = keys[i], errPanicked // the error stays if resolve panics
				query.Registry, query.Name = keys[i].Registry, keys[i].Name
				one.Err = s.resolve(ctx, &query, attrs, &one.Result)
			}
		})
	}
	workers.Wait()
	over := filtered && survey.Over()
	for i := range found {
		if over {
			found[i] = face.Found{Key: keys[i], Err: registry.ErrSurveyOver}
		}
		c.notePart(keys[i].Registry, &found[i].Result.Answer, found[i].Err)
		c.stale = c.stale || found[i].Err == nil && found[i].Result.Stale
		c.unsteady = c.unsteady || found[i].Result.Selection.Unsteady
		c.tellUnfiltered(found[i].Result.Unfiltered())
	}
	c.noteReadings(keys)
	return found
}

// surveying returns the context for a page of keys or names. All pages of an answer share one
// timeout for renewals, of which a tenth is left for writing it.
func (c *call) surveying(ctx context.Context, keys []registry.Key) context.Context {
	s := c.port.server
	if c.firstPageAt.IsZero() {
		c.firstPageAt = time.Now()
	}
	return s.deps.Control.PrepareBatch(ctx, keys, c.firstPageAt, s.timeout-s.timeout/10)
}

var errPanicked = problem.Internal.Because("the error is in the log")

// Names implements [face.Call].
func (c *call) Names(q *registry.NamesQuery) (registry.NamesPage, error) {
	return c.namesPage(c.port.server.base, q)
}

// ReadNamesThrough implements [face.Call].
func (c *call) ReadNamesThrough(q *registry.NamesQuery) (registry.NamesPage, error) {
	return c.namesPage(registry.ReadThrough(c.port.server.base), q)
}

func (c *call) namesPage(ctx context.Context, q *registry.NamesQuery) (registry.NamesPage, error) {
	s := c.port.server
	ctx, cancel := context.WithTimeout(c.surveying(ctx, nil), s.timeout)
	defer cancel()
	asked := *q
	asked.NoCache = c.reloadsList(q)
	page, err := s.reader.names(ctx, asked, c)
	c.stale = c.stale || page.Stale
	c.notePart(q.Registry, &registry.Answer{Hit: true, Stale: page.Stale}, err)
	return page, err
}

// Await implements [face.Call].
func (c *call) Await(to registry.Subscribe, wait time.Duration, look func() (changed bool, err error)) error {
	if c.late != "" {
		if err := c.port.authorize(c, c.late); err != nil {
			return err
		}
	}
	s := c.port.server
	ctx, done := s.present.whileThere(s.base, connOf(c.ctx))
	defer done()
	if c.wait = wait; c.live.limits.Wait > 0 {
		c.wait = min(wait, c.live.limits.Wait)
	}
	c.waited = true
	return s.await(ctx, c, to, func() (unchanged bool, err error) {
		c.stale, c.firstPageAt = false, time.Time{}
		c.outcome, c.lack = traffic.Request{}, traffic.Request{}
		c.ctx.Response.Header.Del(headerFilter)
		changed, err := look()
		return !changed && (err == nil || errors.Is(err, registry.ErrNotFound)), err
	})
}

// LookAgain implements [face.Call].
func (c *call) LookAgain() { c.unsteady = true }

// Document implements [face.Call].
func (c *call) Document(rec *registry.Record, version int) (document []byte, mediaType string, err error) {
	document, mediaType, unfiltered, err := c.port.server.reader.document(c, rec, version)
	c.tellUnfiltered(unfiltered)
	return document, mediaType, err
}

// SetHeader implements [face.Call].
func (c *call) SetHeader(name, value string) {
	if strings.EqualFold(name, fasthttp.HeaderVary) {
		c.vary(value)
		return
	}
	c.ctx.Response.Header.Set(name, value)
}

// SetNumber implements [face.Call].
func (c *call) SetNumber(name string, value uint64) {
	c.text = strconv.AppendUint(c.text[:0], value, 10)
	c.ctx.Response.Header.SetBytesV(name, c.text)
}

// WriteDocument implements [face.Call].
func (c *call) WriteDocument(out *registry.Result, version int, mediaType string) error {
	document, own, err := c.Document(out.Record, version)
	if err != nil {
		return err
	}
	if mediaType == "" {
		mediaType = own
	}
	c.freshness(&out.Answer)
	c.cacheability(out)
	c.setHeader(headerRegistry, out.Record.Key.Registry)
	c.text = strconv.AppendInt(append(c.text[:0], `"f`...), int64(version+1), 10)
	c.text = append(strconv.AppendUint(append(c.text, '-'), out.Record.DocumentHash(version, document), 16), '"')
	return c.inert(mediaType, c.text, document)
}

// Write implements [face.Call].
func (c *call) Write(out *registry.Answer, mediaType string, body []byte) error {
	return c.WriteBody(out, mediaType, face.NewBody(body))
}

// WriteBody implements [face.Call].
func (c *call) WriteBody(out *registry.Answer, mediaType string, body face.Body) error {
	c.setHeader(headerCacheControl, "no-cache")
	if out != nil {
		if c.outcome.Name == "" {
			c.noteView(out.Stale)
		}
		c.freshness(out)
		if passing(out) {
			c.setHeader(headerCacheControl, "no-store")
		}
	}
	if c.stale && (out == nil || out.Record == nil && !out.Stale) { // no face can forget that of a view
		c.viewStatus(true)
	}
	if body.Packed != nil {
		if c.inertHead(mediaType, c.tag(`"b`, body.Hash)) {
			c.unpacked(body.Packed)
		}
		return nil
	}
	if size := len(body.Bytes); body.Gzip != nil && size >= gzipFrom && size <= gzipTo {
		c.vary(fasthttp.HeaderAcceptEncoding)
		if headers.AcceptsGzip(c.ctx.Request.Header.Peek(fasthttp.HeaderAcceptEncoding)) {
			c.setHeader(fasthttp.HeaderContentEncoding, "gzip")
			return c.inert(mediaType, c.tag(`"g`, body.Hash), body.Gzip.Of(body.Bytes, gzipped))
		}
	}
	return c.inert(mediaType, c.tag(`"b`, body.Hash), body.Bytes)
}

package http

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

const (
	maxWatched = 1000 // services that one watch may name
	pingEvery  = 15 * time.Second
	retryEvery = 2 * time.Second // names that could not be loaded are looked up again
)

// watch answers GET and POST /v1/watch with a stream of events, see stream.
func (s *Server) watch(c *call) error {
	if c.ctx.IsHead() {
		return problem.BadRequest("", "HEAD cannot watch; use GET")
	}
	read := s.watchQuery
	if c.ctx.IsPost() {
		read = s.watchBody
	}
	to, err := read(c)
	if err != nil {
		return err
	}
	port := c.port
	if err := port.enterWait(); err != nil {
		return err
	}
	g := c.hold()
	ctx, done := g.whileThere(connOf(c.ctx))
	forget := c.waits(to)
	s.counters.watches.Add(1)
	end := func() {
		forget()
		s.counters.watches.Add(-1)
		port.leaveWait()
		g.release()
	}
	run := s.streamOf(c, ctx, g, to, end)
	h := &c.ctx.Response.Header
	h.SetContentType("text/event-stream")
	h.Set(headerCacheControl, "no-store")
	h.Set("X-Accel-Buffering", "no")
	c.follow(func(out io.Writer) (stays bool) {
		defer done()
		return run(&eventWriter{to: out, buffers: s.buffers})
	})
	return nil
}

// streamOf returns the function that sends the events of a watch. It calls end if the client
// does not stay.
func (s *Server) streamOf(c *call, ctx context.Context, g *grant, to registry.Subscribe, end func()) func(*eventWriter) (stays bool) {
	filters, may := s.reader.filterSet.Load(), c.reads()
	to.Resume = filters.suffix(may).token(string(c.ctx.Request.Header.Peek("Last-Event-Id")))
	if c.view == viewNames {
		notices := s.reader.notices(to, c)
		if c.port != s.admin {
			notices = &admittedNotices{notices, s, c.fix()}
		}
		size := connOf(c.ctx).footprintOf(nil)
		return func(out *eventWriter) bool {
			defer end()
			defer notices.Close()
			s.sendNotices(ctx, out, notices, filters, may, size)
			return false
		}
	}
	to.Resume = s.reader.resumable(&to, to.Resume)
	w := &stream{
		server: s, port: c.port, ctx: ctx, to: to, query: c.query, judged: c.judged, attrs: c.fix(), filters: filters,
		sub: s.reader.subscribe(to, c), failed: map[string]bool{}, sent: map[string]told{},
		withheld: map[string]bool{}, unsteady: map[string]bool{},
	}
	w.footprint = connOf(c.ctx).footprintOf(w.sub)
	w.query.Select.Tags = slices.Clone(w.query.Select.Tags)
	if q, ok := c.question(g); ok {
		w.question, w.seat = q.without("Last-Event-Id"), &seat{conn: connOf(c.ctx), end: end}
	}
	return func(out *eventWriter) bool { return w.sendTo(out, end) }
}

// resumable returns a token from which a stream can resume, or "". A resumed stream does not
// know which names its client has heard of, nor which verdicts are unsteady.
func (r reader) resumable(to *registry.Subscribe, token string) string {
	if r.filterSet.Load().unsteady.Load() || to.Prefix != nil && r.denies(to.Registry) {
		return ""
	}
	return token
}

// watchQuery reads the parameters. The results stay valid after the call.
func (s *Server) watchQuery(c *call) (registry.Subscribe, error) {
	var to registry.Subscribe
	if err := c.parse(&watchParameters); err != nil {
		return to, err
	}
	// The strings of a call are only valid until its handler returns, but the
	// stream goes on.
	for i := range c.params {
		c.params[i] = param{strings.Clone(c.params[i].key), strings.Clone(c.params[i].value)}
	}
	c.query = registry.Query{MaxAge: -1, Timeout: s.timeout, Select: registry.DefaultSelect}
	c.tags = nil
	for _, p := range c.params {
		switch p.key {
		case "service":
			name, err := s.nameOf(p.value)
			if err != nil {
				return to, problem.BadRequest("service", "service: %v", err)
			}
			if !slices.Contains(to.Names, name) {
				to.Names = append(to.Names, name)
			}
		case "prefix":
			to.Prefix = &p.value
		case "registry":
			if err := c.checkRegistry(p.value); err != nil {
				return to, err
			}
			c.query.Registry = p.value
		case "view":
			var err error
			if c.view, err = parseView(p.value, viewRecord, viewNames); err != nil {
				return to, problem.BadRequest("view", "view: %v", err)
			}
		case "authors":
			if err := oneOf(p.value, []string{"true", "false"}); err != nil {
				return to, problem.BadRequest("authors", "authors: %v", err)
			}
			to.Authors = p.value == "true"
		default:
			if err := c.set(p.key, p.value); err != nil {
				return to, err
			}
		}
	}
	switch {
	case len(to.Names) == 0 && to.Prefix == nil:
		return to, problem.BadRequest("service", "nothing to watch: give service=, or prefix= (empty is all)")
	case len(to.Names) > maxWatched:
		return to, problem.BadRequest("service", "%d services, the most is %d; use prefix", len(to.Names), maxWatched)
	case to.Authors && (c.view != viewNames || c.port != s.admin):
		return to, problem.BadRequest("authors", "authors needs view=names and the admin port")
	case to.Authors && c.reads() != nil:
		return to, c.notWhole()
	}
	to.Registry, to.Kind = c.query.Registry, c.query.Kind
	if c.view == viewNames {
		return to, c.onlyNames()
	}
	return to, s.probeList(c, &to)
}

// onlyNames returns an error if a parameter has no meaning for view=names.
func (c *call) onlyNames() error {
	for _, key := range append([]string{"version", "max_age"}, ofInstances...) {
		if c.has(key) {
			return problem.BadRequest(key, "view=names tells of every change and cannot be narrowed by %s", key)
		}
	}
	return nil
}

// watchBody reads the same body as POST /v1/lookup. It is for watches with so
// many names that they do not fit into a request line.
func (s *Server) watchBody(c *call) (registry.Subscribe, error) {
	var to registry.Subscribe
	b, err := s.batchBody(c, viewRecord, viewNames)
	if err != nil {
		return to, err
	}
	c.view = b.view
	for i, k := range b.keys {
		if k.Registry != b.keys[0].Registry {
			return to, problem.BadRequest("services", "services[%d] is of another registry than services[0]; a watch follows one registry, or what all say", i)
		}
		to.Names = append(to.Names, k.Name)
	}
	if len(to.Names) == 0 {
		return to, problem.BadRequest("services", "nothing to watch: services is empty")
	}
	slices.Sort(to.Names)
	to.Names = slices.Compact(to.Names)
	c.query = b.query
	c.query.Registry = b.keys[0].Registry
	if err := c.checkRegistry(c.query.Registry); c.query.Registry != "" && err != nil {
		return to, err
	}
	if b.expr != nil {
		c.judged = s.judgement(b.expr, connOf(c.ctx))
		c.query.Select.Expr = &c.judged
	}
	to.Registry, to.Kind = c.query.Registry, c.query.Kind
	return to, nil
}

// checkRegistry returns an error if there is no registry with this name.
func (c *call) checkRegistry(name string) error {
	if c.onlyChanges() {
		return nil // its write is refused in the same way whether the registry exists or not
	}
	if names := c.registryNames(); len(names) > 0 && !slices.Contains(names, name) {
		return problem.NoSuchRegistry.Because("there is no registry %q; there are %s", name, strings.Join(names, ", "))
	}
	return nil
}

// probeList returns an error if there is no list of names yet, or a filter refuses the
// caller, so that the request fails, and not the stream.
func (s *Server) probeList(c *call, to *registry.Subscribe) error {
	if to.Prefix == nil {
		return nil
	}
	_, err := s.admittedNames(s.base, registry.NamesQuery{Registry: to.Registry, Prefix: *to.Prefix, Kind: to.Kind, Limit: 1}, c)
	if errors.Is(err, registry.ErrFilterFailed) { // the stream tries again
		return nil
	}
	return err
}

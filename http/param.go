package http

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/internal/expr"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/base/suggest"
	"github.com/edgecache/edgecache/internal/base/units"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// A param is one parameter of a request, decoded.
type param struct{ key, value string }

// A parameterSet says which parameters a route accepts.
type parameterSet struct {
	once, repeated []string
	filtered       bool // also accept the parameters that filters read
	any            bool // accept every parameter, any number of times
}

var (
	lookupParameters = parameterSet{
		once:     []string{"health", "version", "zone", "port", "filter", "view", "kind", "max_age", "index", "wait"},
		repeated: []string{"tag"},
		filtered: true,
	}
	valueParameters = parameterSet{once: []string{"registry", "max_age", "index", "wait"}, filtered: true}
	listParameters  = parameterSet{once: []string{"prefix", "kind", "limit", "cursor", "index", "wait"}, filtered: true}
	watchParameters = parameterSet{
		once:     []string{"prefix", "registry", "health", "version", "zone", "port", "filter", "kind", "max_age", "view", "authors"},
		repeated: []string{"service", "tag"},
		filtered: true,
	}
	batchParameters = parameterSet{filtered: true}
	noParameterSet  = parameterSet{}
	anyParameters   = parameterSet{any: true}
)

// noParameters returns an error if the request has any parameter.
func noParameters(c *call) error { return c.parse(&noParameterSet) }

// parse decodes the parameters of the request. It returns an error if one is
// not in the set, or occurs twice although it must not.
func (c *call) parse(known *parameterSet) error {
	c.params = c.params[:0]
	for rest := c.search; len(rest) > 0; {
		pair := rest
		if i := bytes.IndexByte(rest, '&'); i >= 0 {
			pair, rest = rest[:i], rest[i+1:]
		} else {
			rest = nil
		}
		if len(pair) == 0 {
			continue
		}
		rawKey, rawValue, _ := bytes.Cut(pair, []byte("="))
		key, err := c.decode(rawKey, true)
		if err != nil {
			return problem.BadRequest("", "query: %v", err)
		}
		value, err := c.decode(rawValue, true)
		if err != nil {
			return problem.BadRequest(key, "%s: %v", key, err)
		}
		switch {
		case known.any, slices.Contains(known.repeated, key):
		case !slices.Contains(known.once, key) && !(known.filtered && c.port.server.filtersRead(key)):
			return c.port.server.unknownParameter(strings.Clone(key), known)
		case c.has(key):
			return problem.BadRequest(strings.Clone(key), "%s is given more than once; give it once", key)
		}
		c.params = append(c.params, param{key, value})
	}
	return nil
}

// filters returns the filters that run now.
func (s *Server) filters() []registry.NamedFilter { return s.reader.filters() }

// filtersRead reports whether a filter reads this parameter.
func (s *Server) filtersRead(key string) bool {
	return slices.ContainsFunc(s.filters(), func(f registry.NamedFilter) bool { return slices.Contains(f.Parameters, key) })
}

func (s *Server) unknownParameter(key string, known *parameterSet) error {
	all := append(slices.Clone(known.once), known.repeated...)
	if known.filtered {
		for _, f := range s.filters() {
			all = append(all, f.Parameters...)
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	if len(all) == 0 {
		return problem.BadRequest(key, "unknown parameter %q; this route takes none", key)
	}
	if near := suggest.Nearest(key, all); near != "" {
		return problem.BadRequest(key, "unknown parameter %q; did you mean %q?", key, near)
	}
	return problem.BadRequest(key, "unknown parameter %q; known are %s", key, strings.Join(all, ", "))
}

// has reports whether the request has this parameter.
func (c *call) has(key string) bool {
	for i := range c.params {
		if c.params[i].key == key {
			return true
		}
	}
	return false
}

// prepare makes the query of a lookup from the path, the parameters and the
// headers.
func (c *call) prepare(known *parameterSet) error {
	c.query = registry.Query{
		Registry: c.registry, Name: c.name, MaxAge: -1,
		Timeout: c.port.server.timeout, Select: registry.DefaultSelect,
	}
	c.view, c.wait, c.index, c.hasIndex, c.tags = viewRecord, -1, 0, false, c.tags[:0]
	c.params = c.params[:0]
	if c.search != nil {
		if err := c.parse(known); err != nil {
			return err
		}
		for i := range c.params {
			if err := c.set(c.params[i].key, c.params[i].value); err != nil {
				return err
			}
		}
		if err := c.combine(); err != nil {
			return err
		}
	}
	if c.seen&seenCacheControl == 0 {
		return nil
	}
	return c.applyCacheControl(&c.query)
}

// set applies one parameter of a lookup.
func (c *call) set(key, value string) (err error) {
	q := &c.query
	switch key {
	case "health":
		q.Select.Health, err = parseWorst(value)
	case "tag":
		c.tags = addTag(c.tags, value)
		q.Select.Tags = c.tags
	case "version":
		q.Select.Version = value
	case "zone":
		q.Select.Zone = value
	case "port":
		q.Select.Port = value
	case "filter":
		var x *expr.Expr
		if x, err = c.port.server.exprs.Get(value); err == nil {
			c.judged = c.port.server.judgement(x, connOf(c.ctx))
			q.Select.Expr = &c.judged
		}
	case "view":
		c.view, err = parseView(value, viewRecord, viewDocument, viewAddresses)
	case "kind":
		q.Kind, err = registry.ParseKind(value)
	case "max_age":
		q.MaxAge, err = parseAge(value)
	case "index":
		c.index, err = strconv.ParseUint(value, 10, 64)
		c.hasIndex = true
		if err != nil {
			err = fmt.Errorf("%q: the index of an earlier answer expected, a whole number", value)
		}
	case "wait":
		c.wait, err = c.parseWait(value)
	default:
		return nil // the route reads this parameter itself
	}
	if err != nil {
		return problem.BadRequest(key, "%s: %v", key, err)
	}
	if value == "" && key != "tag" {
		return problem.BadRequest(key, "%s is empty; leave it out or give it a value", key)
	}
	return nil
}

// addTag adds a tag unless it is there. Each tag is looked for in each instance, so
// repetitions would let a client multiply the work without a limit.
func addTag(tags []string, tag string) []string {
	if slices.Contains(tags, tag) {
		return tags
	}
	return append(tags, tag)
}

// combine checks the parameters that depend on each other.
func (c *call) combine() error {
	if c.wait >= 0 && !c.hasIndex {
		return problem.BadRequest("wait", "wait needs index, the one of an earlier answer")
	}
	if c.hasIndex && c.ctx.IsHead() {
		return problem.BadRequest("wait", "HEAD does not block; leave out index and wait, or use GET")
	}
	if c.hasIndex && c.wait < 0 {
		c.wait = defaultWait
		if most := c.live.limits.Wait; most > 0 {
			c.wait = min(c.wait, most)
		}
	}
	if c.view == viewDocument {
		for _, key := range ofInstances {
			if c.has(key) {
				return problem.BadRequest(key, "view=document is the registry's own document and cannot be narrowed by %s", key)
			}
		}
	}
	return nil
}

// ofInstances are the parameters that select instances. A document has none.
var ofInstances = []string{"health", "tag", "zone", "port", "filter"}

// defaultWait is how long a lookup with an index waits if the request does not
// say.
const defaultWait = 30 * time.Second

func (c *call) parseWait(value string) (time.Duration, error) {
	d, err := units.ParseDuration(value)
	most := c.live.limits.Wait
	if err != nil || d < 0 || most > 0 && d > most {
		if most > 0 {
			return 0, fmt.Errorf("%q: a duration of at most %s expected, as in 30s", value, most)
		}
		return 0, fmt.Errorf("%q: a duration expected, as in 30s", value)
	}
	return d, nil
}

func parseWorst(value string) (registry.Health, error) {
	switch value {
	case "passing":
		return registry.HealthPassing, nil
	case "warning":
		return registry.HealthWarning, nil
	case "any":
		return registry.HealthMaintenance, nil
	}
	return 0, fmt.Errorf("%q: passing, warning or any expected", value)
}

// parseView returns the view with this name, if it is one of those that the
// route has.
func parseView(value string, has ...view) (view, error) {
	for _, v := range has {
		if viewNouns[v] == value {
			return v, nil
		}
	}
	nouns := make([]string, len(has))
	for i, v := range has {
		nouns[i] = viewNouns[v]
	}
	last := len(nouns) - 1
	return 0, fmt.Errorf("%q: %s or %s expected", value, strings.Join(nouns[:last], ", "), nouns[last])
}

func parseAge(value string) (time.Duration, error) {
	d, err := units.ParseDuration(value)
	if err != nil || d < 0 {
		return 0, fmt.Errorf("%q: a duration of 0s or more expected, as in 10s", value)
	}
	return d, nil
}

func (c *call) cacheControl() (cc headers.CacheControl) {
	for _, line := range c.ctx.Request.Header.PeekAll(headerCacheControl) {
		cc.Add(asString(line))
	}
	return cc
}

func (c *call) noCache() bool { return c.seen&seenCacheControl != 0 && c.cacheControl().NoCache }

// applyCacheControl applies the Cache-Control header of the request to a query.
func (c *call) applyCacheControl(q *registry.Query) error {
	cc := c.cacheControl()
	switch {
	case cc.MaxAge.Invalid:
		return problem.BadRequest("Cache-Control", "Cache-Control: max-age: whole seconds expected, as in max-age=10")
	case cc.NoCache:
		q.MaxAge = 0
	case cc.MaxAge.Present && (q.MaxAge < 0 || cc.MaxAge.Value < q.MaxAge):
		q.MaxAge = cc.MaxAge.Value
	}
	q.OnlyCached = q.OnlyCached || cc.OnlyIfCached
	if c.inspects() {
		q.OnlyCached, q.Aside, q.Inspect = true, true, true
	}
	return nil
}

// inspects reports whether an operator only looks at what the node holds.
func (c *call) inspects() bool {
	return c.port == c.port.server.admin && c.class == classLookup && c.hasDirective(headers.Inspecting)
}

// hasDirective reports whether the request has one of edgecache's own directives of Cache-Control.
func (c *call) hasDirective(name string) bool {
	return c.seen&seenCacheControl != 0 && strings.Contains(asString(c.ctx.Request.Header.Peek(headerCacheControl)), name)
}

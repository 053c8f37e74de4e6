package http

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/base/units"
	"github.com/edgecache/edgecache/registry"
)

// valueTimeout bounds a write together with its invalidation. It leaves allTimeout
// after the usual timeout of a registry, and ends before clients give up.
const valueTimeout = 2*time.Second + allTimeout

var (
	setParameters    = parameterSet{once: []string{"registry", "ttl"}}
	deleteParameters = parameterSet{once: []string{"registry"}}
)

// setValue answers PUT /v1/values/{name}.
func (s *Server) setValue(c *call) error {
	q, err := c.readWrite(&setParameters)
	if err != nil {
		return err
	}
	if text, ok := c.Query("ttl"); ok {
		if q.TTL, err = units.ParseDuration(text); err != nil || q.TTL < time.Millisecond {
			return problem.BadRequest("ttl", "ttl: %q: a duration of at least 1ms expected, as in 10m; without ttl, the value stays", text)
		}
	}
	for _, name := range []string{fasthttp.HeaderContentEncoding, fasthttp.HeaderContentRange} {
		if text, _ := c.Header(name); text != "" && text != "identity" {
			return problem.BadRequest(name, "%s: the body is stored as it is; the whole value without this header expected", name)
		}
	}
	q.Value = c.ctx.Request.Body()
	return s.write(c, q)
}

// deleteValue answers DELETE /v1/values/{name}.
func (s *Server) deleteValue(c *call) error {
	q, err := c.readWrite(&deleteParameters)
	if err != nil {
		return err
	}
	if q.IfAbsent {
		return problem.BadRequest(fasthttp.HeaderIfNoneMatch, "If-None-Match: there would be nothing to delete; If-Match or no condition expected")
	}
	q.Delete = true
	return s.write(c, q)
}

// readWrite reads what both routes have in common.
func (c *call) readWrite(known *parameterSet) (*registry.WriteQuery, error) {
	if c.fromPage() {
		return nil, problem.Forbidden.Because("a web page sent this request, and no page may write values")
	}
	c.port.server.keyToName(c)
	if _, err := c.port.server.nameOf(c.name); err != nil {
		return nil, problem.BadRequest("name", "%v", err)
	}
	if err := c.parse(known); err != nil {
		return nil, err
	}
	if err := c.readRegistry(); err != nil {
		return nil, err
	}
	q := &registry.WriteQuery{Key: registry.Key{Registry: strings.Clone(c.query.Registry), Name: strings.Clone(c.name)},
		Reads: c.reads(), Registries: c.token.Registries}
	return q, c.readCondition(q)
}

// readCondition refuses a header that it does not understand, also an empty one,
// because the write would otherwise be made without its condition.
func (c *call) readCondition(q *registry.WriteQuery) (err error) {
	match, matches := c.wholeHeader(fasthttp.HeaderIfMatch)
	none, lacks := c.wholeHeader(fasthttp.HeaderIfNoneMatch)
	switch {
	case matches && lacks:
		return problem.BadRequest(fasthttp.HeaderIfMatch, "If-Match and If-None-Match: one of them expected")
	case lacks && none != "*":
		return problem.BadRequest(fasthttp.HeaderIfNoneMatch, "If-None-Match: %.80q: * expected in a write", none)
	case lacks:
		q.IfAbsent = true
	case match == "*":
		q.IfPresent = true
	case matches:
		q.IfHash, err = hashesOf(match)
	}
	return err
}

// wholeHeader returns all lines of a header as one list.
func (c *call) wholeHeader(name string) (list string, ok bool) {
	var lines []string
	for key, value := range c.ctx.Request.Header.All() {
		if strings.EqualFold(asString(key), name) {
			lines = append(lines, string(value))
		}
	}
	return strings.TrimSpace(strings.Join(lines, ",")), lines != nil
}

// hashesOf returns the hashes in those ETags of a list that can be a value's. The
// result is not nil. A weak ETag matches nothing, as RFC 9110 demands.
func hashesOf(list string) ([]uint64, error) {
	hashes := []uint64{}
	for tag := range strings.SplitSeq(list, ",") {
		tag, weak := strings.CutPrefix(strings.TrimSpace(tag), "W/")
		if len(tag) < 2 || tag[0] != '"' || tag[len(tag)-1] != '"' {
			return nil, problem.BadRequest(fasthttp.HeaderIfMatch, `If-Match: %.80q: * or the ETag of the value with its quotes expected, as in "d5f3a9c1e7b2d4086"`, list)
		}
		digits, ours := strings.CutPrefix(tag[:len(tag)-1], documentTag)
		if hash, err := strconv.ParseUint(digits, 16, 64); ours && !weak && err == nil {
			hashes = append(hashes, hash)
		}
	}
	return hashes, nil
}

// write does not depend on the request's connection, because the invalidation must
// follow the write even if the client has hung up.
func (s *Server) write(c *call, q *registry.WriteQuery) error {
	ctx, cancel := context.WithTimeout(s.base, valueTimeout)
	defer cancel()
	q.Admit = func(key registry.Key) error { return s.reader.admitWrite(ctx, key, c) }
	out, err := s.deps.Control.Write(ctx, q)
	conf := out.Confirmation
	c.outcome.Source = out.Registry
	if out.Registry != "" {
		c.setHeader(headerRegistry, out.Registry)
		c.tell().Selectors = audit.Selectors([]registry.Selector{{Key: registry.Key{Registry: out.Registry, Name: q.Name}}})
		c.tell().ID = conf.ID
	}
	if out.Registry == "" && isMisdirected(err) && c.onlyChanges() { // the error may name any registry
		return problem.Forbidden.Because("token %s is limited to the registries %v, and none of them takes this write; see their prefix, services and write",
			c.token.Name, c.token.Registries)
	}
	if err != nil {
		return readableError(err, c.reads())
	}
	if !q.Delete {
		c.setHeader(headerETag, asString(c.tag(documentTag, out.Hash)))
	}
	return s.confirm(c, fasthttp.StatusOK, conf)
}

// isMisdirected reports whether a write has found no registry that takes it.
func isMisdirected(err error) bool {
	return errors.Is(err, registry.ErrNoRegistry) || errors.Is(err, registry.ErrReadOnly) || errors.Is(err, registry.ErrMayNotWrite)
}

package http

import (
	"github.com/edgecache/edgecache/http/internal/expr"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

// maxBatch is how many services one POST /v1/lookup may ask for.
const maxBatch = 1000

// A batchBody is the body of POST /v1/lookup: the keys to look up, and a query
// that applies to all of them.
type batchBody struct {
	keys  []registry.Key
	query registry.Query
	expr  *expr.Expr // the expression of the parameter filter; nil: none
	view  view
}

// batch answers POST /v1/lookup. The status is 200, and each service in the
// answer has a status of its own.
func (s *Server) batch(c *call) error {
	body, err := s.batchBody(c, viewRecord, viewDocument)
	if err != nil {
		return err
	}
	c.noteReadings(body.keys)
	c.setHeader(headerCacheControl, "no-cache")
	s.newResults(c, body).answer(c)
	return nil
}

// batchBody reads and checks the request. Each service in the body counts
// towards the client's rate. views are those that the route has.
func (s *Server) batchBody(c *call, views ...view) (*batchBody, error) {
	if err := c.parse(&batchParameters); err != nil {
		return nil, err
	}
	if !isJSON(c.ctx) {
		return nil, problem.WrongMediaType.Because("Content-Type %q: application/json expected", c.ctx.Request.Header.ContentType())
	}
	body, err := s.parseBatch(c.ctx.PostBody(), views)
	if err != nil {
		return nil, err
	}
	if c.live.limits.RequestsPerSecond > 0 {
		c.port.clientOf(c).Charge(len(body.keys) - 1)
	}
	if err := c.applyCacheControl(&body.query); err != nil {
		return nil, err
	}
	return body, nil
}

// parseBatch reads the body. Unknown fields are errors.
func (s *Server) parseBatch(raw []byte, views []view) (*batchBody, error) {
	b := &batchBody{query: registry.Query{MaxAge: -1, Timeout: s.timeout, Select: registry.DefaultSelect}}
	given := false
	fields := map[string]fieldDecoder{
		"services": func(raw []byte, path string) error {
			given = true
			return decodeArray(maxBatch, appendKey(&b.keys, s.deps.Control.TakesAnyKey()))(raw, path)
		},
		"tag": func(raw []byte, path string) error {
			add := func(raw []byte, path string) error {
				var tag string
				err := decodeString(&tag)(raw, path)
				b.query.Select.Tags = addTag(b.query.Select.Tags, tag)
				return err
			}
			if len(raw) > 0 && raw[0] == '"' {
				return add(raw, path)
			}
			return decodeArray(maxBatch, add)(raw, path)
		},
		"version": decodeString(&b.query.Select.Version),
		"zone":    decodeString(&b.query.Select.Zone),
		"port":    decodeString(&b.query.Select.Port),
		"health": decodeVia(func(text string) (err error) {
			b.query.Select.Health, err = parseWorst(text)
			return err
		}),
		"kind":    decodeVia(func(text string) (err error) { b.query.Kind, err = registry.ParseKind(text); return err }),
		"max_age": decodeVia(func(text string) (err error) { b.query.MaxAge, err = parseAge(text); return err }),
		"filter":  decodeVia(func(text string) (err error) { b.expr, err = s.exprs.Get(text); return err }),
		"view":    decodeVia(func(text string) (err error) { b.view, err = parseView(text, views...); return err }),
	}
	if err := decodeObject(raw, "", fields); err != nil {
		return nil, err
	}
	if !given {
		return nil, problem.BadRequest("services", `services is missing; {"services":[{"name":"web"}]} expected`)
	}
	if field := b.narrowedBy(); field != "" && b.view != viewRecord {
		return nil, problem.BadRequest(field, "view=%s cannot be narrowed by %s", viewNouns[b.view], field)
	}
	return b, nil
}

// narrowedBy returns a field of the body that selects instances, or "".
func (b *batchBody) narrowedBy() string {
	sel := &b.query.Select
	switch {
	case len(sel.Tags) > 0:
		return "tag"
	case sel.Zone != "":
		return "zone"
	case sel.Port != "":
		return "port"
	case b.expr != nil:
		return "filter"
	case sel.Health != registry.DefaultSelect.Health:
		return "health"
	}
	return ""
}

func decodeVia(parse func(text string) error) fieldDecoder {
	return func(raw []byte, path string) error {
		var text string
		if err := decodeString(&text)(raw, path); err != nil {
			return err
		}
		return parse(text)
	}
}

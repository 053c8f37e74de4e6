package http

import (
	"context"

	"github.com/edgecache/edgecache/http/internal/expr"
	"github.com/edgecache/edgecache/registry"
)

// A judgement is a filter with the budget of one request. Once the meter has an
// error, what Match reported means nothing.
type judgement struct {
	meter
	filter *expr.Expr
}

// judgement returns x as one request evaluates it, for one name after another.
func (s *Server) judgement(x *expr.Expr, c *conn) judgement {
	return judgement{meter: meter{turns: s.turns, conn: c, limit: s.timeout}, filter: x}
}

// Expr compiles the text of the parameter filter for one goroutine outside a request, such as that of a plugin's trial.
func (s *Server) Expr(ctx context.Context, text string) (registry.Expr, error) {
	x, err := s.exprs.Get(text)
	if err != nil {
		return nil, err
	}
	j := s.judgement(x, nil)
	j.begin(ctx)
	return &j, nil
}

// Match implements [registry.Expr].
func (j *judgement) Match(rec *registry.Record, i int) bool { return j.filter.Match(rec, i, &j.meter) }

// Text implements [registry.Expr].
func (j *judgement) Text() string { return j.filter.Text() }

// Meter implements [face.Call].
func (c *call) Meter() expr.Meter {
	s, from := c.port.server, connOf(c.ctx)
	ctx := s.base
	if from != nil && from.crowd != nil {
		ctx = from.crowd.ctx
	}
	c.judged = s.judgement(nil, from)
	c.judged.begin(ctx)
	return &c.judged.meter
}

package http

import (
	"errors"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

var explanationParameters = parameterSet{once: []string{"registry", "kind", "max_age"}, filtered: true}

// explain answers GET /v1/explanations/{name}. It makes the lookup, and says why
// its answer is as it is. An absence and a failure are explained too, with
// status 200.
func (s *Server) explain(c *call) error {
	if err := c.readLookup(&explanationParameters); err != nil {
		return err
	}
	if err := c.readRegistry(); err != nil {
		return err
	}
	var steps []registry.FilterStep
	err := s.reader.observed(&steps).judge(s.base, &c.query, c, &c.result)
	if !c.administers() && s.reader.keepsSecret(err, c, c.result.Record) {
		err, steps = s.reader.absence(&c.query, &c.result), nil
	}
	if errors.Is(err, registry.ErrDenied) || errors.Is(err, registry.ErrNoRegistry) {
		return err
	}
	c.noteLookup(err)
	x := explanationOf(c.name, &c.result.Answer, err)
	if x.Filters = steps; !c.administers() {
		for i, step := range steps {
			steps[i] = registry.FilterStep{Filter: step.Filter, Outcome: step.Outcome}
		}
	}
	// Whoever gets the list of members may learn who does what.
	whole := c.port == s.admin && c.reads() == nil
	// No filter has judged a lookup that failed, and one may have denied it.
	unjudged := x.Outcome == "failed" && len(s.filters()) > 0
	mayBeHidden := x.Outcome == "absent" && s.reader.denies(c.query.Registry)
	if whole || !unjudged && !mayBeHidden {
		x.Accounts = s.reader.explain(&c.query, c.result.Record, c)
	}
	if !whole {
		for i := range x.Accounts {
			conceal(&x.Accounts[i])
		}
	}
	return writeJSON(c, fasthttp.StatusOK, x)
}

// accountOf explains an entry without a lookup, or returns nil if memory lacks it.
func (s *Server) accountOf(row *registry.EntryRow, c *call) *registry.Account {
	q := registry.Query{Registry: row.Registry, Name: row.Name, Kind: s.reader.kindOf(row.Registry)}
	accounts := s.reader.explain(&q, nil, c)
	if len(accounts) != 1 || accounts[0].Confirmed == nil {
		return nil
	}
	a := &accounts[0]
	if c.reads() != nil {
		conceal(a)
	}
	if a.Invalidation != nil && q.Kind == registry.KindResponse {
		a.Invalidation.Selector = mirror.Shown(a.Invalidation.Selector)
	}
	return a
}

func explanationOf(name string, a *registry.Answer, err error) *registry.Explanation {
	x := &registry.Explanation{Name: name, Outcome: "fresh", AgeMS: max(a.Age, 0).Milliseconds(), Details: []string{}, Accounts: []registry.Account{}}
	for bit, detail := range registry.DetailTokens {
		if a.Details&(1<<bit) != 0 {
			x.Details = append(x.Details, detail)
		}
	}
	switch {
	case errors.Is(err, registry.ErrNotFound):
		x.Outcome = "absent"
	case err != nil:
		x.Outcome, x.Error = "failed", problem.Of(err).Detail
	case a.Stale:
		x.Outcome = "stale"
	}
	return x
}

// conceal removes what only the routes about the whole node tell otherwise: the
// names of nodes and feeds, errors, and what else an invalidation was about.
func conceal(a *registry.Account) {
	a.Error, a.Owner = "", ""
	if a.Confirmed != nil {
		a.Confirmed.Peer = ""
	}
	if a.Invalidation != nil {
		a.Invalidation = &registry.Covering{Mode: a.Invalidation.Mode}
	}
	for i, f := range a.Followers {
		a.Followers[i] = registry.Follower{Kind: f.Kind, Live: f.Live}
	}
	a.Followers = slices.Compact(a.Followers)
}

package trial

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A local is a version that runs on this node. It takes the steps of a lookup: it gets a record, applies
// the selectors, and runs the filters.
type local struct {
	records
	bench *filter.Bench
	expr  func(ctx context.Context, text string) (registry.Expr, error)
}

// records are where a local version gets its records from.
type records interface {
	// fetch returns an answer to each question. One that is found has the whole record.
	fetch(ctx context.Context, questions []question) []answer
	close()
}

func (l *local) close() {
	l.bench.Close()
	l.records.close()
}

func (l *local) ask(ctx context.Context, questions []question) []answer {
	answers := l.fetch(ctx, questions)
	ctx, cancel := context.WithTimeout(ctx, guest.TrialTime)
	defer cancel()
	overran := false // further calls would each use up their time too
	for i := range questions {
		q, a := &questions[i], &answers[i]
		if q.Kind == registry.KindResponse { // filters see only the name of a request to a mirror
			rec := &registry.Record{Key: registry.Key{Registry: q.Registry, Name: q.Name}, Kind: q.Kind}
			rec.Seal(1)
			*a = foundIn(rec)
		}
		switch {
		case a.Outcome != found || q.Form != formRequest && q.Form != formName:
		case overran || ctx.Err() != nil:
			*a = answer{}
		default:
			overran = l.filter(ctx, q, a)
		}
	}
	return answers
}

// filter narrows an answer to what the client gets, and reports whether a filter has used up its time.
func (l *local) filter(ctx context.Context, q *question, a *answer) (overran bool) {
	s := registry.Select{Health: q.Selectors.Health, Tags: q.Selectors.Tags, Version: q.Selectors.Version, Zone: q.Selectors.Zone, Port: q.Selectors.Port}
	s.LaterTags = q.Selectors.LaterTags
	if q.Selectors.Expr != "" {
		var err error
		s.Expr, err = l.expr(ctx, q.Selectors.Expr)
		if err != nil {
			*a = answer{}
			return false
		}
	}
	rec := a.Got.Record
	var selected registry.Selection
	s.Apply(rec, &selected)
	a.Selected = selected.Len(rec)
	var readsRequest bool
	a.Filters, readsRequest = l.bench.Covering(rec.Key)
	other := *a
	var by registry.Attrs
	if q.Client != nil {
		by = q.Client
	}
	overran = l.serve(rec, &s, by, a)
	if q.Form != formName || !readsRequest || a.Outcome == fails {
		return overran
	}
	overran = l.serve(rec, &s, filter.MadeUp{}, &other)
	switch {
	case len(differences(&other, a)) == 0:
		a.Audience = presumably
	case other.isEmpty():
		a.Audience = closed
	default:
		a.Audience = plainOnly
	}
	return overran
}

func (l *local) serve(rec *registry.Record, s *registry.Select, by registry.Attrs, a *answer) (overran bool) {
	var err error
	a.Got.Record, a.Exposed, err = l.bench.Serve(rec, s, by)
	if err == nil {
		return false
	}
	a.Outcome, a.Why = fails, err.Error()
	if denial, ok := errors.AsType[*filter.BenchDenial](err); ok {
		a.Outcome, a.Filter = denied, denial.Filter
	}
	if failure, ok := errors.AsType[*filter.BenchFailure](err); ok {
		a.Filter, overran = failure.Filter, failure.Overran
	}
	return overran
}

func foundIn(rec *registry.Record) answer {
	return answer{Outcome: found, Got: served{rec}, Registry: rec.Key.Registry, Basis: rec.Hash()}
}

const notFound = "not found"

// lookUp asks an engine as a client would. The query has only the ways to ask.
func lookUp(ctx context.Context, engine registry.Engine, q *question, how registry.Query) (answer, registry.Answer) {
	if q.Form.isCensus() || q.Kind == registry.KindResponse {
		return answer{}, registry.Answer{}
	}
	how.Registry, how.Name, how.Kind = q.Registry, q.Name, q.Kind
	how.Aside, how.Unfrozen = true, true
	got, err := engine.Lookup(ctx, &how)
	switch {
	case err == nil:
		return foundIn(got.Record), got
	case errors.Is(err, registry.ErrNotFound):
		return answer{Outcome: absent, Why: notFound}, got
	case errors.Is(err, registry.ErrNoRegistry):
		return answer{Outcome: absent, Why: "no registry " + q.Registry}, got
	case errors.Is(err, registry.ErrNotCached), ctx.Err() != nil:
		return answer{}, got
	}
	return failureOf(err), got
}

// failureOf describes the first registry that a lookup has not reached.
func failureOf(err error) answer {
	failed, ok := errors.AsType[*registry.LookupError](err)
	if !ok {
		return answer{}
	}
	for _, o := range failed.Registries {
		if o.Err == nil {
			continue
		}
		if errors.Is(o.Err, errNotAsked) {
			return answer{}
		}
		a := answer{Outcome: unreached, Registry: o.Registry, Why: o.Err.Error()}
		if failure, ok := errors.AsType[*adapter.ProbeFailure](o.Err); ok {
			a.Why = failure.Text
			if failure.Own {
				a.Outcome = fails
			}
		}
		return a
	}
	return answer{}
}

// held are the records in the node's memory, of any age. Two versions that differ only in
// their filters read the same ones, so they need no registry.
type held struct{ engine registry.Engine }

func (held) close() {}

func (h held) fetch(ctx context.Context, questions []question) []answer {
	answers := make([]answer, len(questions))
	for i := range questions {
		answers[i], _ = lookUp(ctx, h.engine, &questions[i], registry.Query{MaxAge: -1, OnlyCached: true, Inspect: true})
	}
	return answers
}

const (
	// liveTimeout is how long a running version waits for its registry.
	liveTimeout = 3 * time.Second
	// lately is the greatest age of a stale answer that still counts as the registry's.
	lately = 10 * time.Second
)

// live are the records that the node's own clients get. A lookup that insisted on the registry's
// latest state would hide what a watch has done to them.
type live struct {
	engine registry.Engine
	since  time.Time // older records may be those of the former version
}

func (live) close() {}

func (l live) fetch(ctx context.Context, questions []question) []answer {
	answers := make([]answer, len(questions))
	var all sync.WaitGroup
	for i := range questions {
		all.Go(func() { answers[i] = l.fetchOne(ctx, &questions[i]) }) // the cache keeps the calls within the registry's rate
	}
	all.Wait()
	return answers
}

func (l live) fetchOne(ctx context.Context, q *question) answer {
	a, got := lookUp(ctx, l.engine, q, registry.Query{MaxAge: -1, Timeout: liveTimeout})
	if got.Stale && got.Details&registry.DetailEmptyUnconfirmed == 0 {
		renewed, gotAgain := lookUp(ctx, l.engine, q, registry.Query{MaxAge: min(lately, time.Since(l.since)), Timeout: liveTimeout})
		if renewed.Outcome != found && renewed.Outcome != absent {
			a.Stale, a.Age = true, unconfirmed
			a.Why = cmp.Or(renewed.Why, a.Why)
			return a
		}
		a, got = renewed, gotAgain
	}
	switch {
	case got.Details&registry.DetailEmptyUnconfirmed != 0: // the version has given nothing, which the cache will soon believe
		return answer{Outcome: absent, Registry: a.Registry, Why: "not found, or empty", Age: unconfirmed}
	case a.Outcome == unreached:
		a.Age = unconfirmed
	default:
		a.Age = got.Age
	}
	return a
}

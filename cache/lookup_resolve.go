package cache

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// resolve asks the registries in their configured order, and answers from the
// first that has the name, even if that record is stale. If a registry does not
// have the name, or is down, it asks the next one. A registry that is down
// makes the answer partial or, if it is configured with FailOnDown, ends the
// lookup. So does one whose record is only too old for the query. resolve
// answers "not found" only if every registry says so.
func (c *Cache) resolve(ctx context.Context, order []*upstream, q *registry.Query, now, until time.Duration) (registry.Answer, error) {
	var (
		f, failed, absent found
		partial, hit      = false, true
		shared            = order
		said              [4]registry.Outcome
		outcomes          = said[:0]
	)
	if c.travel() > 0 {
		c.leaf.askAhead(order, q, until-now)
	}
	for _, u := range order {
		if !u.covers(q.Kind, q.Name) || q.Registry == "" && !u.joins(q.Kind) {
			continue
		}
		if !q.Reads.Allow(u.Name, q.Name) {
			shared = nil // other callers may get the name from here, so they share no index with this one
			continue
		}
		f = found{}
		c.lookupEither(ctx, u, q, now, until, &f)
		hit = hit && f.unasked()
		switch f.class {
		case classFound:
			if partial {
				f.details |= registry.DetailPartial
			}
			f.hit = f.hit && hit
			return c.answerFound(shared, u, q, &f), nil
		case classDown:
			failed.noteDown(&f, !partial || f.withheld)
			partial = true
		case classAbsent:
			f.share(&absent)
			absent = f
		}
		if len(outcomes) == len(said) {
			outcomes = slices.Grow(outcomes, len(order)) // once, as there may be a thousand
		}
		outcomes = append(outcomes, f.outcome(u.Name))
		if f.class == classDown && (u.FailOnDown || f.withheld) {
			break
		}
		now = c.now()
	}
	if partial {
		return c.answerDown(q, failed, slices.Clone(outcomes))
	}
	return c.answerAbsent(shared, q, f, slices.Clone(outcomes))
}

// lookupEither asks a registry that may be a merge.
func (c *Cache) lookupEither(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration, f *found) {
	if u.merges() {
		c.lookupMerged(ctx, u, q, now, until, f)
	} else {
		c.lookupServed(ctx, u, q, now, until, f)
	}
}

// answerDown returns the error of a lookup that found nothing, while at least
// one registry was down.
func (c *Cache) answerDown(q *registry.Query, failed found, outcomes []registry.Outcome) (registry.Answer, error) {
	err := &registry.LookupError{Name: strings.Clone(q.Name), Err: failed.sentinel(), RetryAfter: failed.retryIn, Registries: outcomes}
	return registry.Answer{Hit: failed.hit, Fwd: failed.fwd, FwdStatus: failed.fwdStatus, Details: failed.details}, err
}

// answerAbsent returns the error of a lookup for a name that no registry has.
func (c *Cache) answerAbsent(order []*upstream, q *registry.Query, f found, outcomes []registry.Outcome) (registry.Answer, error) {
	err := &registry.LookupError{Name: strings.Clone(q.Name), Err: registry.ErrNotFound, Registries: outcomes}
	a := registry.Answer{Hit: f.hit || f.class != classAbsent, Index: f.index, Age: f.age, TTL: f.ttl, Stale: f.stale,
		Fwd: f.fwd, FwdStatus: f.fwdStatus, Stored: f.stored, Collapsed: f.collapsed, Details: f.details | registry.DetailNegative}
	if len(order) > 1 {
		a.Index = c.derived.absence(scope(q.Kind), q.Name, f.index)
	}
	if q.Kind == registry.KindValue { // a deletion in any of the registries raises it
		a.Index = max(a.Index, f.index, f.earlier)
	}
	return a, err
}

// answerFound returns the answer of registry u. Its index belongs to the name,
// so it also rises when another registry becomes the one that answers.
func (c *Cache) answerFound(order []*upstream, u *upstream, q *registry.Query, f *found) registry.Answer {
	if len(order) > 1 {
		f.rec = c.derived.indexed(scope(q.Kind), q.Name, f.rec)
		f.index = f.rec.Index
	}
	return f.answer(u)
}

// scope returns the name under which the derived answers of a kind are kept,
// instead of the name of a registry. No registry's name has a slash.
func scope(k registry.Kind) string {
	switch k {
	case registry.KindService:
		return "/service"
	case registry.KindAgent:
		return "/agent"
	case registry.KindMCP:
		return "/mcp"
	case registry.KindTools:
		return "/tools"
	case registry.KindValue:
		return "/value"
	}
	return "/"
}

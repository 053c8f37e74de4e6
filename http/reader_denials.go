package http

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

var everyInstance = registry.Select{Health: registry.HealthMaintenance}

// denies reports whether a filter may deny names of a registry or, for "", of any.
func (r reader) denies(in string) bool {
	if in != "" && r.kindOf(in) == registry.KindTools { // the verdict on a server counts for its tools
		in = ""
	}
	return registry.ScreeningOf(r.filters(), in) == registry.ScreensNames
}

// keepsSecret reports whether the caller must not learn of the record that err denies. If a
// parameter is the only cause, as a range of versions may be, it gets the filter's reason.
func (r reader) keepsSecret(err error, by caller, rec *registry.Record) bool {
	if !registry.Hidden(err) {
		return false
	}
	given := func(name string) bool { _, ok := by.Query(name); return ok }
	parameterized := slices.ContainsFunc(r.filters(), func(f registry.NamedFilter) bool { return slices.ContainsFunc(f.Parameters, given) })
	return !parameterized || rec.Kind == registry.KindTools || r.admitRecord(rec, withoutParameters{by}, &registry.Result{}) != nil
}

type withoutParameters struct{ caller }

func (withoutParameters) Query(string) (string, bool) { return "", false }

// absence replaces a result with that for a name that does not exist.
func (r reader) absence(q *registry.Query, out *registry.Result) (err error) {
	out.Filters = out.Filters[:0]
	out.Answer, err = r.control.Absence(q)
	return err
}

// admit asks the filters that may deny about a name. They see the record that the node holds, or has to load.
func (r reader) admit(ctx context.Context, key registry.Key, kind registry.Kind, by caller, out *registry.Result) error {
	return r.admitSubject(ctx, r.subjectOf(ctx, key, kind), by, out)
}

func (r reader) admitSubject(ctx context.Context, s subject, by caller, out *registry.Result) error {
	if err := r.admitRecord(s.rec, by, out); err != nil || s.rec.Kind != registry.KindTools {
		return cmp.Or(err, readableError(s.lack, by.reads()))
	}
	return r.judgeServer(ctx, &registry.Query{}, by, out)
}

func (r reader) admitRecord(rec *registry.Record, by caller, out *registry.Result) error {
	return readableError(registry.Judge(registry.Deniers(r.filters(), rec.Key), by, rec, &everyInstance, out), by.reads())
}

// admitWrite asks the filters about a request that changes a name in a registry. A key
// without a name stands for a request that concerns none.
func (r reader) admitWrite(ctx context.Context, key registry.Key, by caller) error {
	if key.Name == "" {
		return r.refusal(ctx, key.Registry, by)
	}
	return r.admitSubject(ctx, r.currentSubject(ctx, key, r.kindOf(key.Registry)), by, &registry.Result{})
}

// refusal returns the error of a filter that refuses the caller whatever it asks for, as
// a check of tokens does. To find that out, it asks about a record without a name.
func (r reader) refusal(ctx context.Context, in string, by caller) error {
	if err := r.admit(ctx, registry.Key{Registry: in}, r.kindOf(in), by, &registry.Result{}); !registry.Hidden(err) {
		return err
	}
	return nil
}

// An admission is a page of the names that no filter denies.
type admission struct {
	registry.NamesPage
	unfiltered []string // filters that have failed, and were skipped
	vary       string
	failed     error  // why a name is missing that the caller may be allowed to see
	refusedIn  string // a registry in which a name was refused, and not hidden
	loading    bool   // a registry has just given a record
}

// admittedNames returns a page of the names that no filter denies.
func (r reader) admittedNames(ctx context.Context, q registry.NamesQuery, by caller) (a admission, err error) {
	if !r.denies(q.Registry) {
		a.NamesPage, err = r.names(ctx, q, by)
		return a, err
	}
	a.Complete = true
	survey := registry.NewSurvey(ctx)
	defer survey.End()
	loading := ctx
	if end, ok := ctx.Deadline(); ok { // a registry that hangs must leave time to judge the records that the node holds
		var cancel context.CancelFunc
		loading, cancel = context.WithTimeout(ctx, time.Until(end)/2)
		defer cancel()
	}
	asker := &lister{by, survey}
	limit, first := q.Limit, q.After == ""
	q.Limit = max(limit+1, maxLimit) // most names may be denied
	read := func(next *registry.NamesQuery) (registry.NamesPage, error) {
		defer func() { next.NoCache = false }()
		return r.names(ctx, *next, by)
	}
	for page, err := range paging.Names(q, read) {
		if err != nil {
			return a, err
		}
		a.Index, a.Age = max(a.Index, r.listIndex(q.Registry, page.Index)), max(a.Age, page.Age)
		a.Stale, a.Complete = a.Stale || page.Stale, a.Complete && page.Complete
		if r.admitRows(loading, page.Rows, limit, asker, &a); a.More {
			break
		}
	}
	switch {
	case survey.Over() && ctx.Err() == nil:
		return a, registry.ErrSurveyOver
	case len(a.Rows) > 0:
		return a, nil
	case a.More && a.failed != nil:
		return a, a.failed
	case a.More:
		return a, ctx.Err()
	case first && a.refusedIn != "":
		return a, errors.Join(a.failed, r.refusal(ctx, a.refusedIn, by))
	}
	return a, a.failed
}

// admitRows adds rows until another would follow a full page, or the survey is over.
func (r reader) admitRows(ctx context.Context, rows []registry.NameRow, limit int, by *lister, a *admission) {
	var out registry.Result
	var subjects []subject
	for i, row := range rows {
		if a.More = by.survey.Over(); a.More {
			return
		}
		if len(subjects) == 0 {
			subjects = r.subjectsOf(ctx, rows[i:min(i+batchWorkers, i+limit+1, len(rows))], by)
		}
		s := subjects[0]
		subjects, a.loading = subjects[1:], a.loading || s.fetched
		err := r.admitSubject(ctx, s, by, &out)
		if len(out.Vary) > len(a.vary) {
			a.vary = out.Vary
		}
		switch {
		case registry.Hidden(err):
		case errors.Is(err, registry.ErrDenied):
			a.refusedIn = row.Registry
		case err != nil && by.survey.Over(): // the next page begins before this name
			a.failed, a.More = registry.ErrFilterFailed, true
			return
		case errors.Is(err, registry.ErrFilterFailed):
			a.failed, a.Complete = registry.ErrFilterFailed, false // err has the name
		case errors.Is(err, registry.ErrRateLimited), err != nil && a.loading && ctx.Err() != nil: // the registry works, so the next page can have the name
			a.failed, a.More = registry.ErrNotReady, true
			return
		case err != nil:
			a.failed, a.Complete = registry.ErrRegistryFailed, false
		case len(a.Rows) == limit:
			a.More = true
			return
		default:
			a.Rows = append(a.Rows, row)
			for _, name := range out.Unfiltered() {
				if !slices.Contains(a.unfiltered, name) {
					a.unfiltered = append(a.unfiltered, name)
				}
			}
		}
	}
}

// listIndex returns the index of a list of names, which a change of the filters moves too.
func (r reader) listIndex(in string, index uint64) uint64 {
	if !r.denies(in) {
		return index
	}
	return max(index, r.filterSet.Load().index())
}

package filter

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A handlerTrial is a trial of a handler's new version that is under way.
type handlerTrial struct {
	guest.Comparison
	old, next *handlerProbe
	overran   bool // a call of the new version has used up its time, as further ones would

	// Refusals are a guard's job, and a revoked key may be in every sampled request. So they have
	// a tally of their own, which stops a version only if the operator has set a limit.
	served, admitted loss.Tally
}

// CompareHandlers gives two versions of a running handler its sampled reads, and the inputs that the
// cache holds. Both options have their modules loaded.
func (c *Chain) CompareHandlers(ctx context.Context, former, next Options) guest.Comparison {
	t := &handlerTrial{Comparison: guest.NewComparison(former.Loaded, next.Candidate())}
	t.served, t.admitted = loss.Tally{Unit: "requests"}, loss.Tally{Unit: "admitted requests", MayDeny: true}
	var list []*read
	for _, f := range *c.runs.Load() {
		if f.name == next.Name {
			list = slices.DeleteFunc(f.reads.recent(), func(r *read) bool { return !registry.MatchAnyPath(next.Services, r.path) })
		}
	}
	if len(list) == 0 {
		return t.Comparison
	}
	ctx, cancel := context.WithTimeout(ctx, guest.TrialTime)
	defer cancel()
	allowed, bound := former.reach()
	allows, binds := next.reach()
	var err error
	t.old, err = newHandlerProbe(former.Loaded, former.Config, bound)
	if err != nil {
		return t.Comparison
	}
	defer t.old.close()
	t.next, err = newHandlerProbe(next.Loaded, next.Config, binds)
	if err != nil {
		t.Requests++
		t.Differences = []guest.Difference{{Request: "the start", Change: guest.ChangeFails, New: err.Error()}}
		return t.Comparison
	}
	defer t.next.close()
	t.next.widened = !maps.Equal(binds, bound) || slices.ContainsFunc(allows, func(name string) bool { return !slices.Contains(allowed, name) })
	for _, r := range list {
		if ctx.Err() == nil && !t.overran {
			t.compare(ctx, r)
		}
	}
	t.Measure(&t.admitted, &t.served)
	return t.Comparison
}

func (t *handlerTrial) compare(ctx context.Context, r *read) {
	was := t.old.answer(ctx, r.again)
	if errors.Is(was.err, errUnknown) {
		t.Skipped++
	}
	if was.failed() {
		return
	}
	is := t.next.answer(ctx, r.again)
	if errors.Is(is.err, errUnknown) {
		t.Skipped++
		return
	}
	t.overran = isOverrun(is.err) || ctx.Err() != nil
	d := guest.Difference{Key: registry.Key{Name: "/" + r.path}, Request: "the method GET", Running: was.String(), New: is.String()}
	if !is.failed() {
		d.Change = t.accessChange(ctx, r, &was, &is)
	}
	measures := was.served() && !is.failed()
	if measures {
		t.admitted.AddResponse(d.Key.Name, d.Change == guest.ChangeRefuses, d.New)
	}
	switch how := is.differs(&was); {
	case is.failed():
		d.Change = guest.ChangeFails
	case d.Change != "":
	case how == "":
	case was.volatile || is.volatile || !t.steady(ctx, r, &was):
		return
	case was.served() && !is.served(), is.emptiedUnlike(&was):
		d.Change = guest.ChangeVanishes
	default:
		d.Change, d.New = guest.ChangeDiffers, d.New+how
	}
	t.Requests++
	if measures {
		t.served.AddResponse(d.Key.Name, d.Change == guest.ChangeVanishes, d.New)
	}
	if d.Change != "" {
		t.Differences = append(t.Differences, d)
	}
}

// accessChange says whether the new version refuses or admits a request unlike the running one, or is "".
// That counts for volatile responses too, because most guards read the clock.
func (t *handlerTrial) accessChange(ctx context.Context, r *read, was, is *response) (change guest.Change) {
	switch {
	case is.refusesUnlike(was):
		change = guest.ChangeRefuses
	case was.refusesUnlike(is) && is.status < http.StatusMultipleChoices: // a redirect may lead to a login
		change = guest.ChangeAdmits
	default:
		return ""
	}
	if again := t.old.answer(ctx, r.again); again.err != nil || again.status != was.status { // see steady
		return ""
	}
	return change
}

// steady reports whether the running version gives the same response once more. Otherwise
// an input has changed meanwhile, or the guest counts its requests.
func (t *handlerTrial) steady(ctx context.Context, r *read, was *response) bool {
	again := t.old.answer(ctx, r.again)
	return again.err == nil && again.differs(was) == ""
}

// failed includes the status with which routers answer an exception.
func (r *response) failed() bool { return r.err != nil || r.status == http.StatusInternalServerError }

func (r *response) served() bool { return r.status < http.StatusBadRequest }

// emptiedUnlike reports whether r claims to be the content that the other response has, and has none.
func (r *response) emptiedUnlike(other *response) bool {
	return r.status == http.StatusOK && other.status == http.StatusOK && r.length == 0 && other.length > 0
}

// refusesUnlike reports whether r turns away a request that the other response lets in. A handler that gives
// verdicts may refuse with any redirect or client error. For the others, only 401 and 403 are no mistake.
func (r *response) refusesUnlike(other *response) bool {
	if other.status == 0 {
		return r.status >= http.StatusMultipleChoices && r.status < http.StatusInternalServerError
	}
	return other.served() && (r.status == http.StatusUnauthorized || r.status == http.StatusForbidden)
}

// differs says in what two responses differ, or is "". Values and bodies may be secret.
func (r *response) differs(from *response) (how string) {
	if r.status != from.status {
		how += "; another status"
	}
	if r.body != from.body || r.length != from.length {
		how += "; another body"
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(r.header)), maps.Keys(from.header))
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return slices.Equal(r.header[name], from.header[name]) })
	if len(names) > 0 {
		how += "; other headers: " + strings.Join(names, ", ")
	}
	return how
}

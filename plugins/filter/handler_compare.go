package filter

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A handlerTrial is a trial of a handler's new version that is under way.
type handlerTrial struct {
	guest.Comparison
	old, next *handlerProbe
	meant     bool // only the configuration has changed, so the operator has asked for the losses
	overran   bool // a call of the new version has used up its time, as further ones would
}

// compareHandlers gives both versions the sampled reads, and the inputs that the cache holds.
func compareHandlers(ctx context.Context, o *Options, running, next *handling) guest.Comparison {
	t := &handlerTrial{Comparison: guest.NewComparison(running.Module, o.candidate(next.Module)), meant: running.Module.Same(next.Module)}
	list := slices.DeleteFunc(running.reads.recent(), func(r *read) bool { return !registry.MatchAny(o.Services, r.path) })
	if len(list) == 0 {
		return t.Comparison
	}
	var err error
	if t.old, err = newHandlerProbe(running.Module, running.config, running.bindings); err != nil {
		return t.Comparison
	}
	defer t.old.close()
	if t.next, err = newHandlerProbe(next.Module, next.config, next.bindings); err != nil {
		t.Requests++
		t.Differences = []guest.Difference{{Request: "the start", Change: guest.ChangeFails, New: err.Error()}}
		return t.Comparison
	}
	defer t.next.close()
	t.next.widened = !maps.Equal(next.bindings, running.bindings) ||
		slices.ContainsFunc(next.allow, func(name string) bool { return !slices.Contains(running.allow, name) })
	for _, r := range list {
		if ctx.Err() == nil && !t.overran {
			t.compare(ctx, r)
		}
	}
	return t.Comparison
}

func (t *handlerTrial) compare(ctx context.Context, r *read) {
	was := t.old.answer(ctx, r.again)
	if was.failed() {
		return
	}
	is := t.next.answer(ctx, r.again)
	if errors.Is(is.err, errUnknown) {
		return
	}
	t.overran = isOverrun(is.err) || ctx.Err() != nil
	d := guest.Difference{Key: registry.Key{Name: "/" + r.path}, Request: "the method GET", Running: was.String(), New: is.String()}
	switch how := is.differs(&was); {
	case is.failed():
		d.Change = guest.ChangeFails
	case how == "":
	case was.volatile || is.volatile || !t.steady(ctx, r, &was):
		return
	case was.served() && !is.served() && !t.meant:
		d.Change = guest.ChangeVanishes
	default:
		d.Change, d.New = guest.ChangeDiffers, d.New+how
	}
	t.Requests++
	if was.served() && !is.failed() && !t.meant {
		t.MeasureOne("requests", d.Change == guest.ChangeVanishes, d)
	}
	if d.Change != "" {
		t.Differences = append(t.Differences, d)
	}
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

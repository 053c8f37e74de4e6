package http

import (
	"errors"
	"slices"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// observed returns a reader that adds what each filter does to steps.
func (r reader) observed(steps *[]registry.FilterStep) reader {
	filters := slices.Clone(r.filters())
	for i, f := range filters {
		filters[i].Filter = registry.FilterFunc(func(attrs registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
			before := picksOf(rec, sel)
			err := f.Filter.Filter(attrs, rec, sel)
			step := stepOf(&f, err, rec, before, picksOf(rec, sel))
			step.Reweighted = reweightedBy(rec, sel)
			*steps = append(*steps, step)
			return err
		})
	}
	r.answerer = &registry.Answerer{Engine: r.answerer.Engine, Filters: func() []registry.NamedFilter { return filters }}
	r.observes = true
	return r
}

func picksOf(rec *registry.Record, sel *registry.Selection) []int32 {
	own := registry.Selection{All: sel.All, Picks: slices.Clone(sel.Picks)}
	own.Expand(rec)
	return own.Picks
}

// reweightedBy returns the IDs of the selected instances whose weight or priority a filter has just changed.
func reweightedBy(rec *registry.Record, sel *registry.Selection) (ids []string) {
	if sel.Reweighted == nil {
		return nil
	}
	for _, pick := range picksOf(rec, sel) {
		if in := &rec.Instances[pick]; in.Weighting() != sel.Reweighted.Instances[pick].Weighting() {
			ids = append(ids, in.ID)
		}
	}
	return ids
}

func stepOf(f *registry.NamedFilter, err error, rec *registry.Record, before, after []int32) registry.FilterStep {
	step := registry.FilterStep{Filter: f.Name, Outcome: "applied"}
	switch {
	case errors.Is(err, registry.ErrMinKeep), errors.Is(err, registry.ErrMinKeepFinal):
		step.Outcome = "min_keep"
	case err == nil, errors.Is(err, registry.ErrFinal):
	case f.FailClosed:
		step.Outcome, step.Error = "failed", outbound.Redact(err.Error())
	default:
		step.Outcome, step.Error = "skipped", outbound.Redact(err.Error())
	}
	kept := make([]bool, len(rec.Instances))
	for _, pick := range after {
		kept[pick] = true
	}
	var inOrder []int32
	for _, pick := range before {
		if kept[pick] {
			inOrder = append(inOrder, pick)
		} else {
			step.Dropped = append(step.Dropped, rec.Instances[pick].ID)
		}
	}
	step.Reordered = !slices.Equal(inOrder, after)
	return step
}

// administers reports whether the caller could change the filters, and so may
// learn what they hide from it.
func (c *call) administers() bool {
	return c.port == c.port.server.admin && c.reads() == nil && c.token.Allows(auth.ScopeAdmin)
}

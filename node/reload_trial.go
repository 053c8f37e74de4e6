package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// try compares the plugins of a configuration with the running ones, and returns what other
// members may learn of that.
func (r *clusterReload) try(ctx context.Context, cfg *config.Config) (*registry.PluginTrial, error) {
	n := r.node
	plan, err := n.plugins.Prepare(cfg.Filters)
	if err != nil {
		return nil, r.conceal("a filter or a handler does not start", err)
	}
	defer plan.Abandon()
	adapters := adaptersOf(cfg, func(*config.Registry) bool { return true })
	found, err := n.try(ctx, plan, cfg, adapters)
	if err != nil {
		return nil, r.conceal("an adapter does not load", err)
	}
	if len(found) == 0 || ctx.Err() != nil {
		return nil, ctx.Err()
	}
	whole := &registry.PluginTrial{}
	var refusals []error
	var totals []string // of the losses, for the other members
	for _, c := range found {
		t := c.Report()
		whole.Names, whole.Requests, whole.Differing = whole.Names+t.Names, whole.Requests+t.Requests, whole.Differing+t.Differing
		whole.Calls, whole.Differences = append(whole.Calls, t.Calls...), append(whole.Differences, t.Differences...)
		whole.Unanswered = whole.Unanswered || t.Unanswered
		if total, loses := loss.Warning(t.Losses); total != "" {
			totals, whole.Warnings = append(totals, c.Name+": "+total), append(whole.Warnings, c.Name+": "+loses)
		}
		for _, f := range t.Fields {
			f.Field = c.Name + ": " + f.Field
			whole.Fields = append(whole.Fields, f)
		}
		for _, notice := range t.Notices {
			whole.Notices = append(whole.Notices, c.Name+": "+notice)
		}
		if why := c.Refusal(); why != nil {
			whole.Refusal = cmp.Or(whole.Refusal, fmt.Sprintf("its trial refuses the new version of %s (its log says why)", c.Name))
			refusals = append(refusals, fmt.Errorf("%s %s: %w", c.Kind, c.Name, why))
		}
	}
	slices.Sort(whole.Calls)
	whole.Calls = slices.Compact(whole.Calls)
	r.private.Store(&privateFindings{trial: whole})
	refused := errors.Join(refusals...)
	if !r.asked.DryRun && !r.asked.Force {
		refused = plan.Judge(found, adapters)
	}
	if refused != nil && !r.asked.Force {
		why := r.conceal("its trial refuses a plugin's new version", refused)
		whole.Refusal = cmp.Or(whole.Refusal, why.Error())
	}
	return withoutAnswers(*whole, totals), nil
}

// withoutAnswers leaves out the differences that quote a plugin's answers or errors, which may quote
// its settings. Those of access have only a path and two statuses. Of the losses and fields, it leaves the totals.
func withoutAnswers(t registry.PluginTrial, totals []string) *registry.PluginTrial {
	t.Warnings, t.Notices = totals, nil
	t.Fields = slices.Clone(t.Fields)
	for i := range t.Fields {
		t.Fields[i].Example = ""
	}
	t.Differences = slices.DeleteFunc(slices.Clone(t.Differences), func(d registry.PluginDifference) bool {
		return d.Change != string(guest.ChangeAdmits) && d.Change != string(guest.ChangeRefuses)
	})
	return &t
}

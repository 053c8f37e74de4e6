package guest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Report returns the comparison as operators see it, with the worst differences first.
func (c *Comparison) Report() *registry.PluginTrial {
	const most = 20
	shown := func(text string) string { return fmt.Sprintf("%.*s", longestShown, outbound.Redact(text)) }
	t := &registry.PluginTrial{Names: c.Compared, Requests: c.Requests, Calls: c.Calls, Unanswered: c.Unanswered,
		Differing: len(c.Differences), Refusal: outbound.Redact(c.objection()), Fault: outbound.Redact(c.fault()), Losses: c.Losses(), Notices: c.Notices}
	if _, loses := loss.Warning(t.Losses); loses != "" {
		t.Warnings = []string{loses}
	}
	for _, f := range c.Fields {
		f.Example = shown(f.Example)
		t.Fields = append(t.Fields, f)
	}
	order := []Change{ChangeAdmits, ChangeFails, ChangeUnreached, ChangeVanishes, ChangeRefuses, ChangeDiffers}
	list := slices.SortedStableFunc(slices.Values(c.Differences), func(a, b Difference) int {
		return cmp.Compare(slices.Index(order, a.Change), slices.Index(order, b.Change))
	})
	for _, d := range list[:min(len(list), most)] {
		t.Differences = append(t.Differences, registry.PluginDifference{
			Registry: d.Key.Registry, Service: d.Key.Name, Request: d.Request, Change: string(d.Change), Running: shown(d.Running), New: shown(d.New)})
	}
	return t
}

// Tell adds the failures or losses of the new version, and its notices, to the log of the running one, which may be nil.
// It gives no verdict, because the limit of a deploy is not known here.
func (c *Comparison) Tell(running *Stats) {
	if running == nil {
		return
	}
	_, loses := loss.Warning(c.Losses())
	next := Program{Module: c.Candidate.Module, Stats: running}
	for _, text := range append([]string{cmp.Or(c.fault(), loses)}, c.Notices...) {
		if text != "" {
			next.Tell(registry.PluginLine{Kind: "trial", Text: text})
		}
	}
}

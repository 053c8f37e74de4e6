package filter

import (
	"fmt"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A number is the weight or the priority of instances, with what a case expects of it.
type number struct {
	key  string             // in a case
	want map[string]float64 // by id; nil: any will do
	of   func(*registry.Instance) float64
}

func (c *Case) numbers() []number {
	return []number{
		{"weights", c.Weights, weightOf},
		{"priorities", c.Priorities, func(in *registry.Instance) float64 { return float64(in.Priority) }},
	}
}

// weightOf returns the weight as the API shows it.
func weightOf(in *registry.Instance) float64 { return float64(in.Weight) / registry.DefaultWeight }

// changed returns the numbers that the filter has changed, by id.
func (n *number) changed(kept []keptInstance) map[string]float64 {
	changed := map[string]float64{}
	for _, k := range kept {
		if n.of(k.is) != n.of(k.was) {
			changed[k.is.ID] = n.of(k.is)
		}
	}
	return changed
}

// judge returns an error if an instance has a number that was not expected.
func (n *number) judge(kept []keptInstance) error {
	if n.want == nil {
		return nil
	}
	ids := idsOf(kept)
	for _, id := range slices.Sorted(maps.Keys(n.want)) {
		if !slices.Contains(ids, id) {
			return fmt.Errorf("%s: %q is not kept; some of %q expected", n.key, id, ids)
		}
	}
	for _, k := range kept {
		want, named := n.want[k.is.ID]
		if !named {
			want = n.of(k.was)
		}
		if got := n.of(k.is); got != want {
			return fmt.Errorf("%s: %q has %v, want %v", n.key, k.is.ID, got, want)
		}
	}
	return nil
}

package edgecache

import (
	"maps"
	"testing"
)

func TestAFilterSetsWeightsAndPriorities(t *testing.T) {
	defer Filter(starts, decides)
	Filter(nil, func(c *Call) Verdict {
		c.SetWeight(1, c.At(1).Weight()/2)
		c.SetPriority(1, c.At(1).Priority()+1)
		return Pass
	})
	for _, priority := range []uint16{0, 7} {
		r := Request{Instances: []Sample{{ID: "a"}, {ID: "b", Weight: 100, Priority: priority}}}
		if d := r.Decide(); !maps.Equal(d.Weights, map[int]uint32{1: 50}) || !maps.Equal(d.Priorities, map[int]uint16{1: priority + 1}) {
			t.Errorf("from the priority %d: %+v", priority, d)
		}
	}
}

//go:build linux

package promises_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// includes has, for each fault of leaves, the fault that the members go through in it.
var includes = map[string]string{"parent": "kill", "link": "idle", "leaf": "idle", "revoked": "idle"}

func faultNamed(name string) *fault {
	return faults[slices.IndexFunc(faults, func(f *fault) bool { return f.name == name })]
}

// withoutLeaves returns the case that the members of a case with leaves go through.
func (s scenario) withoutLeaves() scenario {
	plain := scenario{s.driver, shapes[slices.IndexFunc(shapes, func(s *shape) bool { return s.name == "alike" })], s.ttl, nil}
	for _, f := range s.faults {
		if name := includes[f.name]; name != "" {
			f = faultNamed(name)
		}
		plain = plain.then(f)
	}
	return plain
}

// addLeaves gives leaves to a few cases in which the nodes are alike, and puts faults of
// leaves in the place of those that they include. So the plan gets no further case or
// fault, and loses no pair.
func addLeaves(cases []scenario) []scenario {
	for _, want := range []struct {
		kind  registry.Kind
		fault string
		shape *shape
	}{
		{service, "link", slowFleet}, {agent, "leaf", slowFleet}, {tools, "revoked", proxiedFleet},
		{service, "parent", balancedFleet}, {keys, "parent", proxiedFleet}, {mcp, "parent", fleet},
	} {
		included := faultNamed(includes[want.fault])
		for i, s := range cases {
			if at := slices.Index(s.faults, included); at >= 0 && s.shape.name == "alike" && s.driver.kind == want.kind && s.driver.registry != "wasm" {
				cases[i].shape, cases[i].faults = want.shape, slices.Replace(slices.Clone(s.faults), at, at+1, faultNamed(want.fault))
				break
			}
		}
	}
	return cases
}

// A new driver changes the plan, which may then lack a case that addLeaves looks for.
func checkLeavesInPlan(t *testing.T, all []scenario) {
	cases := slices.DeleteFunc(slices.Clone(all), func(s scenario) bool { return !s.shape.leaves })
	for _, f := range faults {
		if !slices.ContainsFunc(all, func(s scenario) bool { return s.has(f.name) }) {
			t.Errorf("no case has the fault %s; change the table in addLeaves, or the cases of a driver", f.name)
		}
	}
	for _, shape := range shapes {
		if shape.leaves && !slices.ContainsFunc(cases, func(s scenario) bool { return s.shape == shape }) {
			t.Errorf("no case has the shape %s; change the table in addLeaves", shape.name)
		}
	}
	for _, p := range protocols {
		if !slices.ContainsFunc(cases, func(s scenario) bool { return p.serves(s.driver.kind) }) {
			t.Errorf("no case reads %s from leaves; change the table in addLeaves", p.name)
		}
	}
}

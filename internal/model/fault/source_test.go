package fault_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
)

func TestTheStateAndTheFaultsOfASource(t *testing.T) {
	type kinds = []fault.Kind
	var (
		dead    = fault.Reason{Cause: fault.ConnectionRefused, Text: "dead"}
		refused = fault.Reason{Cause: fault.Credential, Text: "refused"}
		odd     = fault.Reason{Text: "odd"}
	)
	for name, tc := range map[string]struct {
		source fault.Source
		state  string
		kinds  kinds
		remedy string // the first word of the first fault's
	}{
		"an old error":         {source: fault.Source{Last: dead}, state: "up"},
		"down":                 {source: fault.Source{Down: true, Unreached: dead}, state: "down", kinds: kinds{fault.RegistryDown}, remedy: "start"},
		"an unknown cause":     {source: fault.Source{Down: true, Unreached: odd}, state: "down", kinds: kinds{fault.RegistryDown}},
		"down for a leaf":      {source: fault.Source{Down: true, Unreached: dead, OnLeaf: true}, state: "down", kinds: kinds{fault.RegistryDown}},
		"a watch":              {source: fault.Source{Watch: odd, Polled: "x"}, state: "degraded", kinds: kinds{fault.RegistryDegraded, fault.RegistryPolled}},
		"a refused watch":      {source: fault.Source{Watch: refused}, state: "degraded", kinds: kinds{fault.RegistryRefuses}, remedy: "correct"},
		"a replica's watch":    {source: fault.Source{Watch: odd, Replica: true}, state: "down", kinds: kinds{fault.RegistryDown}},
		"a refused mirror":     {source: fault.Source{Refusal: refused}, state: "degraded", kinds: kinds{fault.RegistryRefuses}, remedy: "correct"},
		"refused, then dead":   {source: fault.Source{Refusal: refused, Unreached: dead}, state: "down", kinds: kinds{fault.RegistryDown}, remedy: "start"},
		"refused, and a 500":   {source: fault.Source{Refusal: refused, Status: 500}, state: "degraded", kinds: kinds{fault.OriginFailing, fault.RegistryRefuses}, remedy: "look"},
		"stale from a cache":   {source: fault.Source{Stale: true, Relayed: true}, state: "degraded", kinds: kinds{fault.RegistryDegraded}},
		"stale from its copy":  {source: fault.Source{Stale: true}, state: "down", kinds: kinds{fault.RegistryDown}},
		"a data error":         {source: fault.Source{LeftOut: 1, FirstDataError: "x"}, state: "degraded", kinds: kinds{fault.LeftOut}},
		"no room to keep warm": {source: fault.Source{NotWarm: []string{"x"}}, state: "up", kinds: kinds{fault.NotAllWarm}},
	} {
		h := tc.source.Health()
		var got kinds
		for _, f := range h.Faults {
			got = append(got, f.Kind)
		}
		remedy := ""
		if len(h.Faults) > 0 {
			remedy, _, _ = strings.Cut(h.Faults[0].Remedy, " ")
		}
		if h.State != tc.state || !slices.Equal(got, tc.kinds) || remedy != tc.remedy {
			t.Errorf("%s: %+v, want %s, %v, %q", name, h, tc.state, tc.kinds, tc.remedy)
		}
	}
}

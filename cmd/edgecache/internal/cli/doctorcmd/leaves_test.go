package doctorcmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

func TestDoctorFailsForLostAndKnownLeavesButNotForStrangers(t *testing.T) {
	small := append(fault.FromTexts(fault.Other, []string{"too small; raise cache.memory"}), fault.Fault{Kind: fault.RegistryDown, Text: "registry apps down"})
	fleet := &registry.Fleet{
		Totals:  registry.FleetTotals{Leaves: 2},
		Awaited: []registry.LostLeaf{{Name: "far"}},
		Lost:    []registry.LostLeaf{{Name: "site", Forget: "site", Behind: 2}},
		Refused: []registry.RefusedLeaf{{Name: "shop", Known: true, Remedy: "raise that"}, {Remedy: "put one"}},
		Leaves:  []registry.LeafStatus{{Name: "a", Faults: small}, {Name: "b", Faults: append(small, fault.Fault{Kind: fault.CertificateEnds, Text: "certificate x ends; renew it", Remedy: "renew it"})}},
	}
	n := &doctor.Notes{}
	noteLeaves(n, fleet, " --config f")
	wants := []string{"true leaf site is lost, with 2 behind it", "false leaf far is missing", "true leaf shop at", "false leaf (no name) at", "false a, b: too small raise cache.memory", "true b: certificate x ends renew it"}
	findings := n.Report().Findings
	if len(findings) != len(wants) || !strings.HasSuffix(findings[0].Mend, "edgecache forget site --config f") {
		t.Fatalf("%+v", findings)
	}
	for i, f := range findings {
		if got := fmt.Sprintf("%v %s %s", f.Wrong, f.What, f.Mend); !strings.HasPrefix(got, wants[i]) {
			t.Errorf("got %s, want %s", got, wants[i])
		}
	}
}

func TestDoctorFailsIfAllLeavesAreRefusedAndIsNotSureWithDoubts(t *testing.T) {
	n := &doctor.Notes{}
	noteLeaves(n, &registry.Fleet{Refused: []registry.RefusedLeaf{{Name: "shop"}}}, "")
	if findings := n.Report().Findings; len(findings) != 1 || !findings[0].Wrong {
		t.Errorf("%+v", findings)
	}
	if got := verdict(0, 2); got != "2 warnings" {
		t.Error(got)
	}
}

func TestDoctorTakesKindAndRemedyFromALeafThatSendsThem(t *testing.T) {
	faults := []registry.Fault{{Kind: fault.RegistryDown, Text: "one"}, {Kind: fault.CertificateEnds, Text: "two", Remedy: "renew it"}}
	n := &doctor.Notes{}
	noteLeaves(n, &registry.Fleet{Leaves: []registry.LeafStatus{{Name: "a", Problems: fault.Texts(faults), Faults: faults}}}, "")
	if findings := n.Report().Findings; len(findings) != 1 || !findings[0].Wrong || findings[0].Mend != "renew it" {
		t.Errorf("%+v", findings)
	}
}

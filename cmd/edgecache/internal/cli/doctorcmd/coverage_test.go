package doctorcmd

import (
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/registry"
)

func TestDoctorFailsOnlyBelowTheCoverageThatIsDemanded(t *testing.T) {
	for minimum, wrong := range map[percentage]bool{0: false, 90: false, 90.1: true} {
		var n doctor.Notes
		noteCoverage(&n, &registry.Coverage{Reads: 10, Answered: 9}, minimum)
		noteCoverage(&n, &registry.Coverage{TooFew: 3}, minimum)
		if r := n.Report(); r.Wrong() != wrong {
			t.Errorf("at least %v: %+v", minimum, r)
		}
	}
	var n doctor.Notes
	new(patient).lookAtCoverage(t.Context(), nil, &n, 90)
	if r := n.Report(); !r.Wrong() {
		t.Error("the demand is met without a running node")
	}
	for text, valid := range map[string]bool{"90": true, "99.5%": true, "0.9": false, "101": false, "NaN": false, "most": false} {
		if err := new(percentage).Set(text); (err == nil) != valid {
			t.Errorf("--min-coverage %s: %v", text, err)
		}
	}
}

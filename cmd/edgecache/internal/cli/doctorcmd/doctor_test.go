package doctorcmd

import (
	"strings"
	"testing"
)

func TestDoctorAdvisesTheSameSettingsOnlyToMembersThatDiffer(t *testing.T) {
	for problem, differs := range map[string]bool{
		"cannot reach registry a":                                 false,
		"cannot reach the broker of feed b; and 2 more":           false,
		"cannot reach registry a; registry a differs from edge-2": true,
	} {
		if mend := mendWarning(problem); strings.Contains(mend, "the same") != differs {
			t.Errorf("%s: %s", problem, mend)
		}
	}
}

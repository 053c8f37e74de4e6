package e2e_test

import (
	"net/http"
	"strings"
	"testing"
)

// A script that waits for all members must not get stuck when one of them is
// dead.
func TestAllIsReachedByDefaultWhileAMemberIsDead(t *testing.T) {
	t.Parallel()
	all := startCluster(t, newLedger(t), 5)
	all[4].Kill()
	code, out, errs := command(t, "invalidate", "web", "--wait", "all", "--address", all[0].admin)
	if code != 0 || !strings.Contains(out, "confirmed by 4 of 5 members") || !strings.Contains(out, "fenced: edge-5") {
		t.Errorf("it ends with %d, %s%s", code, out, errs)
	}
	// The member was waited for. Less time than a fence takes is enough now, through any member.
	code, out, errs = command(t, "invalidate", "web", "--wait", "all", "--timeout", "3900ms", "--address", all[1].admin)
	if code != 0 {
		t.Errorf("the second one ends with %d, %s%s", code, out, errs)
	}
	if a := all[0].ask(http.MethodPost, "/v1/invalidate", `{"all":true,"wait":"all"}`); a.status != http.StatusOK {
		t.Errorf("the route without a timeout: %v", a)
	}
}

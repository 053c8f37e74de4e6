package e2e_test

import (
	"errors"
	"net/http"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheCommandThatANodeWithoutAMajorityPrintsWorks(t *testing.T) {
	t.Parallel()
	all := startCluster(t, newLedger(t), 3)
	for _, n := range all[1:] {
		n.Kill()
	}
	for i, n := range all[1:] {
		if err := os.RemoveAll(n.dataDir()); err != nil {
			t.Fatal(err)
		}
		all[1+i] = n.again()
	}
	var printed []string
	testkit.Eventually(t, "the log has a command", func() error {
		if printed = regexp.MustCompile(`without edge-2, edge-3: .* run: edgecache ([^"]+)`).FindStringSubmatch(all[0].Output()); printed == nil {
			return errors.New("not yet")
		}
		return nil
	})
	for _, path := range []string{"/v1/members", "/v1/status"} {
		if a := all[0].ask(http.MethodGet, path, ""); !strings.Contains(string(a.body), printed[1]) {
			t.Errorf("%s lacks %q: %v", path, printed[1], a)
		}
	}
	must(t, strings.Fields(printed[1])...)
	for _, n := range all {
		n.isSynced()
	}
}

func TestNodesThatAllLeaveOnSIGTERMComeBackAsOneCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, program)
	c.Gossip = object{"leave_on_terminate": true, "expect": 3}
	all := startMembers(t, c, 3, newLedger(t).withoutPorts())
	for _, n := range all {
		n.Signal(syscall.SIGTERM)
	}
	logs := ""
	for _, n := range all {
		n.Wait()
		logs += n.Output()
	}
	if strings.Count(logs, `msg="left the cluster`) != 2 || !strings.Contains(logs, "this node is the last member") {
		t.Errorf("two were to leave, and one to stay:\n%s", logs)
	}
	for i, n := range all {
		all[i] = n.again()
	}
	areInStep(all)
}

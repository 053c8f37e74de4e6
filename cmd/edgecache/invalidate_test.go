package main

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/registry"
)

func TestANodeThatIsNoMemberYetGetsNoAdviceToForget(t *testing.T) {
	waiting := newFakeNode(t, map[string]fakeAnswer{"POST /v1/invalidate": {202, `{"id":"a-1-1","members":0,"confirmed":[],"pending":[]}`}})
	expectRun(t, exitUnconfirmed, "by the cluster; the invalidation continues; this node is not a member yet",
		"invalidate", "web", "--wait", "all", "--address", waiting.URL)
}

func TestWhoHasWaitedLongEnoughGetsNoAdviceToWaitLonger(t *testing.T) {
	for elapsed, want := range map[float64]bool{2000: true, 6000: false} {
		advice := whatWouldHelp(client.Confirmation{Confirmation: registry.Confirmation{Members: 3, Confirmed: []string{"a", "b"}, Pending: []string{"c"}, ElapsedMS: elapsed}})
		if strings.Contains(advice, "--timeout") != want {
			t.Errorf("after %g ms: %s", elapsed, advice)
		}
	}
}

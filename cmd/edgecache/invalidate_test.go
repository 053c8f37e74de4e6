package main

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/registry"
)

func TestANodeThatIsNoMemberYetGetsNoAdviceToForget(t *testing.T) {
	waiting := newFakeNode(t, map[string]fakeAnswer{"POST /v1/invalidate": {202, `{"id":"a-1-1","members":0,"confirmed":[],"pending":[]}`}})
	expectRun(t, cli.ExitUnconfirmed, "by the cluster; the invalidation continues; this node is not a member yet",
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

func TestAllBesideAnotherSelectorGetsAWarning(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{
		"POST /v1/invalidate": {200, `{"id":"a","members":1,"confirmed":["a"]}`},
		"POST /v1/refresh":    {200, `{"id":"r"}`},
	})
	for args, want := range map[string]string{
		"invalidate web --all":                   "warning: --all selects everything, whatever else is named; to wait for all members, give --wait all\n",
		"invalidate --url /a --all --registry r": "warning: --all selects everything in r, whatever else is named;",
		"refresh --tag t --all":                  "warning: --all selects everything, whatever else is named\n",
		"invalidate --all --registry r":          "",
	} {
		code, _, errs := command(t, node.URL, strings.Fields(args)...)
		if code != cli.ExitDone || !strings.HasPrefix(errs, want) || want == "" && errs != "" {
			t.Errorf("%s = %d, %q; want %q", args, code, errs, want)
		}
	}
}

func TestAMemberThatConfirmsAloneIsNotCalledTheWholeCluster(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{
		"POST /v1/invalidate":         {200, `{"id":"a/1/2","members":1,"confirmed":["a"],"elapsed_ms":3.2}`},
		"GET /v1/members":             {403, `{"type":"urn:edgecache:forbidden"}`},
		"GET /v1/invalidations/a/1/2": {202, `{"id":"a/1/2","members":3,"confirmed":["a"],"pending":["b","c"]}`},
	})
	want := "a/1/2 confirmed by this node in 3.2ms, and goes on to the other members\n"
	if _, out, errs := command(t, node.URL, "invalidate", "web", "--wait", "local"); out != want {
		t.Errorf("%q %q, want %q", out, errs, want)
	}
}

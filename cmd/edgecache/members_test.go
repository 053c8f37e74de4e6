package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestMembersCommands(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	testkit.WriteFile(t, secret, "the first key of a cluster\n")
	admin := runNode(t, fmt.Sprintf(keyringText, t.TempDir(), secret), nil)
	eventually(t, func() string { // the node enters the cluster a moment after it begins to serve
		if code, out, errs := command(t, admin, "members"); code != cli.ExitDone || !strings.Contains(out, "alive") {
			return fmt.Sprintf("members ends with %d and %s%s", code, out, errs)
		}
		return ""
	})
	for _, tc := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"members", "expel", "test"}, cli.ExitFailed, "test is this node itself: ask another to expel it"},
		{[]string{"members", "expel", "nobody"}, cli.ExitNotFound, `there is no member "nobody"`},
		{[]string{"members", "join", "nowhere"}, cli.ExitFailed, "host:port of a member of the other cluster expected"},
		{[]string{"members", "expel"}, cli.ExitUsage, "arg"},
		{[]string{"forget", "nobody"}, cli.ExitNotFound, `there is no member "nobody"`},
		{[]string{"forget", "nobody", "neither"}, cli.ExitNotFound, `there is no member "neither"`},
		{[]string{"forget", "--failed"}, cli.ExitDone, "no member has failed"},
		{[]string{"forget", "--failed", "test"}, cli.ExitUsage, "either names of nodes or --failed"},
		{[]string{"forget"}, cli.ExitUsage, "either names of nodes or --failed"},
	} {
		code, out, errs := command(t, admin, tc.args...)
		if code != tc.code || !strings.Contains(out+errs, tc.want) {
			t.Errorf("%v ends with %d and %s%s; want %d, %s", tc.args, code, out, errs, tc.code, tc.want)
		}
	}
}

func TestProgressOfWhoIsOutIsLeftOut(t *testing.T) {
	for state, want := range map[string]string{"alive": "no 3 8ms", "failed": "no 3 8ms", "left": "- - -", "expelled": "- - -"} {
		synced, lag, delay := progress(&registry.MemberStatus{State: state, Lag: 3, DelayMS: 8})
		if got := fmt.Sprint(synced, " ", lag, " ", delay); got != want {
			t.Errorf("%s: %q, want %q", state, got, want)
		}
	}
}

func TestMembersSaysWhyTheNodeIsNotAmongThem(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{
		"GET /v1/members": {200, `{"members":[{"name":"edge-3","state":"failed"},{"name":"edge-4","state":"left"}]}`},
		"GET /v1/fleet":   {200, `{}`},
		"GET /v1/status":  {200, `{"node":"edge-4","unsynced":{"because":"no majority lets it in","remedy":"Run forget."}}`},
	})
	if _, out, errs := command(t, node.URL, "members"); !strings.Contains(out, "edge-4 is not a member now") || !strings.Contains(out, "Run forget.") {
		t.Errorf("members:\n%s%s", out, errs)
	}
}

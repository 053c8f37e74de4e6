package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheCommandsTellOfLeavesAndTheirParents(t *testing.T) {
	t.Parallel()
	core, ports := withPorts(t, portsFile+"gossip: {peer_listen: \"127.0.0.1:PEER\"}\n"+oneFile)
	leafOf := func(port string) string {
		config, _ := withPorts(t, strings.Replace(portsFile, "edge-1", "shop-7", 1)+"parent: {address: [\"127.0.0.1:"+port+"\"]}\n")
		return config
	}
	member, leaf := startProcess(t, "--config", core), startProcess(t, "--config", leafOf(ports["PEER"]))
	for _, row := range []struct {
		at   *process
		args []string
		want string
	}{
		{member, []string{"members"}, `(?s)edge-1 +alive.*shop-7 +edge-1 +127.0.0.1:\d+ +anonymous .* yes .*leaves: 1 connected, 1 synced`},
		{member, []string{"members", "leaves", "shop", "--parent", "edge-1"}, `shop-7 +edge-1`},
		{member, []string{"members", "leaves", "bank"}, `^leaves: 1 connected`},
		{member, []string{"status"}, `leaves: 1 connected to this node`},
		{leaf, []string{"status"}, `parent: edge-1 at 127.0.0.1:` + ports["PEER"]},
		{leaf, []string{"members"}, `This node is a leaf`},
	} {
		testkit.Eventually(t, fmt.Sprint(row.args), func() error {
			_, out, errs := command(t, row.at.base, row.args...)
			if !regexp.MustCompile(row.want).MatchString(out) {
				return fmt.Errorf("%s%s", out, errs)
			}
			return nil
		})
	}
	if _, _, errs := command(t, leaf.base, "members", "leaves"); !strings.Contains(errs, "this node is a leaf") {
		t.Errorf("a leaf lists no leaves, and says %q", errs)
	}
	for _, args := range []string{"forget --failed", "forget edge-1", "members expel edge-1", "members join 127.0.0.1:1", "keyring list"} {
		expectRun(t, cli.ExitFailed, "this node is a leaf", append(strings.Fields(args), "--address", leaf.base)...)
	}
	_, found := diagnose(t, leafOf(ports["ADMIN"]))
	expectFinding(t, found, "parents", true, "127.0.0.1:"+ports["ADMIN"], "gossip.peer_listen of a member")
}

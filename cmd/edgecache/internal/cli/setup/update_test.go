package setup_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/registry"
)

func TestFoldersFollowTheStepsOfTheirOwnClustersKey(t *testing.T) {
	dir := written(t, plan(setup.Member, "member"))
	old := strings.TrimSpace(contents(t, dir)["operator/cluster.key"])
	for _, c := range []struct {
		step      registry.KeyringStep
		key, want string
		isOurs    bool
	}{
		{registry.KeyringUse, "foreign", old + "\n", false},
		{registry.KeyringUse, "next", "next\n" + old + "\n", true},
		{registry.KeyringRemove, old, "next\n", true},
	} {
		_, err := setup.FollowKey(dir, c.step, c.key, func(string) bool { return c.isOurs })
		if all := contents(t, dir); err != nil || all["operator/cluster.key"] != c.want || all["member/cluster.key"] != c.want {
			t.Errorf("%s %s: %v, and the file has %q", c.step, c.key, err, all["member/cluster.key"])
		}
	}
}

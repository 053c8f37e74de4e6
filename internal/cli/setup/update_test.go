package setup_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/registry"
)

func TestFoldersFollowTheStepsOfAToken(t *testing.T) {
	dir := written(t, plan(setup.Member, "member"), plan(setup.Parent, "site"), plan(setup.Leaf, "branches"), below(plan(setup.Leaf, "shops"), "site"))
	old, next := setup.Hash(strings.TrimSpace(contents(t, dir)["operator/leaf.token"])), setup.Hash("next")
	if _, err := setup.FollowToken(dir, registry.TokenReport{State: registry.TokenValid, SHA256: next, Former: []string{old}}); err == nil {
		t.Error("the members' folders get a token that those of the leaves cannot get")
	}
	for _, step := range []struct {
		report      registry.TokenReport
		want        string
		memberHasIt bool
	}{
		{registry.TokenReport{State: registry.TokenRotating, Token: "next", SHA256: next, Former: []string{old}}, "branches/leaf.token operator/leaf.token site/leaf.token", false},
		{registry.TokenReport{State: registry.TokenValid, SHA256: next, Former: []string{old}}, "member/edgecache.yaml", true},
		{registry.TokenReport{State: registry.TokenRevoked, Former: []string{old, next}}, "member/edgecache.yaml", false},
	} {
		changed, err := setup.FollowToken(dir, step.report)
		got, all := filepath.ToSlash(strings.ReplaceAll(strings.Join(changed, " "), dir+string(filepath.Separator), "")), contents(t, dir)
		if err != nil || got != step.want {
			t.Errorf("%s: %q, %v, want %q", step.report.State, got, err, step.want)
		}
		if config := all["member/edgecache.yaml"]; strings.Contains(config, next) != step.memberHasIt || !strings.Contains(config, `"client"`) || all["branches/leaf.token"] != "next\n" {
			t.Errorf("%s: the member has\n%s", step.report.State, config)
		}
	}
}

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

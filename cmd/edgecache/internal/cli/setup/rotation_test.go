package setup_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/registry"
)

func relative(dir string, paths []string) string {
	return filepath.ToSlash(strings.ReplaceAll(strings.Join(paths, " "), dir+string(filepath.Separator), ""))
}

func TestFoldersFitEachOtherAfterEachStepOfAToken(t *testing.T) {
	dir := written(t, plan(setup.Member, "member"), plan(setup.Parent, "site"), plan(setup.Leaf, "branches"), below(plan(setup.Leaf, "shops"), "site"))
	old, next := setup.Hash(strings.TrimSpace(contents(t, dir)["operator/leaf.token"])), setup.Hash("next")
	members, secrets := setup.MemberConfigs(dir), "operator/leaf.token branches/leaf.token site/leaf.token"
	if _, err := setup.FollowToken(dir, registry.TokenReport{State: registry.TokenValid, SHA256: next, Former: []string{old}}, members); err == nil {
		t.Error("the members' folders get a token that those of the leaves cannot get")
	}
	for _, step := range []struct {
		report     registry.TokenReport
		want, dead string
	}{
		{registry.TokenReport{State: registry.TokenRotating, Token: "next", SHA256: next, Former: []string{old}}, "operator/leaf.token.next", ""},
		{registry.TokenReport{State: registry.TokenValid, SHA256: next, Former: []string{old}}, secrets + " member/edgecache.yaml", ""},
		{registry.TokenReport{State: registry.TokenRevoked, Former: []string{old, next}}, "member/edgecache.yaml", "branches/leaf.token operator/leaf.token site/leaf.token"},
	} {
		changed, err := setup.FollowToken(dir, step.report, members)
		if got, dead := relative(dir, changed), relative(dir, setup.DeadLeafTokens(dir)); err != nil || got != step.want || dead != step.dead {
			t.Errorf("%s: wrote %q, and %q are dead: %v", step.report.State, got, dead, err)
		}
	}
	if all := contents(t, dir); !strings.Contains(all["member/edgecache.yaml"], `"client"`) || all["branches/leaf.token"] != "next\n" || all["operator/leaf.token.next"] != "" {
		t.Errorf("the folders have %q", all)
	}
}

func TestLeavesGetNoTokenThatTheirSiteHasRevoked(t *testing.T) {
	dir := written(t, plan(setup.Member, "member"), plan(setup.Parent, "a", "b"), plan(setup.Parent, "c"))
	site := setup.ParentConfigs(dir, "a")
	if got := relative(dir, site); got != "a/edgecache.yaml b/edgecache.yaml" {
		t.Errorf("the site has %s", got)
	}
	old := setup.Hash(strings.TrimSpace(contents(t, dir)["operator/below-a/leaf.token"]))
	if changed, err := setup.FollowToken(dir, registry.TokenReport{State: registry.TokenRevoked, Former: []string{old}}, site[:1]); relative(dir, changed) != "a/edgecache.yaml" {
		t.Errorf("a step of one parent changes %q: %v", changed, err)
	}
	if _, err := below(plan(setup.Leaf, "shops"), "a").Write(dir); err == nil || !strings.Contains(err.Error(), "edgecache token new leaf") {
		t.Errorf("leaves with a revoked token: %v", err)
	}
}

package setup_test

import (
	"crypto/x509"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
)

func TestLeavesBehindABalancerKnowTheirParentsByACommonName(t *testing.T) {
	dir := written(t, plan(setup.Member, "m1", "10.0.0.2"), plan(setup.Parent, "a2", "a1"), plan(setup.Parent, "b"))
	t.Chdir(dir)
	for folder, c := range map[string]struct{ parents, site, token, trusts, warning string }{
		"direct":  {parents: "m1", token: "operator"},
		"members": {parents: "lb m1", token: "operator", trusts: "m1 10.0.0.2", warning: "lb:7402, and takes that for a load balancer of the members: the leaves get the members' token"},
		"site":    {parents: "lb", site: "a2", token: "operator/below-a1", trusts: "a1 a2"},
		"both":    {parents: "lb b", token: "operator/below-b", trusts: "b"},
	} {
		p := below(plan(setup.Leaf, folder), strings.Fields(c.parents)...)
		p.Site = c.site
		r, err := p.Write(dir)
		if err != nil {
			t.Fatal(err)
		}
		all, warned := contents(t, dir), strings.Join(r.Warnings, "\n")
		if all[folder+"/leaf.token"] != all[c.token+"/leaf.token"] || !strings.Contains(warned, c.warning) || (warned == "") != (c.warning == "") {
			t.Errorf("%s lacks the token in %s, or is warned %q", folder, c.token, warned)
		}
		var trusts []string
		name := regexp.MustCompile(`server_name: (\S+)`).FindStringSubmatch(all[folder+"/edgecache.yaml"])
		for _, node := range []string{"m1", "10.0.0.2", "a1", "a2", "b"} {
			if name != nil && verify(t, node+"/node.pem", node+"/node.key", "operator/ca.pem", x509.VerifyOptions{DNSName: name[1]}) == nil {
				trusts = append(trusts, node)
			}
		}
		if got := strings.Join(trusts, " "); got != c.trusts {
			t.Errorf("%s trusts %q, want %q", folder, got, c.trusts)
		}
	}
	p := below(plan(setup.Leaf, "early"), "lb")
	p.Site = "c"
	if _, err := p.Write(dir); err == nil || !strings.Contains(err.Error(), "init --role parent c") {
		t.Errorf("leaves of a site without a parent: %v", err)
	}
}

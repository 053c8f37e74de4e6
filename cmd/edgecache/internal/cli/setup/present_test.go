package setup_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
)

func TestLaterNodesAreHeldToWhatTheMembersUse(t *testing.T) {
	dir := written(t, plan(setup.Member, "a"))
	for i, c := range []struct {
		role   setup.Role
		change func(*setup.Tokens) error
		want   string
	}{
		{setup.Leaf, func(m *setup.Tokens) error { m.HTTP = m.HTTP[1:]; return nil }, "error: .*leaf.token is not in http.tokens"},
		{setup.Leaf, func(m *setup.Tokens) error { m.HTTP[0].SHA256 = "01d"; return nil }, "error: .*token rotate leaf --to .*leaf.token --config "},
		{setup.Leaf, func(m *setup.Tokens) error { m.Leaves = m.Leaves[1:]; return nil }, "error: .*not for leaves"},
		{setup.Leaf, func(m *setup.Tokens) error {
			m.Successors, m.HTTP[0].SHA256 = []string{m.HTTP[0].SHA256}, "01d"
			return nil
		}, `[] .*"a:7402"`},
		{setup.Leaf, func(*setup.Tokens) error { return errors.New("no answer") }, "leaf.token unchecked: no answer"},
		{setup.Leaf, func(m *setup.Tokens) error { m.Mirrors = []string{"npm"}; return nil }, `mirrors ["npm"] invalidates only that leaf`},
		{setup.Member, func(m *setup.Tokens) error { m.Registries = []string{"consul"}; return nil }, `the members have the registries ["consul"]`},
		{setup.Leaf, func(m *setup.Tokens) error { m.Join = []string{"b:7402", "c:7402"}; return nil }, `[] .*address: ["b:7402", "c:7402"]`},
		{setup.Member, func(*setup.Tokens) error { return nil }, `[] .*join: ["b:7402", "c:7402"]`},
	} {
		p := plan(c.role, fmt.Sprint("node-", i))
		p.Tokens = func(cluster setup.Cluster) (setup.Tokens, error) {
			members, _ := laterTokens(cluster)
			err := c.change(&members)
			return members, err
		}
		r, err := p.Write(dir)
		got := fmt.Sprint("error: ", err)
		if err == nil {
			got = fmt.Sprint(r.Warnings, " ", contents(t, dir)[p.Hosts[0]+"/edgecache.yaml"])
		}
		for want := range strings.SplitSeq(c.want, ".*") {
			if !strings.Contains(got, want) {
				t.Errorf("case %d lacks %q: %s", i, want, got)
			}
		}
	}
}

package targets_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry/targets"
)

// tell writes groups and data errors as lines.
func tell(t *testing.T, text string) []string {
	t.Helper()
	groups, dataErrors, err := targets.Read([]byte(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	var lines []string
	for _, g := range groups {
		line := fmt.Sprintf("%q by %q:", g.Service, g.Label)
		for _, target := range g.Targets {
			e := target.Endpoint
			line += fmt.Sprintf(" %s:%d %s%s", e.Address, e.Port, e.Protocol, e.URL)
		}
		for _, name := range slices.Sorted(maps.Keys(g.Labels)) {
			line += fmt.Sprintf(" %s=%s", name, g.Labels[name])
		}
		lines = append(lines, line)
		dataErrors = append(dataErrors, g.DataErrors...)
	}
	for _, f := range dataErrors {
		lines = append(lines, f.String())
	}
	return lines
}

func TestGroupsAreReadAsPrometheusDoes(t *testing.T) {
	for text, want := range map[string][]string{
		`[]`: nil,
		`[{"targets":["10.0.0.1:9100","[::1]:80","db","::1"],"labels":{"job":"node","rack":"","n":1.10,"b":true,"e":null}}]`: {
			`"node" by "job": 10.0.0.1:9100  ::1:80  db:0  ::1:0  b=true job=node n=1.10`},
		`[{"targets":["h:1"],"labels":{"service":"","job":"x","__scheme__":"https"}}]`: {`"x" by "job": h:1 https __scheme__=https job=x`},
		`[{"targets":["https://shop.example/health"]}]`:                                {`"" by "": shop.example:443 httpshttps://shop.example/health`},
		`{"labels":{"service":"a"}}`:                                                   {`"a" by "service": service=a`},
		`[{"targets":["a b",7,{}],"labels":{"job":"x"}},{"target":[]},7,{"targets":["h:1"],"labels":{"job":{}}},{"targets":"h"},{"targets":["u:1"]}]`: {
			`"x" by "job": 7:0  job=x`, `"" by "": u:1 `,
			`[1]: target: unknown field; targets and labels are known`, `[2]: an object with targets and labels expected`,
			`[3]: labels.job: a text expected`, `[4]: targets: a list expected, as in ["10.0.0.1:9100"]`,
			`[0].targets[0]: "a b": host:port or a URL expected`, `[0].targets[2]: a text expected`},
	} {
		if got := tell(t, text); !slices.Equal(got, want) {
			t.Errorf("%s:\ngot  %s\nwant %s", text, strings.Join(got, "\n     "), strings.Join(want, "\n     "))
		}
	}
	if _, _, err := targets.Read([]byte(`"x"`)); err == nil {
		t.Error("a text is taken for a list of groups")
	}
}

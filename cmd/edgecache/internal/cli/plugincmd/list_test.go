package plugincmd

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestTheBuiltInPluginsAreListed(t *testing.T) {
	list := func(output string) string {
		var out strings.Builder
		if err := ListBuiltin(&out, output); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	out := list("table")
	for _, row := range []string{`NAME +KIND +LANGUAGES +WHAT IT DOES`, `eureka +adapter +go +Reads Netflix Eureka.*`, `zone-affinity +filter +c,rust,as,go +Prefers .*`} {
		if !regexp.MustCompile(`(?m)^` + row + `$`).MatchString(out) {
			t.Errorf("%s\nwant %s", out, row)
		}
	}
	out = list("json")
	var plugins []map[string]any
	if err := json.Unmarshal([]byte(out), &plugins); err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(plugins, func(p map[string]any) bool { return p["name"] == "tenant" })
	if i < 0 {
		t.Fatalf("no tenant in %s", out)
	}
	const want = `{"kind":"filter","languages":["c"],"name":"tenant","summary":"Shows each tenant only its own instances"}`
	if got, _ := json.Marshal(plugins[i]); string(got) != want {
		t.Errorf("%s, want %s", got, want)
	}
}

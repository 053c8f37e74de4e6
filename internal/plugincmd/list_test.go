package plugincmd

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestTheBuiltInPluginsAreListed(t *testing.T) {
	code, out, errs := plugin(t, "list", "--builtin")
	for _, row := range []string{`NAME +KIND +LANGUAGES +WHAT IT DOES`, `eureka +adapter +go +Reads Netflix Eureka.*`, `zone-affinity +filter +c,rust,as,go +Prefers .*`} {
		if code != 0 || !regexp.MustCompile(`(?m)^`+row+`$`).MatchString(out) {
			t.Errorf("%d %s\n%s\nwant %s", code, errs, out, row)
		}
	}
	_, out, _ = plugin(t, "list", "--builtin", "-o", "json")
	var list []map[string]any
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(list, func(p map[string]any) bool { return p["name"] == "tenant" })
	if i < 0 {
		t.Fatalf("no tenant in %s", out)
	}
	const want = `{"kind":"filter","languages":["c"],"name":"tenant","summary":"Shows each tenant only its own instances"}`
	if got, _ := json.Marshal(list[i]); string(got) != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestMistakesOfPluginList(t *testing.T) {
	for want, args := range map[string][]string{
		"--builtin expected; edgecache status shows": {"list"},
		"--output xml: table or json expected":       {"list", "--builtin", "-o", "xml"},
	} {
		if code, out, errs := plugin(t, args...); code == 0 || out != "" || !strings.Contains(errs, want) {
			t.Errorf("%q: %d %s%s, want %s", args, code, out, errs, want)
		}
	}
}

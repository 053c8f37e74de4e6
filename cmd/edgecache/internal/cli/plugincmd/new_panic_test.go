package plugincmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A change replaces a text in the template of a filter, whose test must then fail with the error in want.
// There, … stands for any text. If want is "", the test must pass.
type change struct{ at, with, want string }

// panics has, for each language, a change to the template of a filter that
// makes the filter panic, and the error that its author must read.
var panics = map[string]change{
	"go": {"	keep := call.Keep()\n", "	keep := call.Keep()\n	if list := []string{}; tier == \"gold\" {\n		tier = list[call.Count()]\n	}\n",
		"panic: runtime error: index out of range [3] with length 0, at doomed/doomed.go:24; in main.decide"},
	"rust": {"    let mut keep = call.keep();\n", "    let mut keep = call.keep();\n    assert!(tier != b\"gold\", \"no {} today\", \"gold\");\n", "doomed.rs:28:5"},
	"c":    {"	ec_keep_clear();\n", "	EC_ASSERT(!EC_IS(tier, \"gold\"));\n", `doomed.c:15: !EC_IS(tier, "gold")`},
	"as":   {"  keep.clear();\n", "  if (equal(tier, call.at(0).meta(META_TIER))) throw new Error(\"no gold today\");\n", "no gold today, at "},
}

func TestAPanicIsToldWithItsPlace(t *testing.T) {
	testkit.Integration(t, "compilers")
	withToolchains(t)
	for lang, row := range panics {
		t.Run(lang, func(t *testing.T) { row.breaksTheFilter(t, lang) })
	}
}

func (c change) breaksTheFilter(t *testing.T, lang string) {
	t.Chdir(t.TempDir())
	if code, _, errs := plugin(t, "new", "--lang", lang, "doomed"); code != 0 {
		t.Fatal(errs)
	}
	source := (&pluginPlan{name: "doomed", lang: lang}).source()
	text, err := os.ReadFile(filepath.Join("doomed", source))
	if err != nil || !strings.Contains(string(text), c.at) {
		t.Fatalf("%v; the template has no %q", err, c.at)
	}
	if err := os.WriteFile(filepath.Join("doomed", source), []byte(strings.Replace(string(text), c.at, c.with, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	mustBuild(t, "doomed", lang)
	code, out, errs := plugin(t, "test", "doomed")
	if (code == 0) != (c.want == "") {
		t.Errorf("%d %s%s", code, out, errs)
	}
	for want := range strings.SplitSeq(c.want, "…") {
		if !strings.Contains(out, want) {
			t.Errorf("%s%s, want %s", out, errs, want)
		}
	}
}

// mustBuild skips the test if the language's compiler is missing.
func mustBuild(t *testing.T, dir, lang string) {
	t.Helper()
	if code, _, errs := plugin(t, "build", dir); code != 0 && lang != "go" && (strings.Contains(errs, "is not installed here") || strings.Contains(errs, noRustTarget)) {
		t.Skipf("%s: %s", lang, errs)
	} else if code != 0 {
		t.Fatal(errs)
	}
}

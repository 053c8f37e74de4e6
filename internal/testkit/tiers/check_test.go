package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/edgecache/edgecache/internal/testkit"
)

var oneTest = fstest.MapFS{
	"go.mod":      {Data: []byte("module m\n")},
	"a/a_test.go": {Data: []byte("package a\nfunc TestA(t *testing.T) {}\n")},
}

func TestATestMustRunInSomeTier(t *testing.T) {
	skip := func(name, why string) []string {
		return []string{"output m/a " + name + " " + why, "output m/a " + name + " --- SKIP: " + name, "skip m/a " + name}
	}
	passes := []string{"pass m/a TestA"}
	leavesPart := slices.Concat(skip("TestA/real", "left to make integration"), passes)
	for name, c := range map[string]struct {
		first, second  []string
		optional, want string
	}{
		"it passes in one":           {first: skip("TestA", "left to make integration"), second: passes},
		"it fails, which is told":    {first: []string{"fail m/a TestA"}},
		"it is skipped in all":       {first: skip("TestA", "no root"), second: skip("TestA", "left to make test"), want: "m/a TestA: no root"},
		"it is never started":        {want: "m/a TestA: never started"},
		"it never ends":              {first: []string{"run m/a TestA"}, want: "m/a TestA: never started"},
		"a namesake passes":          {first: []string{"pass m/b TestA"}, want: "m/a TestA: never started"},
		"it is optional":             {optional: "# a comment\n\na TestA measures\n"},
		"all leave out a subtest":    {first: leavesPart, second: leavesPart, want: "m/a TestA/real: left to make integration"},
		"one runs the subtest":       {first: leavesPart, second: []string{"pass m/a TestA/real"}},
		"the subtest does not apply": {first: leavesPart, second: skip("TestA/real", "the registry cannot watch")},
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			keep(t, folder, "first", c.first...)
			keep(t, folder, "second", c.second...)
			var out strings.Builder
			err := check(&out, oneTest, c.optional, []string{folder})
			_, named, _ := strings.Cut(out.String(), "in no tier: ")
			if strings.TrimSpace(named) != c.want || (err == nil) != (c.want == "") {
				t.Errorf("%v\n%s\nwant %q", err, &out, c.want)
			}
		})
	}
}

func TestAnOptionalTestMustExistAndHaveAReason(t *testing.T) {
	for text, want := range map[string]string{"a TestGone measures": "a has no TestGone", "b TestA measures": "b has no TestA", "a TestA": "a reason expected"} {
		if _, err := withoutOptional([]test{{"m/a", "TestA"}}, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

func TestTheOptionalTestsOfTheRepositoryExist(t *testing.T) {
	tests, err := listTests(os.DirFS(testkit.InRepository(t)))
	if err == nil {
		_, err = withoutOptional(tests, optionalText)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestTheTenSlowestAreNamedWithTheirSlowestTier(t *testing.T) {
	folder := t.TempDir()
	lines := []string{"pass m/a TestA 1", "pass m/a TestA/part 50", "pass m/a - 99"}
	for i := range 12 {
		lines = append(lines, fmt.Sprintf("pass m/b Test%d %d", i, i))
	}
	keep(t, folder, "race", "pass m/a TestA 60")
	keep(t, folder, "test", lines...)
	var out strings.Builder
	if err := check(&out, oneTest, "", []string{folder}); err != nil {
		t.Fatal(err)
	}
	got := strings.Join(strings.Fields(out.String()), " ")
	if !strings.Contains(got, "tests: 60.0 s race m/a TestA 11.0 s test m/b Test11 ") || !strings.Contains(got, "m/b Test3 tiers:") {
		t.Error(&out)
	}
}

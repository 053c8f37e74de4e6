package term

import (
	"slices"
	"strings"
	"testing"
)

func TestWrapBreaksAtSpacesAndLosesNothing(t *testing.T) {
	for _, tc := range []struct {
		text    string
		columns int
		want    []string
	}{
		{"one two three", 0, []string{"one two three"}},
		{"one two three", 7, []string{"one two", "three"}},
		{"one two three", 13, []string{"one two three"}},
		{"a abcdefgh b", 3, []string{"a", "abc", "def", "gh", "b"}},
		{"注册表 größe", 6, []string{"注册表", "größe"}},
		{"注册表", 3, []string{"注", "册", "表"}},
		{"注册表", 1, []string{"注", "册", "表"}},
		{"", 5, []string{""}},
	} {
		if got := Wrap(tc.text, tc.columns); !slices.Equal(got, tc.want) {
			t.Errorf("wrap(%q, %d) = %q, want %q", tc.text, tc.columns, got, tc.want)
		}
	}
}

// TestColumnsAlign has cells with characters that are wider than one column.
func TestColumnsAlign(t *testing.T) {
	table := NewTable("NAME", "EMPTY", "STATE")
	for _, name := range []string{"web", "größe", "注册表", "🚀 rocket"} {
		table.Row(name, "", "up")
	}
	var out strings.Builder
	if err := table.Print(&out); err != nil || strings.Contains(out.String(), "EMPTY") {
		t.Errorf("print: %v\n%s", err, out.String())
	}
	for line := range strings.Lines(out.String()) {
		if before, _, ok := strings.Cut(line, "up\n"); ok && Width(before) != len("🚀 rocket")-2+2 {
			t.Errorf("the state begins after %d columns in %q", Width(before), line)
		}
	}
}

func TestWrapKeepsACommandWhole(t *testing.T) {
	want := []string{"to end it,", "run", "`edgecache unfreeze --registry a`,", "and wait"}
	if got := Wrap(strings.Join(want, " "), 12); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

package testkit

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// ManualRows returns the rows of all tables on a page of the manual that have
// this heading.
func ManualRows(t testing.TB, page, heading string) (rows [][]string) {
	t.Helper()
	text, err := os.ReadFile(InRepository(t, "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	inside := false
	for line := range strings.Lines(string(text)) {
		switch line = strings.TrimSpace(line); {
		case !strings.HasPrefix(line, "|"):
			inside = false
		case line == heading:
			inside = true
		case inside && !strings.HasPrefix(line, "|---"):
			cells := strings.Split(strings.ReplaceAll(strings.Trim(line, "|"), `\|`, "¦"), "|")
			for i := range cells {
				cells[i] = strings.ReplaceAll(strings.TrimSpace(cells[i]), "¦", "|")
			}
			rows = append(rows, cells)
		}
	}
	if len(rows) == 0 {
		t.Fatalf("docs/%s has no table %q", page, heading)
	}
	return rows
}

var codeSpan = regexp.MustCompile("`([^`]+)`")

// CodeSpans returns the texts between backquotes in a cell.
func CodeSpans(cell string) (spans []string) {
	for _, found := range codeSpan.FindAllStringSubmatch(cell, -1) {
		spans = append(spans, found[1])
	}
	return spans
}

// SameWords reports words that only the program has, and words that only the
// manual has.
func SameWords(t testing.TB, what string, program, manual []string) {
	t.Helper()
	for _, word := range program {
		if !slices.Contains(manual, word) {
			t.Errorf("the manual lacks %s %s", what, word)
		}
	}
	for i, word := range manual {
		if !slices.Contains(program, word) {
			t.Errorf("the manual has %s %s, which does not exist", what, word)
		}
		if slices.Contains(manual[:i], word) {
			t.Errorf("the manual has %s %s twice", what, word)
		}
	}
}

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

// Generated compares the end of a page of the manual with a text that a test has made from the
// code. With update, it writes the text there. The page's mark names the command that does so.
func Generated(t testing.TB, page, command, text string, update bool) {
	t.Helper()
	path, mark := InRepository(t, "docs", page), "<!-- `"+command+"` writes the rest of this page -->\n"
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	written, generated, found := strings.Cut(string(whole), mark)
	switch {
	case !found:
		t.Fatalf("docs/%s lacks the line %s", page, mark)
	case update:
		WriteFile(t, path, written+mark+text)
	case generated != text:
		t.Errorf("docs/%s is outdated; run %s", page, command)
	}
}

// Prose returns a text of the program as Markdown that fits into a cell. Its code spans stay as they are.
func Prose(text string) string {
	parts := strings.Split(strings.ReplaceAll(text, "|", `\|`), "`")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = markup.Replace(parts[i])
	}
	return strings.Join(parts, "`")
}

var markup = strings.NewReplacer("*", `\*`, "<", `\<`, "$", `\$`, "[", `\[`)

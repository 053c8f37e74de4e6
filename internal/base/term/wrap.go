package term

import (
	"io"
	"regexp"
	"strings"
)

// words matches what has no break within it. A command in backticks is one word, so that it can be pasted.
var words = regexp.MustCompile("\\S*`edgecache [^`]*`\\S*|\\S+")

// Wrap breaks a text into lines of at most this number of columns. 0 means that
// there is no limit. It breaks within a word only if the word is longer than a
// line. A command stays whole however long it is.
func Wrap(text string, columns int) []string {
	if columns <= 0 || Width(text) <= columns {
		return []string{text}
	}
	var lines []string
	line := ""
	for _, word := range words.FindAllString(text, -1) {
		if line != "" && Width(line)+1+Width(word) <= columns {
			line += " " + word
			continue
		}
		if line != "" {
			lines = append(lines, line)
		}
		for Width(word) > columns && !strings.Contains(word, " ") {
			first := CutWidth(word, columns)
			lines, word = append(lines, first), word[len(first):]
		}
		line = word
	}
	if line == "" && len(lines) > 0 {
		return lines
	}
	return append(lines, line)
}

// CutWidth returns the beginning of a text that fits into this number of
// columns. It returns at least one character.
func CutWidth(text string, columns int) string {
	used := 0
	for i, r := range text {
		if used += runeWidth(r); used > columns && i > 0 {
			return text[:i]
		}
	}
	return text
}

// WriteWrapped writes a line. On a terminal, a long line is wrapped, and the
// rest of it is indented.
func WriteWrapped(w io.Writer, line string) error {
	const indent = "    "
	columns, _ := Size(w)
	lines := []string{line}
	if columns > 2*len(indent) && Width(line) > columns {
		lines = Wrap(line, columns-len(indent))
	}
	_, err := io.WriteString(w, strings.Join(lines, "\n"+indent)+"\n")
	return err
}

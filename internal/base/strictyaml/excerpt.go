package strictyaml

import (
	"fmt"
	"strings"
	"unicode"
)

// excerptOfKeys returns the line of a place with a caret below it, or "" if there
// is no such line. It hides the values, because mistakes in a configuration end
// up in logs and at clients. If a line is not as it should be, nobody can tell
// which of its values is a secret.
func excerptOfKeys(text string, at position) string {
	h := hider{line: []rune(lineOf(text, at.line)), column: max(at.column-1, 0)}
	h.run()
	return pointAt(h.out, h.caret, at.line)
}

func pointAt(line []rune, column, number int) string {
	if len(line) == 0 {
		return ""
	}
	line, column = around(line, column)
	var pad strings.Builder
	for _, r := range line[:min(column, len(line))] {
		if r != '\t' {
			r = ' '
		}
		pad.WriteRune(r)
	}
	gutter := fmt.Sprintf("%5d | ", number)
	return fmt.Sprintf("%s%s\n%s%s^", gutter, string(line), strings.Repeat(" ", len(gutter)), pad.String())
}

const hidden = '…'

// A hider copies a line of YAML, and puts a sign in place of each value. It
// does not know the lines above. So if it cannot tell what something is, it
// hides it.
type hider struct {
	line   []rune
	column int // the column that the caret points at
	out    []rune
	caret  int  // where that column is in out
	depth  int  // of brackets
	keyed  bool // a key came before, so the next thing is its value, even if it looks like a key
}

func (h *hider) run() {
	h.caret = -1
	for i := 0; i < len(h.line); {
		end, shown := h.word(i)
		if h.caret < 0 && h.column < end {
			h.caret = len(h.out)
			if shown {
				h.caret += h.column - i
			}
		}
		if shown {
			h.out = append(h.out, h.line[i:end]...)
		} else {
			h.out = append(h.out, hidden)
		}
		i = end
	}
	if h.caret < 0 {
		h.caret = len(h.out) + h.column - len(h.line)
	}
}

// word returns the end of the element that begins at i, and whether it may be
// shown. Spaces, brackets, the dash of an item, and a key with its colon may
// be.
func (h *hider) word(i int) (end int, shown bool) {
	switch r := h.line[i]; {
	case r == ' ' || r == '\t':
		return i + 1, true
	case r == '[' || r == '{':
		h.depth++
		h.keyed = false
		return i + 1, true
	case (r == ']' || r == '}' || r == ',') && h.depth > 0:
		h.keyed = false
		if r != ',' {
			h.depth--
		}
		return i + 1, true
	case r == '-' && h.isBreak(i+1):
		return i + 1, true
	case strings.ContainsRune("&*!", r): // an anchor, an alias or a tag, which the value follows
		for end = i; !h.isBreak(end) && !strings.ContainsRune(",]}", h.line[end]); end++ {
		}
		return end, false
	}
	end = i
	for quote := rune(0); end < len(h.line); end++ {
		switch r := h.line[end]; {
		case quote != 0:
			if r == quote {
				quote = 0
			}
		case end == i && (r == '"' || r == '\''):
			quote = r
		case r == ':' && !h.keyed && h.isBreak(end+1) && isKey(h.line[i:end]):
			h.keyed = true
			return end + 1, true
		case h.depth > 0 && strings.ContainsRune(",]}", r):
			return end, false
		}
	}
	return end, false
}

// isBreak reports whether a dash or a colon just before i is complete there: a
// space or the end of the line follows.
func (h *hider) isBreak(i int) bool { return i >= len(h.line) || unicode.IsSpace(h.line[i]) }

// shownKey returns the part of a key that may be shown. If there is no space
// after a colon, the value is a part of the key.
func shownKey(key string) string {
	for i := range key {
		if !isKey([]rune(key[:i+1])) {
			return key[:i] + string(hidden)
		}
	}
	return key
}

const maxShownKey = 64

// isKey reports whether a text may be a key of a configuration or, for example,
// the name of a header.
func isKey(text []rune) bool {
	for _, r := range text {
		if r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(`_.-/"'<`, r) {
			return false
		}
	}
	return len(text) <= maxShownKey
}

// around cuts a long line down to the part around a column. shifted is the
// column in that part.
func around(line []rune, column int) (part []rune, shifted int) {
	const most = 160
	if len(line) <= most {
		return line, column
	}
	from := max(min(column-most/2, len(line)-most), 0)
	return line[from : from+most], column - from
}

// lineOf returns a line without its end, or "" if there is no such line.
// Numbers begin at 1.
func lineOf(text string, number int) string {
	if number < 1 {
		return ""
	}
	for range number - 1 {
		_, rest, more := strings.Cut(text, "\n")
		if !more {
			return ""
		}
		text = rest
	}
	text, _, _ = strings.Cut(text, "\n")
	return text
}

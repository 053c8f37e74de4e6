package headers

import (
	"iter"
	"strings"
)

// Members returns the members of a header's lines, which commas outside of quotes
// separate. They are trimmed, and none is empty.
func Members(lines ...string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, line := range lines {
			for line != "" {
				var member string
				if member, line = CutMember(line); member != "" && !yield(member) {
					return
				}
			}
		}
	}
}

// CutMember cuts the first member off a line of a header, and trims it.
func CutMember(line string) (member, rest string) {
	quoted := false
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && quoted:
			i++
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			return strings.Trim(line[:i], " \t"), line[i+1:]
		}
	}
	return strings.Trim(line, " \t"), ""
}

package mcpconfig

import "bytes"

// WithoutComments returns a copy of JSON as VS Code writes it, with spaces in place of
// comments and of commas before a closing bracket. Lines and columns stay as they are.
func WithoutComments(text []byte) []byte {
	out := bytes.Clone(text)
	comma := -1 // where the last element was a comma
	for i := 0; i < len(out); i++ {
		if n := commentAt(out[i:]); n > 0 {
			blank(out[i : i+n])
			i += n - 1
			continue
		}
		switch out[i] {
		case ' ', '\t', '\r', '\n':
			continue
		case ',':
			comma = i
			continue
		case '}', ']':
			if comma >= 0 {
				out[comma] = ' '
			}
		case '"':
			for i++; i < len(out) && out[i] != '"'; i++ {
				if out[i] == '\\' {
					i++
				}
			}
		}
		comma = -1
	}
	return out
}

// commentAt returns the length of the comment with which a text begins, or 0.
func commentAt(text []byte) int {
	end := 0
	switch {
	case bytes.HasPrefix(text, []byte("//")):
		end = bytes.IndexAny(text, "\r\n")
	case bytes.HasPrefix(text, []byte("/*")):
		if end = bytes.Index(text[2:], []byte("*/")); end >= 0 {
			end += len("/**/")
		}
	}
	if end < 0 {
		return len(text)
	}
	return end
}

func blank(text []byte) {
	for i, b := range text {
		if b != '\r' && b != '\n' {
			text[i] = ' '
		}
	}
}

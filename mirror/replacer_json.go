package mirror

import (
	"bytes"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"
)

// In JSON, only a string that is a URL counts as a link. A text that mentions a URL stays as it is in both
// directions. So the mirror's address in a client's comment is known to be the client's own word.

// longestTool bounds what may precede the scheme of a link, as "git+" and "sparse+" do.
const longestTool = 16

// A jsonState says where in JSON a reader is.
type jsonState struct {
	inString bool
	opened   bool // it has read nothing of that string yet
	escaped  bool // it has read the backslash of an escape
}

// skipString reads to the end of the present string, or else of the text, and returns the offset that it has reached.
func (s *jsonState) skipString(text []byte, at int) int {
	inString, escaped := true, s.escaped
	for ; at < len(text) && inString; at++ {
		inString, escaped = escaped || text[at] != '"', !escaped && text[at] == '\\'
	}
	*s = jsonState{inString: inString, escaped: escaped}
	return at
}

// unfinishedLink is [unfinishedLink] for JSON that has this state at from. A string may be a link until it has a blank.
func (s jsonState) unfinishedLink(text []byte, from int) int {
	for {
		if s.inString {
			start, opened := from, s.opened
			from = s.skipString(text, from)
			if s.inString && opened && isFreeOfBlanks(text[start:]) {
				return start
			}
		}
		quote := bytes.IndexByte(text[from:], '"')
		if quote < 0 {
			return unfinishedLink(text, from)
		}
		from += quote + 1
		s = jsonState{inString: true, opened: true}
	}
}

func isFreeOfBlanks(text []byte) bool {
	_, ok := urlInString(text)
	return ok
}

// newJSONReplacer shows find the links of a body, and what lies outside of its strings.
func newJSONReplacer(body io.Reader, packed bool, find finder) *replacer {
	var state jsonState
	r := newReplacer(body, packed, longestTool+longestReference, func(text []byte, at, end int) (int, int, string) {
		for at < end {
			if state.opened {
				state.opened = false
				scheme := at + toolLength(text[at:])
				if from, length, with := find(text, scheme, min(scheme+1, len(text))); length > 0 && isFreeOfBlanks(text[scheme:]) {
					return from, length, with
				}
			}
			if state.inString {
				at = state.skipString(text[:end], at)
				continue
			}
			quote := end
			if ahead := bytes.IndexByte(text[at:end], '"'); ahead >= 0 {
				quote = at + ahead
			}
			if from, length, with := find(text, at, quote); length > 0 {
				return from, length, with
			}
			at = quote + 1
			state = jsonState{inString: quote < end, opened: quote < end}
		}
		return end, 0, ""
	})
	r.unfinished = func(text []byte, from int) int { return state.unfinishedLink(text, from) }
	return r
}

// toolLength returns the length of a word and its plus at the start of a string, or 0.
func toolLength(text []byte) int {
	for at := 0; at < min(len(text), longestTool-len(`\u002b`)); at++ {
		if b, size := nextInString(text[at:]); b == '+' {
			return at + size
		} else if b < 'a' || b > 'z' {
			break
		}
	}
	return 0
}

// urlInString returns the rest of a string without its escapes, and whether that is free of blanks.
// Characters beyond ASCII are left out, because each client spells them in its own way.
func urlInString(text []byte) (url []byte, ok bool) {
	for at := 0; at < min(len(text), longestReference) && text[at] != '"'; {
		b, size := nextInString(text[at:])
		if at += size; b <= ' ' {
			return nil, false
		} else if b < utf8.RuneSelf {
			url = append(url, b)
		}
	}
	return url, true
}

// nextInString decodes the first byte or escape of a text. An escape beyond ASCII gives [utf8.RuneSelf].
func nextInString(text []byte) (b byte, size int) {
	switch {
	case text[0] != '\\' || len(text) < len(`\n`):
		return text[0], 1
	case text[1] == 'u' && len(text) >= len(`\u0000`):
		code, _ := strconv.ParseUint(string(text[2:6]), 16, 16) // 0 if it is invalid
		return byte(min(code, utf8.RuneSelf)), len(`\u0000`)
	}
	if at := strings.IndexByte("bfnrt", text[1]); at >= 0 {
		return "\b\f\n\r\t"[at], len(`\n`)
	}
	return text[1], len(`\n`)
}

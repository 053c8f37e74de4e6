package outbound

import (
	"regexp"
	"strings"
)

// word matches what people write between two dashes or dots: a word, also in camel
// case or with a small number, or an abbreviation such as k8s.
var word = regexp.MustCompile(`^(?:[A-Za-z0-9]{0,4}|(?:[A-Z]?[a-z]{2,14})(?:[A-Z][a-z]{2,14}){0,3}\d{0,2}|modelcontextprotocol)$`)

// MayBeKey reports whether a text without a name, such as a segment of a path, may be
// a key. Only words count as none, so it misses a password that is a word.
func MayBeKey(text string) bool {
	digits := 0
	for _, r := range text {
		if r >= '0' && r <= '9' {
			digits++
		}
	}
	parts := strings.FieldsFunc(strings.TrimPrefix(text, "@"), func(r rune) bool { return strings.ContainsRune("-_.", r) })
	for _, part := range parts {
		if !word.MatchString(part) || len(parts) > 1 && (part == "sk" || IsSecretSetting(part)) {
			return true
		}
	}
	return digits > 8 // more than a date has
}

// KeysInPath returns the positions of the segments of a path that may be keys: by
// their form, or by the segment before them, as in /s/KEY and /token/KEY.
func KeysInPath(segments []string) (at []int) {
	for i, segment := range segments {
		named := i > 0 && (segments[i-1] == "s" || IsSecretSetting(segments[i-1])) && segment != "" && segment != "mcp" && segment != "sse"
		if named || MayBeKey(segment) {
			at = append(at, i)
		}
	}
	return at
}

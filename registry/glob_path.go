package registry

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// MatchPath is [Match] for the path of a mirror's request as tokens, filters and handlers see it:
// ASCII is decoded, and other bytes are percent-encoded. The glob may have those in either form.
// ASCII is not decoded again, or /%2570ublic would pass for /public.
func MatchPath(glob, path string) bool { return matchSpellings(glob, path, utf8.RuneSelf) }

// MatchAnyPath is [MatchAny] with [MatchPath].
func MatchAnyPath(globs []string, path string) bool {
	return len(globs) == 0 || slices.ContainsFunc(globs, func(glob string) bool { return MatchPath(glob, path) })
}

// MatchEncodedPath is [Match] for a path as a client has written it. A byte equals its
// percent-encoding, except that %2F is no slash.
func MatchEncodedPath(glob, path string) bool { return matchSpellings(glob, path, 0) }

// matchSpellings takes the escape of each byte from least on for that byte. An escape is never a
// wildcard. It does not allocate.
func matchSpellings(glob, path string, least int) bool {
	if Match(glob, path) {
		return true
	}
	if !strings.Contains(path, "%") && !strings.Contains(glob, "%") {
		return false
	}
	starred, afterStar, skipped := false, "", ""
	for path != "" {
		want, restOfGlob := cutOctet(glob, least)
		got, restOfPath := cutOctet(path, least)
		switch {
		case strings.HasPrefix(glob, "*"):
			glob, starred, afterStar, skipped = restOfGlob, true, restOfGlob, path
		case strings.HasPrefix(glob, "?"):
			glob, path = restOfGlob, path[1:]
		case want == got:
			glob, path = restOfGlob, restOfPath
		case starred:
			_, skipped = cutOctet(skipped, least)
			glob, path = afterStar, skipped
		default:
			return false
		}
	}
	return strings.Trim(glob, "*") == ""
}

// These results of cutOctet equal no byte.
const (
	noOctet      = -1
	escapedSlash = -2
)

func cutOctet(s string, least int) (octet int, rest string) {
	if s == "" {
		return noOctet, ""
	}
	if s[0] == '%' && len(s) >= len("%00") {
		switch octet := nibble(s[1])<<4 | nibble(s[2]); {
		case octet < least:
		case octet == '/':
			return escapedSlash, s[3:]
		default:
			return octet, s[3:]
		}
	}
	return int(s[0]), s[1:]
}

// nibble returns the value of a hexadecimal digit, or -1.
func nibble(digit byte) int {
	return max(strings.IndexByte("0123456789abcdef", digit), strings.IndexByte("0123456789ABCDEF", digit))
}

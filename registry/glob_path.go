package registry

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// CutOctet returns the first octet of a path or a query that is not empty, and whether it is percent-encoded.
// It is the one rule for equal spellings (RFC 3986, section 6.2.2): globs, guards and invalidations all compare
// these octets, and differ only in the delimiters that they tell from their encodings. A % without two
// hexadecimal digits stands for itself.
func CutOctet(s string) (octet byte, encoded bool, rest string) {
	if s[0] == '%' && len(s) >= len("%00") {
		if octet := nibble(s[1])<<4 | nibble(s[2]); octet >= 0 {
			return byte(octet), true, s[3:]
		}
	}
	return s[0], false, s[1:]
}

// MatchPath is [Match] for the path of a mirror's request as tokens, filters and handlers see it:
// ASCII is decoded, and other bytes are percent-encoded. The glob may have those in either form.
// ASCII is not decoded again, or /%2570ublic would pass for /public.
func MatchPath(glob, path string) bool { return matchSpellings(glob, path, decoded, decoded) }

// MatchAnyPath is [MatchAny] with [MatchPath], for the globs of filters and handlers. These may also be
// written as a client would, as in my%20files/*, or a guard would never run.
func MatchAnyPath(globs []string, path string) bool {
	return len(globs) == 0 || slices.ContainsFunc(globs, func(glob string) bool {
		mayDiffer := strings.Contains(glob, "%") || strings.Contains(glob, "//")
		return MatchPath(glob, path) || mayDiffer && matchOctets(glob, path, toDecode, decoded)
	})
}

// MatchEncodedPath is [Match] for a path as a client has written it. A byte equals its
// percent-encoding, except that %2F is no slash.
func MatchEncodedPath(glob, path string) bool { return matchSpellings(glob, path, written, written) }

func matchSpellings(glob, path string, ofGlob, ofPath pathForm) bool {
	if Match(glob, path) {
		return true
	}
	return (strings.Contains(path, "%") || strings.Contains(glob, "%")) && matchOctets(glob, path, ofGlob, ofPath)
}

// matchOctets never takes an escape for a wildcard. It does not allocate.
func matchOctets(glob, path string, ofGlob, ofPath pathForm) bool {
	starred, afterStar, skipped := false, "", ""
	for path != "" {
		want, restOfGlob := ofGlob.cut(glob)
		got, restOfPath := ofPath.cut(path)
		switch {
		case strings.HasPrefix(glob, "*"):
			glob, starred, afterStar, skipped = restOfGlob, true, restOfGlob, path
		case strings.HasPrefix(glob, "?"):
			glob, path = restOfGlob, path[1:]
		case want == got:
			glob, path = restOfGlob, restOfPath
		case starred:
			_, skipped = ofPath.cut(skipped)
			glob, path = afterStar, skipped
		default:
			return false
		}
	}
	return strings.Trim(glob, "*") == ""
}

// A pathForm says what the escapes of a path or a glob stand for.
type pathForm uint8

const (
	written  pathForm = iota // each stands for its byte, but %2F is no slash
	decoded                  // only those of bytes beyond ASCII are left, and any other % is literal
	toDecode                 // each stands for its byte, and repeated slashes are one
)

// These results of [pathForm.cut] equal no byte.
const (
	noOctet      = -1
	escapedSlash = -2
)

func (f pathForm) cut(s string) (int, string) {
	if s == "" {
		return noOctet, ""
	}
	octet, encoded, rest := CutOctet(s)
	switch {
	case f == decoded && octet < utf8.RuneSelf:
		return int(s[0]), s[1:]
	case f == written && encoded && octet == '/':
		return escapedSlash, rest
	case f == toDecode && octet == '/':
		return '/', strings.TrimLeft(rest, "/")
	}
	return int(octet), rest
}

// nibble returns the value of a hexadecimal digit, or -1.
func nibble(digit byte) int {
	return max(strings.IndexByte("0123456789abcdef", digit), strings.IndexByte("0123456789ABCDEF", digit))
}

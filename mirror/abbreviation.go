package mirror

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// A name has at most 512 bytes and no empty segment, which a dashboard's query or a base URL
// with a slash at its end soon break. Such a target is abbreviated, and its [Ticket] has the whole.
// No target has a space, so no other name looks like that:
//
//	/a//b?query=…  →  /a/ /b? 5c1d…

// leastAbbreviated is the length below which a query stays as it is. So most purges need no [OtherPrefix].
const leastAbbreviated = 128

// Abbreviated returns a target in the form for names that cannot have it as it is. Of a target with a secret,
// that is only what [AppendConcealed] makes, because long signed URLs are seldom asked for twice, and must not outlast their end.
func Abbreviated(target string) string {
	if HasSecret(target) {
		return string(AppendConcealed(nil, target))
	}
	path, query, asks := strings.Cut(target, "?")
	if len(target) < leastAbbreviated && !strings.Contains(target, "//") || Shown(target) != target {
		return target
	}
	if path = withoutEmptySegments(path); !asks {
		return path
	}
	sum := sha256.Sum256([]byte(query))
	return path + "? " + hex.EncodeToString(sum[:signatureSize])
}

func withoutEmptySegments(path string) string {
	return strings.ReplaceAll(strings.ReplaceAll(path, "//", "/ /"), "//", "/ /") // twice, because pairs overlap
}

// withoutSpaces restores the path of a target that may be abbreviated.
func withoutSpaces(target string) string {
	if !IsAbbreviated(target) {
		return target
	}
	return strings.ReplaceAll(strings.ReplaceAll(strings.ReplaceAll(target, " /", "/"), "? ", "?"), "= ", "=")
}

// IsAbbreviated reports whether a name, or a prefix of names, has an [Abbreviated] target.
func IsAbbreviated(name string) bool { return strings.IndexByte(name, ' ') >= 0 }

// OtherPrefix returns under which further prefix the responses may be stored that a prefix of
// names means, or the prefix itself. One that ends within a query covers all abbreviated queries.
func OtherPrefix(prefix string) string {
	url, variant, whole := strings.Cut("/"+prefix, "#")
	switch path, _, asks := strings.Cut(url, "?"); {
	case IsAbbreviated(prefix):
		return prefix
	case whole && isOfContainerRegistry(path) && Abbreviated(url) == path:
		return path[1:] + "?ns=" // see [Options.Former] and [CutNamespace]
	case whole:
		return Abbreviated(url)[1:] + "#" + variant
	case HasSecret(url):
		before, _ := beforeSecret(url)
		return before[1:]
	case asks:
		return withoutEmptySegments(path)[1:] + "? "
	}
	return withoutEmptySegments(url)[1:]
}

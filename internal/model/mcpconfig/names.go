package mcpconfig

import (
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

var (
	// option matches the name of an option, and the sign that joins a value to it.
	option = regexp.MustCompile(`^(-[A-Za-z]|--[A-Za-z][A-Za-z0-9_.-]*)(=|$)`)
	// scattered matches digits in several places, which keys have and names hardly ever.
	scattered = regexp.MustCompile(`\d[A-Za-z]+\d`)
)

// optionIn returns the match of option in an argument, or nil if the argument may be a key
// that begins with dashes. before is the option that it follows, or "".
func optionIn(text, before string) []string {
	found := option.FindStringSubmatch(text)
	if found == nil || hasKey(found[1], outbound.IsSecretSetting(strings.TrimLeft(before, "-"))) {
		return nil
	}
	return found
}

// bareName returns the name of a header or a variable without a value that was written
// into it, as in "Authorization: Bearer KEY". It returns "" if no name is left.
func bareName(text string) string {
	text = strings.TrimSpace(text)
	if end := strings.IndexAny(text, ":= \t\r\n"); end >= 0 {
		text = text[:end]
	}
	if hasKey(text, false) {
		return ""
	}
	return text
}

// hasKey reports whether a part of a name may be a key. Names such as baseURL are not plain
// words either, so those count only where a secret is expected.
func hasKey(name string, expected bool) bool {
	parts := strings.FieldsFunc(name, func(r rune) bool { return strings.ContainsRune("-_.", r) })
	return slices.ContainsFunc(parts, func(part string) bool {
		return outbound.MayBeKey(part) && (expected || scattered.MatchString(part))
	})
}

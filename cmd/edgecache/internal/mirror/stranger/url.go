package stranger

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/edgecache/edgecache/internal/mirror"
)

// A need is what must be known of a URL before it is safe to ask for it once more. A link on a public page meets each but the last.
type need uint8

// The first three are also the numbers of their visitors.
const (
	oneView need = iota + 1
	twoVisitors
	threeAddresses
	onlyLink
	never
)

// needOf judges the view of a URL that has no copy. A link that only one person has may act, or work only once. But styles
// and images have their versions and digests in their URLs, and one that browsers may keep does neither.
func needOf(v *View) need {
	token := hasToken(v.Target)
	switch {
	case mirror.Shown(v.Target) != v.Target:
		return never
	case v.Target == "/", v.Kind == LastingFile, v.Kind == DatedFile && !token:
		return oneView
	case v.Kind.IsFile():
		return twoVisitors
	case token:
		return onlyLink
	}
	return threeAddresses
}

var uuid = regexp.MustCompile(`(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// hasToken reports whether a part of a target looks like a token.
func hasToken(target string) bool {
	if plain, err := url.PathUnescape(target); err == nil {
		target = plain
	}
	words := strings.FieldsFunc(target, func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !isJoiner(r)
	})
	return slices.ContainsFunc(words, looksRandom) || uuid.MatchString(target)
}

func isJoiner(r rune) bool { return r == '-' || r == '_' }

// looksRandom tells a token from the title of a page. Random text changes between digits and letters,
// or has a capital, at about every second place. A title does so at most once in each of its words.
func looksRandom(word string) bool {
	const shortest, longestWord = 16, 31
	if len(word) < shortest {
		return false
	}
	changes := 0
	for part := range strings.FieldsFuncSeq(word, isJoiner) {
		mixed := strings.ContainsFunc(part, unicode.IsLower) && strings.ContainsFunc(part, unicode.IsUpper)
		if len(part) > longestWord || len(part) >= shortest && !mixed && strings.ContainsFunc(part, unicode.IsDigit) {
			return true
		}
		for i := 1; i < len(part); i++ {
			a, b := rune(part[i-1]), rune(part[i])
			if unicode.IsDigit(a) != unicode.IsDigit(b) || mixed && unicode.IsUpper(b) {
				changes++
			}
		}
	}
	return 4*changes > len(word)
}

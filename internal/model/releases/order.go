package releases

import (
	"regexp"
	"slices"
	"strconv"
)

// ordered matches a number, and what may follow it: the count of commits after a tag, as
// `git describe` writes it, or the word of a version that comes before that release.
var ordered = regexp.MustCompile(`^v?(\d{1,6})\.(\d{1,6})(?:\.(\d{1,6}))?(?:-(\d{1,6})-g[0-9a-f]+|(-(?:dev|alpha|beta|rc)[0-9.]*))?(?:[+-]\S*)?$`)

// place returns numbers that sort as the versions do, or nil if the version has none.
func place(version string) (numbers []int) {
	found := ordered.FindStringSubmatch(version)
	if found == nil {
		return nil
	}
	for _, digits := range found[1:5] {
		n, _ := strconv.Atoi(digits) // a part that is left out is 0
		numbers = append(numbers, n)
	}
	if found[5] != "" {
		numbers[3] = -1
	}
	return numbers
}

// IsOrdered reports whether [Compare] can tell the place of a version.
func IsOrdered(version string) bool { return place(version) != nil }

// Compare returns -1 if version a is older than b, and 1 if it is newer. Builds on the way to
// the same release are equal, because their commits have no order. A version that is not
// ordered is the oldest.
func Compare(a, b string) int { return slices.Compare(place(a), place(b)) }

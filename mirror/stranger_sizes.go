package mirror

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// Some applications answer for a deleted or locked page with 200, and many edits invalidate another URL than
// the page's. All that shows such a change in a visitor's private page is that its bytes differ. Those also depend on the
// visitor, so a stranger's copy notes its own checksum, and then those of the views after which it was fetched.
// A token in a form changes each checksum, so the copy notes sizes too. They only decide which visit is urgent.

const (
	sizesKey, sumsKey = ":sizes", ":sums"
	maxSizes          = 8
)

// MarkSizes notes the sizes of a stranger's page in the header for [Options.NewRecord]. viewed is
// [Command.Size]. The views of held, which may be nil, still count if the page has kept its size.
func MarkSizes(header http.Header, own, viewed int, held *registry.Record) {
	header[sizesKey] = withView(appendNumbers(nil, held, sizesKey), own, viewed, isSameSize)
}

// MarkSums is [MarkSizes] for [Command.Sum].
func MarkSums(header http.Header, own, viewed int, held *registry.Record) {
	header[sumsKey] = withView(appendNumbers(nil, held, sumsKey), own, viewed, func(a, b int) bool { return a == b })
}

func withView(known []int, own, viewed int, same func(a, b int) bool) (lines []string) {
	if len(known) == 0 || !same(known[0], own) {
		known = []int{own}
	}
	if viewed > 0 && !slices.ContainsFunc(known, func(n int) bool { return same(n, viewed) }) {
		known = slices.Insert(known, 1, viewed)
	}
	for _, n := range known[:min(len(known), maxSizes)] {
		lines = append(lines, strconv.Itoa(n))
	}
	return lines
}

// Differs reports whether the command's view has bytes that the stranger's copy does not note. The copy may be nil.
func (e Command) Differs(strangers *registry.Record) bool {
	sums := appendNumbers(make([]int, 0, maxSizes), strangers, sumsKey)
	return e.Size > 0 && len(sums) > 0 && (e.Sum == 0 || !slices.Contains(sums, e.Sum))
}

// MayHaveChanged reports whether a view has a size that the stranger's copy does not note. The copy may be nil.
func MayHaveChanged(strangers *registry.Record, viewed int) bool {
	sizes := appendNumbers(make([]int, 0, maxSizes), strangers, sizesKey)
	return viewed > 0 && len(sizes) > 0 && !slices.ContainsFunc(sizes, func(size int) bool { return isSameSize(size, viewed) })
}

// IsNothingLike reports whether the size of a stranger's page differs from that of a view by more than a third.
func IsNothingLike(strangers *registry.Record, viewed int) bool {
	sizes := appendNumbers(make([]int, 0, maxSizes), strangers, sizesKey)
	return viewed > 0 && len(sizes) > 0 && 3*min(sizes[0], viewed) < 2*max(sizes[0], viewed)
}

// isSameSize allows for the times and tokens by which two views of one page differ.
func isSameSize(a, b int) bool { return max(a-b, b-a) <= a/100 }

func appendNumbers(numbers []int, rec *registry.Record, key string) []int {
	if rec == nil {
		return numbers
	}
	lines, _ := rec.Metadata.Get(key)
	for line := range strings.FieldsSeq(lines) {
		n, _ := strconv.Atoi(line) // no view has 0
		numbers = append(numbers, n)
	}
	return numbers
}

package mirror

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// Some applications answer for a deleted or locked page with 200, and many edits invalidate another URL than
// the page's. All that shows such a change in a visitor's private page is its size. That also depends on the
// visitor, so a stranger's copy notes its own size, and then those of the views after which it was fetched.

const (
	sizesKey = ":sizes"
	maxSizes = 8
)

// MarkSizes notes the sizes of a stranger's page in the header for [Options.NewRecord]. viewed is
// [Command.Size]. The views of held, which may be nil, still count if the page has kept its size.
func MarkSizes(header http.Header, own, viewed int, held *registry.Record) {
	sizes := []int{own}
	if before := sizesOf(held); len(before) > 0 && IsSameSize(before[0], own) {
		sizes = before
	}
	if viewed > 0 && !hasSize(sizes, viewed) {
		sizes = slices.Insert(sizes, 1, viewed)
	}
	for _, size := range sizes[:min(len(sizes), maxSizes)] {
		header[sizesKey] = append(header[sizesKey], strconv.Itoa(size))
	}
}

// MayHaveChanged reports whether a view has a size that the stranger's copy does not note. The copy may be nil.
func MayHaveChanged(strangers *registry.Record, viewed int) bool {
	sizes := sizesOf(strangers)
	return viewed > 0 && len(sizes) > 0 && !hasSize(sizes, viewed)
}

// IsNothingLike reports whether the size of a stranger's page differs from that of a view by more than a third.
func IsNothingLike(strangers *registry.Record, viewed int) bool {
	sizes := sizesOf(strangers)
	return viewed > 0 && len(sizes) > 0 && 3*min(sizes[0], viewed) < 2*max(sizes[0], viewed)
}

// IsSameSize allows for the times and tokens by which two views of one page differ.
func IsSameSize(a, b int) bool { return max(a-b, b-a) <= a/100 }

func hasSize(sizes []int, viewed int) bool {
	return slices.ContainsFunc(sizes, func(size int) bool { return IsSameSize(size, viewed) })
}

func sizesOf(rec *registry.Record) (sizes []int) {
	if rec == nil {
		return nil
	}
	lines, _ := rec.Metadata.Get(sizesKey)
	for line := range strings.FieldsSeq(lines) {
		size, _ := strconv.Atoi(line) // no view has the size 0
		sizes = append(sizes, size)
	}
	return sizes
}

package stranger

import (
	"slices"
	"time"
)

// Some applications answer for a deleted or locked page with 200, and many edits invalidate another URL than
// the page's. All that shows such a change in a visitor's private page is its size.

// sizes are those that a page has lately had.
type sizes struct {
	recent  [2][4]int32 // for visitors with cookies, and without; 0: none
	changed time.Time
	pause   time.Duration // it grows for a page that changes all the time
}

// isNew takes the size of a view, and reports whether such visitors have had only others before.
func (s *sizes) isNew(v *View, now time.Time) bool {
	recent, size := &s.recent[0], int32(min(v.Size, 1<<30))
	if v.Anonymous {
		recent = &s.recent[1]
	}
	isNear := func(other int32) bool { return max(size-other, other-size) <= size/100 }
	if v.Kind != Page || size == 0 || slices.ContainsFunc(recent[:], isNear) {
		return false
	}
	isNew, since := recent[0] != 0 && v.Copy == Current, now.Sub(s.changed)
	switch {
	case !isNew:
	case since < s.pause: // a later view will tell
		return false
	case since > longestPause:
		s.changed, s.pause = now, time.Second
	default:
		s.changed, s.pause = now, min(4*s.pause, restAfterRefusal)
	}
	if isNew && v.Anonymous { // they all get one page, which may change back
		clear(recent[:])
	}
	copy(recent[1:], recent[:])
	recent[0] = size
	return isNew
}

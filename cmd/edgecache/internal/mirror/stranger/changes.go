package stranger

import "time"

// promptChanges is how many changes of a page cause a visit without any pause. Each kind of visitor
// may seem to bring one, see [mirror.MarkSizes], and those must not hide a deletion.
const promptChanges = 4

// changes back off the visits to a page whose size changes all the time.
type changes struct {
	last  time.Time
	count int
}

// admit reports whether a change may cause a visit now. If not, a later view will show it again.
func (c *changes) admit(now time.Time) bool {
	switch since := now.Sub(c.last); {
	case since > longestPause:
		c.count = 0
	case c.count >= promptChanges && since < min(time.Second<<(2*min(c.count-promptChanges, 5)), restAfterRefusal):
		return false
	}
	c.last, c.count = now, c.count+1
	return true
}

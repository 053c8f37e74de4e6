package redis

import "github.com/redis/rueidis"

// leastPassed is how many bytes of texts an answer may have whatever max_bytes
// says, because the servers' descriptions of a cluster are answers too.
const leastPassed = 8 << 20

// passedBytes returns how many bytes of texts an answer may have before it is
// trimmed. That is always enough for a string, whose size the command limits.
func passedBytes(maxBytes int64) int64 { return max(maxBytes+leastBytes, leastPassed) }

// A trimmer passes a stream on without the texts by which an answer exceeds a
// limit. Redis can only estimate the size of a hash, set or list, and the client
// library loads whatever comes. Ending the connection instead would fail the
// lookups of other keys.
//
// From the text that exceeds the limit on, all texts of the answer are empty, and
// the last one of each list is null, which no value in Redis can be. The methods
// of a nil trimmer do nothing.
type trimmer struct {
	most int64
	size int64  // of the texts in the current answer
	out  []byte // what has been passed on since the caller emptied it
}

// line passes on a line, which lacks its line feed.
func (t *trimmer) line(line []byte) {
	if t != nil {
		t.out = append(append(t.out, line...), '\n')
	}
}

// announce takes the line that announces a text of n bytes, and reports whether
// the text is dropped.
func (t *trimmer) announce(line []byte, n int64, last bool) (dropped bool) {
	if t == nil {
		return false
	}
	switch t.size += n; {
	case t.size <= t.most:
		t.line(line)
		return false
	case last:
		t.out = append(t.out, "$-1\r\n"...)
	default:
		t.out = append(t.out, "$0\r\n\r\n"...)
	}
	return true
}

// text passes on a part of a text.
func (t *trimmer) text(b []byte) {
	if t != nil {
		t.out = append(t.out, b...)
	}
}

// end notes that a whole answer has ended.
func (t *trimmer) end() {
	if t != nil {
		t.size = 0
	}
}

// trimmed reports whether a trimmer has dropped texts of a hash, set or list.
func trimmed(m rueidis.RedisMessage) bool {
	if elements, err := m.ToArray(); err == nil {
		return len(elements) > 0 && elements[len(elements)-1].IsNil()
	}
	fields, _ := m.ToMap() // anything else has no fields
	for _, v := range fields {
		if v.IsNil() {
			return true
		}
	}
	return false
}

package edgecache

import (
	"strconv"
	"time"
)

const (
	outputExpiry     = 4
	outputRetryAfter = 5
)

// ExpiresIn says that a value ends after d, like a key with a TTL or a lease. While
// the registry works, no setting of the node makes the value last longer.
//
// In a look-up, it applies to the answer. In a poll, it applies to the next
// [Poll.Upsert]. A host that is too old for it ignores it, so set [Record.TTL] too.
func ExpiresIn(d time.Duration) {
	hostOutput(outputExpiry, strconv.AppendInt(nil, max(d.Milliseconds(), 0), 10))
}

// RetryAfter says that the registry asks to be left alone for d, as with the header
// Retry-After. Call it before you return an error. A host that is too old for it
// ignores it.
func RetryAfter(d time.Duration) {
	hostOutput(outputRetryAfter, strconv.AppendInt(nil, max(d.Milliseconds(), 0), 10))
}

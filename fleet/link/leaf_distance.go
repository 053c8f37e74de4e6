package link

import (
	"encoding/binary"
	"time"
)

// longestRoundTrip bounds what a parent says of its own, and what a stalled link has measured.
const longestRoundTrip = 10 * time.Second

// RoundTrip returns how long a question takes to a member and back, through all leaves in between.
// It is 0 without a connection, and for a nil leaf.
func (l *Leaf) RoundTrip() time.Duration {
	if l == nil {
		return 0
	}
	return time.Duration(l.toMember.Load())
}

// noteRoundTrip adds up a ping's time and the parent's own round trip.
func (l *Leaf) noteRoundTrip(ping time.Duration, pong []byte) {
	above, _ := binary.Uvarint(pong)
	l.toMember.Store(int64(min(ping+time.Duration(min(above, uint64(longestRoundTrip))), longestRoundTrip)))
}

// Package backlog tells whether the reader of a log of messages keeps up with its
// end. A busy log always has unread messages, so their number does not say that, and
// the times in messages come from the clocks of others.
package backlog

import "time"

// Limit is how long a message may wait to be read.
const Limit = 5 * time.Second

// A Meter follows one log. The zero Meter is ready for use.
type Meter struct {
	goal  int64     // where the log ended at since
	since time.Time // zero: nothing was measured yet
	late  bool      // the goal before this one was reached too late
}

// Behind notes how far the log was read and where it ends, and reports whether a
// message has waited longer than [Limit].
func (m *Meter) Behind(read, end int64) bool {
	late := !m.since.IsZero() && time.Since(m.since) > Limit
	if read < min(m.goal, end) {
		return late || m.late
	}
	m.goal, m.since, m.late = end, time.Now(), late && read < end
	return m.late
}

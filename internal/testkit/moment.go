package testkit

import (
	"sync/atomic"
	"time"
)

// A Moment remembers when something last happened. It is safe for concurrent use.
type Moment struct{ last atomic.Pointer[time.Time] }

// Note says that it happens now.
func (m *Moment) Note() { m.last.Store(new(time.Now())) }

// Last returns the time of the last Note, or the zero time.
func (m *Moment) Last() time.Time {
	if last := m.last.Load(); last != nil {
		return *last
	}
	return time.Time{}
}

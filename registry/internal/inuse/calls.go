// Package inuse counts the calls on a connection, so that one that is replaced stays open
// for as long as they need it, and no longer.
package inuse

import "sync"

// Calls are those under way on one connection. The zero value has none, and is safe for concurrent use.
type Calls struct {
	mu       sync.Mutex // protects the fields below
	underWay int
	drained  chan struct{} // nil: the connection is not retired
}

// Begin counts a call, which must then End. It returns false, and counts nothing, if the connection is retired.
func (c *Calls) Begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.drained != nil {
		return false
	}
	c.underWay++
	return true
}

// End ends a call that has begun.
func (c *Calls) End() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.underWay--
	if c.underWay == 0 && c.drained != nil {
		close(c.drained)
	}
}

// Retire lets no further call begin. The channel is closed once the last call has ended.
func (c *Calls) Retire() (drained <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.drained == nil {
		c.drained = make(chan struct{})
		if c.underWay == 0 {
			close(c.drained)
		}
	}
	return c.drained
}

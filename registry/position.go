package registry

// A Position orders events on one node. Every invalidation takes the next
// position, and so does every change that a watch saw. A position is not a
// time, and cannot be compared with positions of another node.
//
// It is an alias, so that a store or a cluster whose methods take a uint64
// implements the interfaces of the cache.
type Position = uint64

// PositionTaken returns the position at which the invalidation was applied.
func (a *Applied) PositionTaken() Position { return a.Position }

// AsOf returns the position at which the entry's fetch was sent. The fetch may
// have missed changes that were invalidated above that position.
func (e *Entry) AsOf() Position { return e.Began }

// AsOf returns the position at which the fetch that confirmed the entry was
// sent.
func (c *Confirmed) AsOf() Position { return c.Began }

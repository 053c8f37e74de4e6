package cache

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A peer's question is answered in two steps: Fill or Recall brings the entry into memory, and Copy
// reads it there. A full memory admits no entry that was used only once, so the key is retained in
// between. Its entry stays where invalidations and newer answers reach it, and otter does not evict
// it, because it has no weight.

const (
	// Retained entries exceed the memory by at most this part of it. Further ones keep their weight.
	retainedPart = 4
	// longestRetention bounds a retention whose context does not end.
	longestRetention = time.Minute
)

// retentions are protected by the order lock.
type retentions struct {
	byKey map[registry.Key]retention
	bytes atomic.Int64 // may be read without the lock
}

type retention struct {
	askers int
	bytes  uint32 // the weight that the entry was spared
}

// retain keeps the present and future entries of a key in memory until ctx ends.
func (c *core) retain(ctx context.Context, k registry.Key) {
	ctx, cancel := context.WithTimeout(ctx, longestRetention)
	c.countAskers(k, 1)
	context.AfterFunc(ctx, func() {
		cancel()
		c.countAskers(k, -1)
	})
}

func (c *core) countAskers(k registry.Key, change int) {
	c.order.Lock()
	defer c.order.Unlock()
	rs := &c.mem.retained
	r := rs.byKey[k]
	r.askers += change
	if rs.byKey[k] = r; r.askers == 0 {
		rs.bytes.Add(-int64(r.bytes))
		delete(rs.byKey, k)
	}
	if e := c.mem.peek(k); e != nil {
		c.mem.setLocked(e) // otter weighs it anew
	}
}

func (m *memory) retainsLocked(k registry.Key) bool { return m.retained.byKey[k].askers > 0 }

// weighLocked returns the weight with which e is about to be stored.
func (m *memory) weighLocked(k registry.Key, e *entry) uint32 {
	rs := &m.retained
	r, ok := rs.byKey[k]
	if !ok {
		return e.size
	}
	others := rs.bytes.Load() - int64(r.bytes)
	if r.bytes = e.size; others+int64(e.size) > int64(m.limit.Load()/retainedPart) {
		r.bytes = 0
	}
	rs.byKey[k] = r
	rs.bytes.Store(others + int64(r.bytes))
	return e.size - r.bytes
}

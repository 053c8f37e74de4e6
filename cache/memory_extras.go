package cache

import (
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

// extras are what others keep with records and beside them. Derived values may fill
// the memory that entries leave free, and give it back when entries need it. Only up
// to 1/valuesPart of the memory do they displace records, so that a full cache still
// keeps the values that are in use.
type extras struct {
	values  *registry.Budget
	charged atomic.Int64 // see Cache.Charge
	frozen  atomic.Int64 // see Cache.ChargeFrozen

	// otter tells these bytes only under its lock.
	records atomic.Int64 // of the entries that have a record
	others  atomic.Int64 // of the other entries, and of derived answers

	mu          sync.Mutex   // protects changes of the fields below, and of the maximum of records
	recordShare atomic.Int64 // bytes for records if there are no extras
	ceded       atomic.Int64 // the part of recordShare that is left to extras
}

const (
	valuesPart = 8
	cededSteps = 128 // each new maximum makes otter forget how it has tuned itself, so it moves in steps
)

func (x *extras) bytes() uint64 { return uint64(max(x.values.Bytes()+x.beside(), 0)) }

// beside returns the bytes of all extras but derived values.
func (x *extras) beside() int64 { return x.charged.Load() + x.frozen.Load() }

// Charge implements [registry.Charger].
func (c *Cache) Charge(bytes int) {
	c.mem.extras.charged.Add(int64(bytes))
	c.mem.balance()
}

// FrozenLimit returns how many bytes all freezes together may take, so that the memory keeps to its limit.
func (c *Cache) FrozenLimit() int { return c.MemoryLimit() / 4 * 3 }

// ChargeFrozen sets the bytes that all freezes take.
func (c *Cache) ChargeFrozen(bytes int) {
	c.mem.extras.frozen.Store(int64(bytes))
	c.mem.balance()
}

// tierOf returns the counter of an entry's bytes.
func (x *extras) tierOf(e *entry) *atomic.Int64 {
	if !e.negative() {
		return &x.records
	}
	return &x.others
}

// hold counts an entry or a derived answer that is about to be stored. rec may be nil.
func (x *extras) hold(tier *atomic.Int64, rec *registry.Record, size uint32) {
	tier.Add(int64(size))
	if rec != nil {
		x.values.Hold(rec)
	}
}

// release undoes hold.
func (x *extras) release(tier *atomic.Int64, rec *registry.Record, size uint32) {
	tier.Add(-int64(size))
	if rec != nil {
		x.values.Release(rec)
	}
}

// trim drops the derived values for which there is no room.
func (m *memory) trim() {
	x, limit := &m.extras, int64(m.limit.Load())
	x.values.Trim(max(limit-x.records.Load()-x.others.Load()-x.beside(), limit/valuesPart))
}

// balance divides the memory anew after entries or extras have changed.
func (m *memory) balance() {
	m.trim()
	if x := &m.extras; m.toCede() != x.ceded.Load() {
		x.mu.Lock()
		defer x.mu.Unlock()
		m.cedeLocked()
	}
}

// setRecordShare sets the bytes that records have if there are no extras.
func (m *memory) setRecordShare(bytes int64) {
	m.trim()
	x := &m.extras
	x.mu.Lock()
	defer x.mu.Unlock()
	x.recordShare.Store(bytes)
	m.cedeLocked()
}

// cedeLocked needs the mutex of the extras, not the order lock.
func (m *memory) cedeLocked() {
	x, ceded := &m.extras, m.toCede()
	x.ceded.Store(ceded)
	m.records.SetMaximum(uint64(x.recordShare.Load() - ceded))
}

// toCede returns how many bytes records must leave to extras, which is half of their
// share at most, or seven eighths during a freeze. Extras first get what is unused of the other shares.
func (m *memory) toCede() int64 {
	x, limit := &m.extras, int64(m.limit.Load())
	unused := max(limit-x.recordShare.Load()-x.others.Load(), 0)
	need := min(x.values.Bytes(), limit/valuesPart) + x.beside() - unused
	ceded, step := x.ceded.Load(), max(limit/cededSteps, 1)
	if need > ceded || need < ceded-2*step {
		ceded = (max(need, 0) + step - 1) / step * step
	}
	if x.frozen.Load() > 0 {
		return min(ceded, x.recordShare.Load()/8*7)
	}
	return min(ceded, x.recordShare.Load()/2)
}

package registry

import (
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"
)

// A Charger lets the memory of an engine also pay for what others keep beside
// records, such as a view of all services.
type Charger interface {
	// Charge adds bytes to the memory in use, or returns them if the number is
	// negative. The engine cannot evict them, so it evicts other things.
	Charge(bytes int)
}

// A Budget counts the values that are derived from the records of an engine, and
// drops those that were not read lately (the CLOCK algorithm). Values can be
// computed again while a registry is down and records cannot, so values are
// evicted by themselves.
type Budget struct {
	changed func()
	bytes   atomic.Int64
	none    derivedSet // shared by all records without values

	mu   sync.Mutex // protects the ring, and the holders and every change of the values of its records
	ring derived    // its next is the oldest value, and its prev the newest
}

// NewBudget returns an empty budget. It calls changed, without a lock, when a value
// was added or has grown. That is the time to call [Budget.Trim].
func NewBudget(changed func()) *Budget {
	b := &Budget{changed: changed}
	b.none.budget = b
	b.ring.prev, b.ring.next = &b.ring, &b.ring
	return b
}

// Bytes returns the memory of all values.
func (b *Budget) Bytes() int64 { return b.bytes.Load() }

// Hold makes the budget pay for the values of a record, until each Hold has had its
// [Budget.Release]. A record stays with the first budget that holds it.
func (b *Budget) Hold(r *Record) {
	if b.adopt(r); r.budget() == b {
		b.mu.Lock()
		defer b.mu.Unlock()
		r.holders++
	}
}

// adopt gives the budget a record that has none, and reports whether it did. Values
// that nobody has counted are dropped.
func (b *Budget) adopt(r *Record) bool {
	for {
		old := r.derived.Load()
		if old != nil && old.budget != nil {
			return false
		}
		if r.derived.CompareAndSwap(old, &b.none) {
			return true
		}
	}
}

// Release ends one Hold. After the last one, the record keeps no values.
func (b *Budget) Release(r *Record) {
	if r.budget() == b {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.releaseLocked(r)
	}
}

func (b *Budget) releaseLocked(r *Record) {
	if r.holders--; r.holders == 0 {
		for _, d := range r.derived.Load().values {
			b.dropLocked(d)
		}
	}
}

// keep is [Record.Derive] for a record of the budget.
func (b *Budget) keep(r *Record, d *derived) any {
	d.budget, d.of = b, r
	size, records := d.weigh()
	defer b.changed()
	b.mu.Lock()
	defer b.mu.Unlock()
	if kept := r.derived.Load().find(d.owner); kept != nil {
		return kept.value
	}
	if r.holders == 0 {
		return d.value
	}
	for _, other := range r.derived.Load().values {
		if other.owner.gone.Load() {
			b.dropLocked(other)
		}
	}
	for _, inner := range records {
		if b.adopt(inner) {
			inner.holders++
			d.records = append(d.records, inner)
		}
	}
	d.size.Store(int64(size))
	b.bytes.Add(int64(size))
	b.linkLocked(d)
	r.derived.Store(d.setWith(b, r.derived.Load().values))
	return d.value
}

// weigh returns the bytes to charge for d, and the records in its value. It connects each [Growth] there.
func (d *derived) weigh() (size int, records []*Record) {
	size = allocated(int(unsafe.Sizeof(*d)))
	if sized, ok := d.value.(Sized); ok {
		return size + sized.DerivedSize(), nil
	}
	s := scale{of: d.of}
	size += s.weigh(d.value)
	for _, g := range s.growths {
		g.of = d
	}
	return size, s.records
}

// Trim drops values until they take no more than limit bytes. It takes no lock if
// they do already.
func (b *Budget) Trim(limit int64) {
	if b.bytes.Load() <= limit {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if newest := b.ring.prev; newest != &b.ring && newest.size.Load() > limit {
		b.dropLocked(newest) // it would push out all others, and then go too
	}
	for spared := 0; b.bytes.Load() > limit && b.ring.next != &b.ring; {
		d := b.ring.next
		if spared < mostSpared && d.used.Swap(false) && !d.owner.gone.Load() {
			d.unlink()
			b.linkLocked(d)
			spared++
		} else {
			b.dropLocked(d)
		}
	}
}

// mostSpared bounds the work of one Trim while all values are in use.
const mostSpared = 1024

func (b *Budget) linkLocked(d *derived) {
	d.prev, d.next = b.ring.prev, &b.ring
	d.prev.next, d.next.prev = d, d
}

func (d *derived) unlink() {
	d.prev.next, d.next.prev = d.next, d.prev
	d.prev, d.next = nil, nil
}

func (b *Budget) dropLocked(d *derived) {
	d.unlink()
	b.bytes.Add(-d.size.Swap(0))
	rest := &b.none
	if values := d.of.derived.Load().values; len(values) > 1 {
		rest = &derivedSet{b, slices.DeleteFunc(slices.Clone(values), func(e *derived) bool { return e == d })}
	}
	d.of.derived.Store(rest)
	for _, inner := range d.records {
		b.releaseLocked(inner)
	}
}

package registry

import (
	"slices"
	"sync/atomic"
)

// An Owner keeps a value with each of several records. A value is computed from
// its record, and lives at most as long as that.
type Owner struct{ gone atomic.Bool }

// Retire says that the owner no longer needs its values. A value is dropped
// when another owner adds one to the same record, when its memory is needed, or
// with the record.
func (o *Owner) Retire() { o.gone.Store(true) }

// A derived value is kept with a record.
type derived struct {
	owner *Owner
	value any
	used  atomic.Bool // somebody has read it since the budget last looked

	// The other fields are set only for a record that a budget holds.
	budget     *Budget
	of         *Record
	records    []*Record    // those in the value, which the budget holds for as long as the value
	size       atomic.Int64 // bytes charged; 0: it is not kept
	prev, next *derived     // in the budget's ring

	// Most records have one value, whose set then needs no allocation.
	alone derivedSet
	self  [1]*derived
}

// A derivedSet has the values of one record. Readers take no lock, so a set is
// never changed, only replaced.
type derivedSet struct {
	budget *Budget // nil: none has held the record yet
	values []*derived
}

// setWith returns the set of other values and d.
func (d *derived) setWith(b *Budget, others []*derived) *derivedSet {
	if len(others) > 0 {
		return &derivedSet{b, append(slices.Clip(others), d)}
	}
	d.self[0], d.alone = d, derivedSet{b, d.self[:]}
	return &d.alone
}

func (s *derivedSet) find(o *Owner) *derived {
	if s != nil {
		for _, d := range s.values {
			if d.owner == o {
				return d
			}
		}
	}
	return nil
}

// Derived returns the value that an owner keeps with the record, or nil. It takes
// no lock.
func (r *Record) Derived(o *Owner) any {
	d := r.derived.Load().find(o)
	if d == nil {
		return nil
	}
	d.markUsed()
	return d.value
}

func (d *derived) markUsed() {
	if !d.used.Load() { // a store for each read would make processors fight for the cache line
		d.used.Store(true)
	}
}

// Derive keeps a value with the record and returns it. If the owner keeps a
// value already, it returns that one.
//
// If a [Budget] holds the record, it is charged what a [Sized] value says, or what
// [SizeOf] finds in any other, apart from the record's own documents. It may drop the
// value at any time, so the owner must be able to compute it again. The value must not
// refer to anything that others change. If it grows later, it needs a [Growth].
func (r *Record) Derive(o *Owner, value any) any {
	d := &derived{owner: o, value: value}
	for {
		old := r.derived.Load()
		if kept := old.find(o); kept != nil {
			return kept.value
		}
		var others []*derived
		if old != nil {
			if old.budget != nil {
				return old.budget.keep(r, d)
			}
			others = slices.DeleteFunc(slices.Clone(old.values), func(e *derived) bool { return e.owner.gone.Load() })
		}
		if r.derived.CompareAndSwap(old, d.setWith(nil, others)) {
			return value
		}
	}
}

// budget returns the budget that holds the record or once held it, or nil.
func (r *Record) budget() *Budget {
	if s := r.derived.Load(); s != nil {
		return s.budget
	}
	return nil
}

// A Sized value spares the budget the search by reflection, which is too slow for a value that each miss
// derives. It must have no [Growth], and refer to no other record.
type Sized interface {
	// DerivedSize returns the bytes that the value takes beside its record.
	DerivedSize() int
}

// A Growth is a field of a derived value that fills after [Record.Derive], which
// finds the field and connects it to the budget. Until then, Add does nothing.
type Growth struct{ of *derived }

// Add charges more bytes for the value, or fewer if the number is negative.
func (g *Growth) Add(bytes int) {
	for d := g.of; d != nil && bytes != 0; {
		size := d.size.Load()
		if size == 0 {
			return
		}
		if next := max(size+int64(bytes), 1); d.size.CompareAndSwap(size, next) {
			d.budget.bytes.Add(next - size)
			d.budget.changed()
			return
		}
	}
}

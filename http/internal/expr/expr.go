package expr

import (
	"sync/atomic"
	"unsafe"

	"github.com/hashicorp/go-bexpr/grammar"

	"github.com/edgecache/edgecache/registry"
)

// verdictSlots is for how many records an expression keeps its verdicts.
const verdictSlots = 64

// An Expr is a compiled filter over instances. It keeps its verdicts about some
// records, because it takes time to evaluate it for each instance, and records
// rarely change. Many goroutines may use it at the same time.
type Expr struct {
	text  string
	tree  grammar.Expression
	slots [verdictSlots]verdictSlot
}

// A verdictSlot keeps the verdicts about one record. A goroutine must hold lock
// to compute them. So many requests that need the same verdicts compute them
// once.
type verdictSlot struct {
	lock chan struct{}
	last atomic.Pointer[verdicts]
}

// verdicts say which instances of a record match an expression. They keep only
// the record's address, so that they do not hold the record in memory. Another
// record may later have the same address. But it will not have the same hash of
// its content and the same index, too.
type verdicts struct {
	record      uintptr
	hash, index uint64
	match       []uint64 // one bit for each instance
}

func compile(text string) (*Expr, error) {
	tree, err := Parse(text, `zone == "a" and "v1" in tags`)
	if err != nil {
		return nil, err
	}
	if err := check(tree, text, nil); err != nil {
		return nil, err
	}
	x := &Expr{text: text, tree: tree}
	for i := range x.slots {
		x.slots[i].lock = make(chan struct{}, 1)
	}
	return x, nil
}

// Text returns the expression as the client wrote it.
func (x *Expr) Text() string { return x.text }

// Match reports whether the expression holds for instance i of rec. If the meter
// has ended the evaluation, the result means nothing. Match allocates nothing and
// does not use the meter if it has the verdicts about rec.
func (x *Expr) Match(rec *registry.Record, i int, m Meter) bool {
	slot := &x.slots[rec.Hash()%verdictSlots]
	v := slot.last.Load()
	if !v.of(rec) {
		v = x.judge(rec, slot, m)
	}
	return v != nil && v.match[i/64]>>(i%64)&1 == 1
}

// judge evaluates the expression for every instance. It returns nil, and keeps
// nothing, if the meter ends the evaluation before that.
func (x *Expr) judge(rec *registry.Record, slot *verdictSlot, m Meter) *verdicts {
	if m.Acquire(slot.lock) != nil {
		return nil
	}
	defer func() { <-slot.lock }()
	defer m.Pause()
	if v := slot.last.Load(); v.of(rec) { // another request had the lock for the same record
		return v
	}
	v := &verdicts{record: addressOf(rec), hash: rec.Hash(), index: rec.Index, match: make([]uint64, (len(rec.Instances)+63)/64)}
	ev := evaluation{meter: m}
	for i := range rec.Instances {
		if ev.holds(x.tree, &rec.Instances[i], nil) {
			v.match[i/64] |= 1 << (i % 64)
		}
		if ev.err != nil {
			return nil
		}
	}
	slot.last.Store(v)
	return v
}

// of reports whether these are the verdicts about rec.
func (v *verdicts) of(rec *registry.Record) bool {
	return v != nil && v.record == addressOf(rec) && v.hash == rec.Hash() && v.index == rec.Index
}

func addressOf(rec *registry.Record) uintptr { return uintptr(unsafe.Pointer(rec)) }

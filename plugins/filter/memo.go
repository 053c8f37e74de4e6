package filter

import (
	"iter"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/edgecache/edgecache/internal/base/seeded"
)

// A memo has room for memoResults of its largest results, but for no fewer bytes than
// memoLeast and no more than memoMost. So it stays in proportion to its record.
const (
	memoResults = 128
	memoLeast   = 256 << 10
	memoMost    = 8 << 20

	// A full memo takes one in memoTurnover new results, and drops others at random. If it dropped
	// the oldest for each, requests that come in turn would all miss as soon as one is too many.
	memoTurnover = 8
)

// A memo keeps results about a record, of which the guest has said that they depend
// only on the record and the key. It is a hash table whose readers take no lock.
type memo[V any] struct {
	buckets atomic.Pointer[[]atomic.Pointer[memoized[V]]] // their number is a power of two; nil: it is empty
	full    atomic.Bool
	random  seeded.Source

	mu                    sync.Mutex // protects the fields below, and changes of the buckets
	count, bytes, largest int32
}

// A memoized never changes once it is in a bucket.
type memoized[V any] struct {
	key    key
	next   *memoized[V]
	size   int32
	result V
}

// get returns the result of a key, or nil. The caller must not change it.
func (m *memo[V]) get(k key) *V {
	if buckets := m.buckets.Load(); buckets != nil {
		for e := bucketOf(*buckets, k).Load(); e != nil; e = e.next {
			if e.key == k {
				return &e.result
			}
		}
	}
	return nil
}

func bucketOf[B any](buckets []B, k key) *B { return &buckets[k[0]&uint64(len(buckets)-1)] }

func (m *memo[V]) isEmpty() bool { return m.buckets.Load() == nil }

// takes reports whether the caller should put a new result.
func (m *memo[V]) takes() bool { return !m.full.Load() || m.random.Below(memoTurnover) == 0 }

// put keeps a result that refers to so many bytes, and returns by how many the memo
// has grown. That may be negative.
func (m *memo[V]) put(k key, result V, bytes int) (grown int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.get(k) != nil {
		return 0
	}
	const overhead = 32 // of the allocator, and for up to two buckets
	e := &memoized[V]{key: k, result: result}
	e.size = int32(bytes + int(unsafe.Sizeof(*e)) + overhead)
	m.largest = max(m.largest, e.size)
	before, limit := m.bytes, min(max(memoResults*int(m.largest), memoLeast), memoMost)
	for m.count > 0 && int(m.bytes+e.size) > limit {
		m.evictLocked()
	}
	e.link(m.bucketsLocked())
	m.count, m.bytes = m.count+1, m.bytes+e.size
	return int(m.bytes - before)
}

func (e *memoized[V]) link(buckets []atomic.Pointer[memoized[V]]) {
	b := bucketOf(buckets, e.key)
	e.next = b.Load()
	b.Store(e)
}

// evictLocked drops the first result of a random bucket, if that has any.
func (m *memo[V]) evictLocked() {
	buckets := *m.buckets.Load()
	b := &buckets[m.random.Below(uint64(len(buckets)))]
	if e := b.Load(); e != nil {
		b.Store(e.next)
		m.count, m.bytes = m.count-1, m.bytes-e.size
		m.full.Store(true)
	}
}

// bucketsLocked returns the buckets, which it doubles if they are too few for another result.
func (m *memo[V]) bucketsLocked() []atomic.Pointer[memoized[V]] {
	if old := m.buckets.Load(); old != nil && int(m.count) < len(*old) {
		return *old
	}
	buckets := make([]atomic.Pointer[memoized[V]], max(2*m.count, 1))
	for e := range m.all() {
		moved := *e // readers may still follow the old links
		moved.link(buckets)
	}
	m.buckets.Store(&buckets)
	return buckets
}

func (m *memo[V]) all() iter.Seq[*memoized[V]] {
	return func(yield func(*memoized[V]) bool) {
		buckets := m.buckets.Load()
		for at := 0; buckets != nil && at < len(*buckets); at++ {
			for e := (*buckets)[at].Load(); e != nil; e = e.next {
				if !yield(e) {
					return
				}
			}
		}
	}
}

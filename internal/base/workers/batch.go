package workers

import (
	"runtime"
	"sync/atomic"
)

const (
	// A yield has paid if other goroutines have come or gone this often meanwhile.
	leastBatch = 4
	// While yields do not pay, one call in so many tries another.
	probeEvery = 64
)

// A Batch lets goroutines that run the same code take each step together. A system call displaces the
// program from the processor's caches, so many calls in a row and then much computing cost less
// than the two in turns. The zero value is ready for use.
type Batch struct {
	moves atomic.Uint32 // counts the calls of Yield, and the returns of those that have yielded
	pays  atomic.Bool
}

// Yield lets the other runnable goroutines catch up, if the last yield has met some. It waits for
// nobody. On a node with idle cores it seldom yields, because that would only wake a thread.
func (b *Batch) Yield() {
	before := b.moves.Add(1)
	if !b.pays.Load() && before%probeEvery != 0 {
		return
	}
	runtime.Gosched()
	b.pays.Store(b.moves.Add(1)-before > leastBatch)
}

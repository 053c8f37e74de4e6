// Package stall bounds the memory of clients that keep the node waiting, because they do not send the
// rest of a request, or do not read the events of a watch.
//
// A server puts [Client.Wait] or [Client.WaitLong] before a call that waits for a client, and [Client.Done] after it.
// The clients of all ports share one [Budget], which closes the connections of the slowest when it is spent.
// A request that comes whole never gets here, so a hit pays nothing.
package stall

import (
	"cmp"
	"container/heap"
	"io"
	"sync"
	"time"
)

// fewest is how many clients fit into a budget however much they hold, so that a body within its own limit can always come.
const fewest = 4

// A Budget is the memory that all waiting clients may hold together. A nil Budget counts nothing.
type Budget struct {
	limit func() int

	mu      sync.Mutex // protects the fields below, and the entry of each client
	waiting queue
	held    int
	dropped uint64
}

// NewBudget returns a budget of limit() bytes.
func NewBudget(limit func() int) *Budget { return &Budget{limit: limit} }

// Client returns the account of a connection, or of a stream of HTTP/2. The budget may close that from any goroutine.
func (b *Budget) Client(conn io.Closer) *Client {
	if b == nil {
		return nil
	}
	return &Client{budget: b, entry: entry{conn: conn}}
}

// Limit returns the bytes of the budget.
func (b *Budget) Limit() int { return b.limit() }

// Stats returns the bytes that waiting clients hold now, and how many clients have been dropped.
func (b *Budget) Stats() (held int, dropped uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.held, b.dropped
}

// count enters a client that has made no progress since a time, and drops the slowest until all fit.
func (b *Budget) count(e *entry, since time.Time, bytes int) {
	limit := b.Limit()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.removeLocked(e)
	owner := e.owner()
	if owner.dropped {
		return
	}
	// A few large requests can turn the whole budget over within one round trip. So a client
	// gets a head start, which is the longer the less its whole connection holds.
	e.bytes = min(bytes, limit/fewest)
	e.due = since.Add(grace * Overhead / time.Duration(max(owner.total+bytes, Overhead)))
	owner.total += e.bytes
	heap.Push(&b.waiting, e)
	for b.held += e.bytes; b.held > limit; {
		b.dropLocked(b.waiting[0])
	}
}

func (b *Budget) drop(e *entry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dropLocked(e)
}

func (b *Budget) dropLocked(e *entry) {
	b.removeLocked(e)
	if e = e.owner(); !e.dropped {
		e.dropped, b.held = true, b.held-e.total // its other parts must cost no further client its connection
		b.dropped++
		go reset(e.conn) // closing may wait, or need a lock that the caller holds
	}
}

func (b *Budget) remove(e *entry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.removeLocked(e)
}

func (b *Budget) removeLocked(e *entry) {
	if !e.queued {
		return
	}
	heap.Remove(&b.waiting, e.index)
	if owner := e.owner(); !owner.dropped {
		b.held, owner.total = b.held-e.bytes, owner.total-e.bytes
	}
}

// reset closes a connection so that the kernel, too, drops what it has yet to send.
func reset(conn io.Closer) {
	if tcp, ok := conn.(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(0) // it fails only on a closed connection
	}
	_ = conn.Close() // it may be closed already
}

// An entry is a client as the budget sees it.
type entry struct {
	conn    io.Closer
	whole   *entry // has conn, total and dropped, if this is a part; otherwise nil
	bytes   int
	total   int       // the bytes of this entry and its parts in the queue
	due     time.Time // the client with the earliest is dropped first
	index   int       // in the queue
	queued  bool
	dropped bool
}

func (e *entry) owner() *entry { return cmp.Or(e.whole, e) }

// A queue implements [heap.Interface].
type queue []*entry

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].due.Before(q[j].due) }

func (q queue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

func (q *queue) Push(x any) {
	e := x.(*entry)
	e.index, e.queued = len(*q), true
	*q = append(*q, e)
}

func (q *queue) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last], *q, e.queued = nil, (*q)[:last], false
	return e
}

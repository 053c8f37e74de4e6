package h2

import (
	"net"
	"runtime"
	"sync"
	"time"
)

// mostPending is how many bytes may wait for the socket before a Write does.
const mostPending = 48 << 10

var batches = sync.Pool{New: func() any { return new([]byte) }}

// A wire is the connection as net/http gets it. net/http flushes after the head of each answer and after its
// body. The wire gathers such writes, so that they share a record of TLS and a system call.
type wire struct {
	net.Conn
	patience time.Duration // for one batch
	due      chan struct{} // holds a value if something is pending, or Close was called

	mu      sync.Mutex // protects the fields below
	taken   sync.Cond
	pending *[]byte // nil: nothing is
	closed  bool
}

func newWire(secure net.Conn, patience time.Duration) *wire {
	w := &wire{Conn: secure, patience: patience, due: make(chan struct{}, 1)}
	w.taken.L = &w.mu
	return w
}

// Write returns before b is sent. If that fails, the connection ends.
func (w *wire) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for !w.closed && w.pending != nil && len(*w.pending) >= mostPending {
		w.taken.Wait()
	}
	if w.closed {
		return 0, net.ErrClosed
	}
	if w.pending == nil {
		w.pending = batches.Get().(*[]byte)
		w.wake()
	}
	*w.pending = append(*w.pending, b...)
	return len(b), nil
}

// Close lets [wire.send] close the connection after what is pending.
func (w *wire) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	w.taken.Broadcast()
	w.wake()
	return nil
}

func (w *wire) wake() {
	select {
	case w.due <- struct{}{}:
	default:
	}
}

// send sends what is written, and returns when it has closed the connection.
func (w *wire) send() {
	defer w.Conn.Close()
	defer w.Close()
	for range w.due {
		runtime.Gosched() // the streams that are ready add their frames first
		batch, last := w.take()
		if batch != nil && w.sendBatch(batch) != nil || last {
			return
		}
	}
}

func (w *wire) take() (batch *[]byte, last bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	batch, w.pending = w.pending, nil
	w.taken.Broadcast()
	return batch, w.closed
}

func (w *wire) sendBatch(batch *[]byte) error {
	_ = w.Conn.SetWriteDeadline(time.Now().Add(w.patience)) // the write fails, too
	_, err := w.Conn.Write(*batch)
	*batch = (*batch)[:0]
	batches.Put(batch)
	return err
}

package http

import (
	"net"
	"sync"
	"sync/atomic"
)

// maxIdleWorkers is how many goroutines of a port wait for a next connection.
const maxIdleWorkers = 128

// workers are the goroutines that serve the connections of a port. A worker goes on
// with the next connection, because a new goroutine would have to grow its stack, which
// takes longer than a lookup. A connection never waits for a worker.
type workers struct {
	wg    *sync.WaitGroup // counts them
	serve func(c *conn, served net.Conn)
	next  chan accepted // has no buffer, so only an idle worker takes from it
	idle  atomic.Int32
}

// An accepted is a new connection. With TLS, served is the connection within it.
type accepted struct {
	conn   *conn
	served net.Conn
}

func newWorkers(wg *sync.WaitGroup, serve func(*conn, net.Conn)) *workers {
	return &workers{wg: wg, serve: serve, next: make(chan accepted)}
}

// take gives a connection to an idle worker, or else to a new one.
func (w *workers) take(a accepted) {
	select {
	case w.next <- a:
	default:
		w.start(a)
	}
}

func (w *workers) start(first accepted) {
	w.wg.Go(func() {
		a := first
		first = accepted{} // an idle worker must not keep a closed connection in memory
		for ok := true; ok; a, ok = w.await() {
			w.serve(a.conn, a.served)
		}
	})
}

// await returns the next connection, or false if the worker is to end.
func (w *workers) await() (a accepted, ok bool) {
	defer w.idle.Add(-1)
	if w.idle.Add(1) <= maxIdleWorkers {
		a, ok = <-w.next
	}
	return a, ok
}

// close ends the idle workers, and the others after their connections. Nobody may
// call take any more.
func (w *workers) close() { close(w.next) }

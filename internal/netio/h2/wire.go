package h2

import (
	"net"
	"sync"
	"time"
)

// A wire is the connection as net/http gets it.
type wire struct {
	net.Conn
	patience time.Duration
	closed   chan struct{}
	closing  sync.Once
}

func newWire(secure net.Conn, patience time.Duration) *wire {
	return &wire{Conn: secure, patience: patience, closed: make(chan struct{})}
}

func (w *wire) Write(b []byte) (int, error) {
	_ = w.Conn.SetWriteDeadline(time.Now().Add(w.patience)) // the write fails, too
	return w.Conn.Write(b)
}

func (w *wire) Close() error {
	w.closing.Do(func() {
		_ = w.Conn.Close() // the client may be gone
		close(w.closed)
	})
	return nil
}

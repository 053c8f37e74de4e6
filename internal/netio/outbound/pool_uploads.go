package outbound

import (
	"context"
	"net"
	"sync"
	"time"
)

// A server may answer an upload without reading it, and close the connection. The answer then waits in the socket,
// but net/http drops it if it first learns that the next write has failed.

// answerPatience is how long a failed write leaves the reader to take such an answer.
const answerPatience = time.Second

// dialForUploads opens a connection for net/http.
func (p *Pool) dialForUploads(ctx context.Context, network, host string) (net.Conn, error) {
	conn, err := p.dial(ctx, network, host)
	if err != nil {
		return nil, err
	}
	c := &uploadConn{Conn: conn, read: make(chan struct{})}
	c.endReading = sync.OnceFunc(func() { close(c.read) })
	return c, nil
}

// An uploadConn reports a failed write only when its reader is done.
type uploadConn struct {
	net.Conn
	read       chan struct{} // closed: all is read that will be
	endReading func()
}

// Read ends the wait too, because TLS writes once more before it calls Close, and net/http holds a lock meanwhile.
func (c *uploadConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		c.endReading()
	}
	return n, err
}

func (c *uploadConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil {
		select {
		case <-c.read:
		case <-time.After(answerPatience):
		}
	}
	return n, err
}

func (c *uploadConn) Close() error {
	c.endReading()
	return c.Conn.Close()
}

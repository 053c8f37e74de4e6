package outbound

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// A server may answer an upload without reading it, and close the connection. The answer then waits in the socket,
// but net/http drops it if it first learns that the next write has failed.

// answerPatience is how long a failed write leaves the reader to take such an answer.
const answerPatience = time.Second

// KeepEarlyAnswers changes a transport from [Transport] that sends bodies.
func KeepEarlyAnswers(t *http.Transport) *http.Transport {
	dial := t.DialContext
	t.DialContext = func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		if err != nil {
			return nil, err
		}
		return &uploadConn{Conn: conn, closed: make(chan struct{})}, nil
	}
	return t
}

// An uploadConn reports a failed write only when its reader is done, which then closes it.
type uploadConn struct {
	net.Conn
	closed chan struct{}
	once   sync.Once
}

func (c *uploadConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil {
		select {
		case <-c.closed:
		case <-time.After(answerPatience):
		}
	}
	return n, err
}

func (c *uploadConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

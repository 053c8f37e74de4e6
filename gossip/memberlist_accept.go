package gossip

import (
	"errors"
	"net"

	"github.com/edgecache/edgecache/gossip/transport"
)

// tlsHandshake is the first byte from a node that takes this port for the port
// of streams. Nothing that memberlist sends begins with it.
const tlsHandshake = 0x16

var errTLS = errors.New("it speaks TLS")

// An accepted connection is for memberlist to read. If the other end speaks
// TLS, Read tells that end that this is the wrong port.
type accepted struct {
	net.Conn
	sockets *memberlistSockets
	read    bool
}

// Read must not be called by several goroutines at once.
func (c *accepted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.read || n == 0 {
		return n, err
	}
	if c.read = true; b[0] != tlsHandshake {
		return n, err
	}
	c.sockets.mistaken(c.RemoteAddr())
	_, err = c.Conn.Write([]byte(transport.GossipPort))
	return 0, errors.Join(errTLS, err)
}

// StreamCh returns the accepted connections, as memberlist expects.
func (w *memberlistSockets) StreamCh() <-chan net.Conn { return w.accepted }

// accept passes on connections until Shutdown.
func (w *memberlistSockets) accept() {
	for {
		select {
		case conn := <-w.NetTransport.StreamCh():
			select {
			case w.accepted <- &accepted{Conn: conn, sockets: w}:
			case <-w.ended:
				_ = conn.Close() // nobody will read it
			}
		case <-w.ended:
			return
		}
	}
}

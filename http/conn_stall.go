package http

import (
	"errors"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/internal/netio/stall"
	"github.com/edgecache/edgecache/registry"
)

// newStallBudget returns the budget of all ports, which follows cache.memory.
func newStallBudget(cache Control) *stall.Budget {
	const least, shareOfMemory = 32 << 20, 4
	return stall.NewBudget(func() int { return least + cache.MemoryLimit()/shareOfMemory })
}

// stallState is what a connection needs to count against that budget. It belongs to whoever reads or writes.
type stallState struct {
	account  *stall.Client // nil: it has never been needed
	received int           // bytes of the present request
	awaited  int           // the size of the buffer that TLS is to fill; 0: there is no TLS, or it shakes hands
	pinned   func() int    // the bytes that the present answer keeps while its client does not read; nil: it is not counted
}

func (c *conn) stallAccount() *stall.Client {
	if c.account == nil {
		c.account = c.port.server.stalls.Client(c.Conn)
	}
	return c.account
}

// forgetRequest comes before each request.
func (c *conn) forgetRequest() {
	c.received = 0
	c.account.Restart()
}

// readRest reads more of a request, or of a handshake, that has begun. fasthttp allocates the whole of a body at
// once and reads into that, so the size of the buffer shows what a client has only announced.
func (c *conn) readRest(b []byte) (n int, err error) {
	if c.port == c.port.server.admin { // what clients use up must leave operators alone
		return c.Conn.Read(b)
	}
	if c.socket != nil {
		if n, err := c.socket.TryRead(b); !errors.Is(err, socket.ErrWouldBlock) {
			return n, err
		}
	}
	account, bytes := c.stallAccount(), 2*(c.received+max(len(b), c.awaited)) // buffers grow by doubling
	if shakesHands := c.port.certs != nil && c.awaited == 0; shakesHands {
		account.WaitLong(func() int { return bytes })
	} else {
		account.Wait(bytes)
	}
	defer func() { account.Done(n) }()
	return c.Conn.Read(b)
}

// writePinned calls write, and counts the client if that takes long.
func (c *conn) writePinned(b []byte, write func([]byte) (int, error)) (int, error) {
	account := c.stallAccount()
	account.Restart()
	account.WaitLong(c.pinned)
	defer account.Done(0)
	return write(b)
}

// pinsBlocks is conn.pinned for an answer that is shared, and perhaps unpacked for each client.
func pinsBlocks() int { return writeBlock }

// A footprint estimates the memory of one watch. Any goroutine may read it.
type footprint struct {
	names atomic.Int64          // that the watch remembers
	sub   registry.Subscription // has the changes that it has not taken; may be nil
}

const (
	watchBytes = 32 << 10 // the events that were looked up ahead, and buffers
	nameBytes  = 96       // a name in a map
)

// footprintOf lets a client count while it does not read the events of a watch. sub and c may be nil.
func (c *conn) footprintOf(sub registry.Subscription) *footprint {
	f := &footprint{sub: sub}
	if c != nil {
		c.pinned = f.bytes
		limitUnsent(c.Conn) // or the kernel would hold megabytes before a write waits
	}
	return f
}

func (f *footprint) bytes() int {
	names := int(f.names.Load())
	if f.sub != nil {
		names += f.sub.Pending()
	}
	return watchBytes + names*nameBytes
}

package link

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// The greatest sizes of a frame in bytes. A longer one ends the connection.
const (
	MaxFrame   = 4 << 20 // from a parent
	MaxFrameUp = 1 << 20 // from a leaf
	// Piece is a good size for the pieces of something long that can wait.
	Piece = 32 << 10
)

const (
	maxQueue      = 16384 // frames that wait
	maxQueueBytes = 8 << 20
	roomFrames    = 256
	roomBytes     = 64 << 10
	packFrames    = 1024 // small frames are sent together, up to this number and size
	packBytes     = 32 << 10
	farewell      = time.Second // for the reason of an end to reach the other side
)

// ErrSlow ends a connection whose queue is full.
var ErrSlow = errors.New("the other end does not keep up")

// A wire carries messages, each of some frames. One goroutine may send while
// another one receives. kill makes both return.
type wire interface {
	send(frames [][]byte) error
	receive() ([][]byte, error)
	kill()
}

// A Conn is one end of a connection. Its methods are safe for concurrent use, and
// none of them calls a [Handler].
type Conn struct {
	peer    Peer
	rights  Rights
	wire    wire
	longest int                                  // of the frames that this end sends
	audit   func(what, detail string, err error) // nil: there is no audit log
	ctx     context.Context
	end     context.CancelCauseFunc
	writer  sync.WaitGroup // added to under mu, and never once closed is set

	// See conn_window.go.
	confirms, awaitsConfirms bool
	untold                   int // the bytes that have come since the last confirmation; only the reader uses it

	expected atomic.Int64 // answers that somebody waits for

	mu          sync.Mutex // protects the fields below
	queue       [][]byte   // not yet taken by the writer
	frames      int        // in the queue or with the writer
	bytes       int        // of these frames
	unconfirmed int
	writing     bool
	closed      bool
	late        *time.Timer   // kills the wire after Close
	room        chan struct{} // closed when there may be room again; nil: nobody waits
}

func newConn(w wire, peer Peer, rights Rights, longest int) *Conn {
	c := &Conn{wire: w, peer: peer, rights: rights, longest: longest}
	c.ctx, c.end = context.WithCancelCause(context.Background())
	return c
}

// Peer returns who is at the other end.
func (c *Conn) Peer() Peer { return c.peer }

// Rights returns those of the leaf, at either end. Nobody may change them.
func (c *Conn) Rights() *Rights { return &c.rights }

// Context ends with the connection, and has the reason as its cause.
func (c *Conn) Context() context.Context { return c.ctx }

// Audit tells a parent's audit log of something that the leaf has asked for, such as
// "invalidate" or "write". err is why it was refused or has failed.
func (c *Conn) Audit(what, detail string, err error) {
	if c.audit != nil {
		c.audit(what, detail, err)
	}
}

// Expect says that somebody waits for an answer, until done is called. A leaf bears less silence meanwhile.
func (c *Conn) Expect() (done func()) {
	c.expected.Add(1)
	return func() { c.expected.Add(-1) }
}

// Send queues a frame, which nobody may change afterwards. It never blocks. It returns
// false if the connection has ended, or ends now because its queue is full.
func (c *Conn) Send(frame []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
	case len(frame) == 0 || len(frame) > c.longest:
		c.closeLocked(fmt.Errorf("a frame of %d bytes: 1 to %d expected", len(frame), c.longest))
	case c.frames >= maxQueue || c.bytes+len(frame) > maxQueueBytes:
		c.closeLocked(ErrSlow)
	default:
		c.queueLocked(frame)
	}
	return !c.closed
}

func (c *Conn) queueLocked(frame []byte) {
	c.queue = append(c.queue, frame)
	c.frames++
	c.bytes += len(frame)
	if c.awaitsConfirms {
		c.unconfirmed += weight(frame)
	}
	if !c.writing { // an idle connection has no goroutine for writing
		c.writing = true
		c.writer.Go(c.write)
	}
}

// HasRoom reports whether the queue is short. Frames that can wait are sent only
// then, so that they neither fill the queue nor hold up urgent ones.
func (c *Conn) HasRoom() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hasRoomLocked()
}

func (c *Conn) hasRoomLocked() bool {
	return !c.closed && c.frames < roomFrames && c.bytes < roomBytes && c.unconfirmed < window
}

// AwaitRoom waits until the queue is short. It returns false if the connection or ctx
// ends first. Any number of goroutines may wait, but no call of a [Handler] should.
func (c *Conn) AwaitRoom(ctx context.Context) bool { return c.await(ctx, c.hasRoomLocked) }

// AwaitLull is like AwaitRoom, for the frames of package transfer, which yield even to those that
// wait for room: after a [Piece] the queue is still short.
func (c *Conn) AwaitLull() bool {
	return c.await(c.ctx, func() bool { return !c.closed && c.frames < roomFrames/2 && c.bytes < (roomBytes-Piece)/2 })
}

func (c *Conn) await(ctx context.Context, isShortLocked func() bool) bool {
	for {
		c.mu.Lock()
		if isShortLocked() {
			c.mu.Unlock()
			return true
		}
		if c.room == nil {
			c.room = make(chan struct{})
		}
		room := c.room
		c.mu.Unlock()
		select {
		case <-room:
		case <-c.ctx.Done():
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// shrunkLocked wakes those that wait for a short queue.
func (c *Conn) shrunkLocked() {
	if c.room != nil && c.bytes < roomBytes {
		close(c.room)
		c.room = nil
	}
}

// Close ends the connection, and does not wait. Frames that still wait are dropped.
// The other end is told the reason, if it still reads.
func (c *Conn) Close(reason error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeLocked(reason)
}

func (c *Conn) closeLocked(reason error) {
	if c.closed {
		return
	}
	c.end(reason)
	c.queue = nil
	c.queueLocked(append([]byte{kindBye}, plain(context.Cause(c.ctx).Error(), maxReason)...))
	c.closed = true
	c.late = time.AfterFunc(farewell, c.wire.kill)
}

// cut ends the connection without a word.
func (c *Conn) cut(reason error) {
	c.mu.Lock()
	c.end(reason)
	c.closed, c.queue = true, nil
	if c.late != nil {
		c.late.Stop()
	}
	c.mu.Unlock()
	c.wire.kill()
}

func (c *Conn) write() {
	for frames, bytes := c.take(0, 0); frames != nil; frames, bytes = c.take(len(frames), bytes) {
		if c.wire.send(frames) != nil {
			return // the reader gets the error too, and reports it
		}
	}
}

// take notes what was sent, and returns the next message. nil ends the writer.
func (c *Conn) take(sentFrames, sentBytes int) (frames [][]byte, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frames -= sentFrames
	c.bytes -= sentBytes
	c.shrunkLocked()
	if len(c.queue) == 0 {
		c.queue, c.writing = nil, false
		return nil, 0
	}
	n := 0
	for n < min(len(c.queue), packFrames) && (n == 0 || bytes+len(c.queue[n]) <= packBytes) {
		bytes += len(c.queue[n])
		n++
	}
	frames, c.queue = c.queue[:n:n], c.queue[n:]
	return frames, bytes
}

// serve reads until the connection ends, and returns why it did. own gets the frames
// of this package.
func (c *Conn) serve(h Handler, own func(c *Conn, frame []byte)) error {
	h.Connected(c)
	c.cut(c.read(h, own))
	c.writer.Wait()
	err := context.Cause(c.ctx)
	h.Ended(c, err)
	return err
}

func (c *Conn) read(h Handler, own func(c *Conn, frame []byte)) error {
	for {
		frames, err := c.wire.receive()
		if err != nil {
			return err
		}
		for _, frame := range frames {
			if c.confirms {
				c.confirm(frame)
			}
			switch {
			case len(frame) == 0:
			case frame[0] == kindBye:
				return fmt.Errorf("%s ended the connection: %s", c.peer.Name, plain(string(frame[1:]), maxReason))
			case c.ctx.Err() != nil: // a leaf whose rights are gone must not be heard any more
			case frame[0] == kindTaken:
				c.confirmed(frame[1:])
			case frame[0] >= FirstLease:
				h.Received(c, frame)
			default:
				own(c, frame)
			}
		}
	}
}

package link

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The greatest sizes of a frame in bytes. A longer one ends the connection.
const (
	MaxFrame   = 4 << 20 // from a parent
	MaxFrameUp = 1 << 20 // from a leaf
	// MaxMessage takes the place of MaxFrame in [Conn.Deliver].
	MaxMessage = 512 << 20
	// Piece is a good size for the pieces of something long that can wait.
	Piece = 32 << 10
)

const (
	maxQueue      = 16384 // frames that wait
	maxQueueBytes = 8 << 20
	roomFrames    = 256
	roomBytes     = 16 << 10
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

	arriving arriving     // only the reader uses it
	expected atomic.Int64 // answers that somebody waits for
	progress atomic.Uint64

	mu      sync.Mutex // protects the fields below
	waiting schedule
	arrived uint64 // marks that have come, and of which the other end has not heard
	writing bool
	closed  bool
	pause   *time.Timer   // starts the writer when the pace allows
	late    *time.Timer   // kills the wire after Close
	room    chan struct{} // closed when there may be room again; nil: nobody waits
}

// newConn returns a parent's end if longest is [MaxFrame], and otherwise a leaf's.
func newConn(w wire, peer Peer, rights Rights, longest int) *Conn {
	c := &Conn{wire: w, peer: peer, rights: rights, longest: longest, waiting: newSchedule()}
	if c.arriving.longest = MaxMessage; longest == MaxFrame {
		c.arriving.longest = MaxFrameUp
	}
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

// Expect says that somebody waits for an answer, until done is called. Meanwhile a leaf bears less
// silence, and puts off a move to another parent for up to a second.
func (c *Conn) Expect() (done func()) {
	c.expected.Add(1)
	return func() { c.expected.Add(-1) }
}

// Expects reports whether somebody waits for an answer, see [Conn.Expect].
func (c *Conn) Expects() bool { return c.expected.Load() > 0 }

// Progress counts the frames of package copies, and the parts of long frames, that have come.
func (c *Conn) Progress() uint64 { return c.progress.Load() }

// Send queues an [Urgent] frame, see [Conn.SendIn].
func (c *Conn) Send(frame []byte) bool { return c.SendIn(Urgent, frame) }

// SendIn queues a frame, which nobody may change afterwards. It never blocks. It returns
// false if the connection has ended, or ends now because its queue is full.
func (c *Conn) SendIn(l Lane, frame []byte) bool {
	return c.queue(l, queued{frame: frame}, c.longest)
}

// Deliver is like [Conn.SendIn], but returns only when the frame has left, so that no later frame
// overtakes it. The frame does not count towards a full queue. No call of a [Handler] should wait for it.
func (c *Conn) Deliver(l Lane, frame []byte) bool { return c.deliver(c.ctx, l, frame) }

// deliver needs a ctx that ends with the connection.
func (c *Conn) deliver(ctx context.Context, l Lane, frame []byte) bool {
	left := make(chan struct{})
	if !c.queue(l, queued{frame: frame, left: left}, c.longestMessage()) {
		return false
	}
	select {
	case <-left:
		return true
	case <-ctx.Done():
		return false
	}
}

func (c *Conn) longestMessage() int {
	if c.longest == MaxFrame {
		return MaxMessage
	}
	return c.longest
}

func (c *Conn) queue(l Lane, q queued, longest int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
	case len(q.frame) == 0 || len(q.frame) > longest:
		c.closeLocked(fmt.Errorf("a frame of %d bytes: 1 to %d expected", len(q.frame), longest))
	case c.waiting.frames >= maxQueue || c.waiting.bytes+q.weight() > maxQueueBytes:
		c.closeLocked(ErrSlow)
	default:
		c.waiting.add(l, q)
		c.wakeLocked()
	}
	return !c.closed
}

// wakeLocked starts the writer. An idle connection has no goroutine for writing.
func (c *Conn) wakeLocked() {
	if !c.writing && !c.closed {
		c.writing = true
		c.writer.Go(c.write)
	}
}

// HasRoom reports whether few [Urgent] frames wait. A long run of them is sent only
// then, so that it neither fills the queue nor holds up the other lanes.
func (c *Conn) HasRoom() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.closed && c.waiting.hasRoom(Urgent)
}

// AwaitRoom waits until [Conn.HasRoom]. It returns false if the connection or ctx
// ends first. Any number of goroutines may wait, but no call of a [Handler] should.
func (c *Conn) AwaitRoom(ctx context.Context) bool { return c.await(ctx, Urgent) }

func (c *Conn) await(ctx context.Context, l Lane) bool {
	for {
		c.mu.Lock()
		if !c.closed && c.waiting.hasRoom(l) {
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
	c.waiting = schedule{} // it has no pace
	c.waiting.add(Urgent, queued{frame: append([]byte{kindBye}, plain(context.Cause(c.ctx).Error(), maxReason)...)})
	c.wakeLocked()
	c.closed = true
	c.late = time.AfterFunc(farewell, c.wire.kill)
}

// cut ends the connection without a word.
func (c *Conn) cut(reason error) {
	c.mu.Lock()
	c.end(reason)
	c.closed, c.waiting = true, schedule{}
	for _, t := range []*time.Timer{c.late, c.pause} {
		if t != nil {
			t.Stop()
		}
	}
	c.mu.Unlock()
	c.wire.kill()
}

func (c *Conn) write() {
	for frames := c.take(); frames != nil; frames = c.take() {
		if c.wire.send(frames) != nil {
			return // the reader gets the error too, and reports it
		}
	}
}

// take returns the next message. nil ends the writer.
func (c *Conn) take() [][]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.waiting.frames
	frames, pause := c.waiting.next(time.Now())
	if c.room != nil && c.waiting.frames < before {
		close(c.room)
		c.room = nil
	}
	if c.arrived > 0 && !c.closed {
		frames, c.arrived = slices.Insert(frames, 0, binary.AppendUvarint([]byte{kindArrived}, c.arrived)), 0
	}
	switch c.writing = frames != nil; {
	case c.writing || pause == 0:
	case c.pause == nil:
		c.pause = time.AfterFunc(pause, c.wake)
	default:
		c.pause.Reset(pause)
	}
	return frames
}

func (c *Conn) wake() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wakeLocked()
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
			switch {
			case len(frame) == 0:
			case frame[0] == kindBye:
				return fmt.Errorf("%s ended the connection: %s", c.peer.Name, plain(string(frame[1:]), maxReason))
			case c.ctx.Err() != nil: // a leaf whose rights are gone must not be heard any more
			case frame[0] == kindMark, frame[0] == kindArrived:
				c.keepPace(frame)
			default:
				c.hand(frame, h, own)
			}
		}
	}
}

func (c *Conn) hand(frame []byte, h Handler, own func(c *Conn, frame []byte)) {
	whole, err := c.arriving.add(frame)
	if len(whole) == 0 || whole[0] >= FirstCopies {
		c.progress.Add(1)
	}
	switch {
	case err != nil:
		c.Close(err)
	case len(whole) == 0:
	case whole[0] >= FirstLease:
		h.Received(c, whole)
	default:
		own(c, whole)
	}
}

// keepPace acts on a frame of kindMark or kindArrived.
func (c *Conn) keepPace(frame []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if marks, _ := binary.Uvarint(frame[1:]); frame[0] == kindMark {
		c.arrived++
	} else if err := c.waiting.pace.Arrived(marks, time.Now()); err != nil {
		c.closeLocked(err)
	}
	if c.arrived > 0 || c.waiting.frames > 0 {
		c.wakeLocked()
	}
}

// Package transfer streams bodies over a connection that also carries urgent frames: between
// members, and from a parent to a leaf. A body may be huge, and may pause for minutes.
//
// Three limits keep bodies out of the way:
//
//   - The reader of a body grants a window, which bounds what it holds unread (in.go).
//   - All bodies together have only as much on the way as the network delivers in little more
//     than a round trip, so no queue builds up in front of an urgent frame (pace.go). A leaf's
//     link applies this [Pace] to all its frames.
//   - A frame is handed to the connection only when nearly nothing else waits there.
//
// wire.go has the frames.
package transfer

import (
	"errors"
	"io"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	// mostBodies bounds the bodies that one end has opened, and likewise those that it is given.
	mostBodies = 512
	// mostNotices is more than the bodies of a connection can let wait.
	mostNotices = 32 * mostBodies
)

var (
	// ErrNoBody says that the other end cannot open the body.
	ErrNoBody = errors.New("the other node does not have the body")

	errCut = errors.New("the body from the other node ends in the middle")
)

// A Conn carries frames in order, and ends if it loses one.
type Conn interface {
	// AwaitLull waits until a frame of 32 KiB would not keep others waiting. It returns false if
	// the connection ends first.
	AwaitLull() bool
	Send(frame []byte) bool
}

// A Request names a body, and the first byte that is wanted.
type Request struct {
	Key    registry.Key
	ID     string
	Offset int64
}

// Options configure a [Mux].
type Options struct {
	Conn Conn
	Kind byte         // the first byte of all frames
	Go   func(func()) // starts a goroutine
	// Open answers the other end's [Mux.Open], in a goroutine of its own. Closing the body must
	// end a Read. nil: this end has no bodies.
	Open func(Request) (io.ReadCloser, error)
	// Paced says that Conn has a [Pace] for all its frames. Both ends must agree.
	Paced bool
	// Pack may compress the frame with a piece of a body that was opened. One that is given is
	// private, and its compressed size would tell of its content. nil: no frame is compressed.
	Pack func(frame []byte) []byte
}

// A Mux is one end of the transfers on one connection. It runs no goroutine while there are none.
type Mux struct {
	opts  Options
	slots chan struct{} // has a value for each body that this end has opened, until its end arrives
	ended chan struct{} // closed by Close

	mu       sync.Mutex // protects the fields below, and those of the flows
	closed   bool
	lastID   uint64
	inflows  map[uint64]*inflow
	outflows map[uint64]*outflow
	given    int // how many of outflows come from Give

	writing bool
	arrived int        // the pieces that have come, and of which the other end has not heard
	notices [][]byte   // frames without bytes of a body, which go first
	turns   []*outflow // those that have a piece to send
	pace    Pace
}

// New returns a Mux that must be closed when its connection has ended.
func New(o Options) *Mux {
	return &Mux{opts: o, slots: make(chan struct{}, mostBodies), ended: make(chan struct{}),
		inflows: map[uint64]*inflow{}, outflows: map[uint64]*outflow{}, pace: NewPace(firstPace)}
}

// Close breaks off all transfers. It does not wait for their goroutines.
func (m *Mux) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return
	}
	m.closed, m.notices, m.turns = true, nil, nil
	close(m.ended)
	for _, in := range m.inflows {
		in.finishLocked(errCut)
	}
	for _, out := range m.outflows {
		out.stopLocked()
	}
}

// Receive acts on a frame of [Options.Kind], which it keeps. It never waits. After an error the
// caller must end the connection.
func (m *Mux) Receive(data []byte) error {
	f, err := parseFrame(data)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.closed:
	case len(m.notices) > mostNotices:
		return errors.New("the other end asks for bodies, and does not read the answers")
	case f.op == opOpen:
		return m.answerLocked(f)
	case f.op == opGrant, f.op == opStop:
		m.steerLocked(f)
	case f.op == opArrived:
		defer m.wakeLocked()
		return m.pace.Arrived(f.number, time.Now())
	case f.op == opBegun, f.op == opPiece, f.op == opEnd:
		return m.takeLocked(f)
	}
	return nil
}

func (m *Mux) notifyLocked(f frame) {
	if !m.closed {
		m.notices = append(m.notices, appendFrame(nil, m.opts.Kind, f))
		m.wakeLocked()
	}
}

// wakeLocked starts the writer if it has something to do.
func (m *Mux) wakeLocked() {
	if !m.writing && m.hasFrameLocked() {
		m.writing = true
		m.opts.Go(m.write)
	}
}

func (m *Mux) hasFrameLocked() bool {
	hasNotice, hasPiece := m.arrived > 0 || len(m.notices) > 0, len(m.turns) > 0 && m.pace.Allows()
	return !m.closed && (hasNotice || hasPiece)
}

func (m *Mux) write() {
	for m.opts.Conn.AwaitLull() {
		data := m.next()
		if data == nil {
			return
		}
		if !m.opts.Conn.Send(data) {
			break
		}
	}
	m.Close()
}

// next returns the next frame to send. nil ends the writer.
func (m *Mux) next() (data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch m.writing = m.hasFrameLocked(); {
	case !m.writing:
	case m.arrived > 0:
		data, m.arrived = appendFrame(nil, m.opts.Kind, frame{op: opArrived, number: uint64(m.arrived)}), 0
	case len(m.notices) > 0:
		data = shift(&m.notices)
	default:
		out := shift(&m.turns)
		data, out.piece = out.piece, nil
		if out.changed.Signal(); !m.opts.Paced {
			m.pace.Sent(len(data), time.Now())
		}
	}
	return data
}

// shift takes the first element off a list.
func shift[T any](list *[]T) T {
	first := (*list)[0]
	clear((*list)[:1])
	if *list = (*list)[1:]; len(*list) == 0 {
		*list = nil
	}
	return first
}

package transport

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// maxMessage is the longest frame together with the frames that may be packed
// with it.
const maxMessage = maxWhole + packBytes

// A Stream carries frames between two nodes. Its methods are safe for
// concurrent use.
type Stream struct {
	transport *Transport
	local     net.Addr
	remote    net.Addr
	address   string // the address that was dialed; "": the stream was accepted
	said      []byte // what this end said first
	hello     []byte // what the peer said first
	keys      [][]byte
	certified []byte
	kill      func() // ends the link at once
	link      interface {
		SendMsg(m any) error
		RecvMsg(m any) error
	}
	wake    chan struct{} // signals that there is something for the writer
	shrunk  chan struct{} // signals that the writer has sent something
	lulled  chan struct{} // likewise, for AwaitLull
	ended   chan struct{} // closed when nothing more will be received
	written chan struct{} // closed when the writer has ended
	long    sync.Once     // so that only the first frame that is too long is logged

	mu       sync.Mutex // protects the fields below
	queue    [][]byte   // not yet taken by the writer
	frames   int        // in the queue or with the writer
	bytes    int        // of these frames
	dropping bool       // new frames are dropped until these are sent
	up       bool       // both ends have said hello
	closing  *time.Timer
	cause    error // why this end killed the stream
}

func (t *Transport) newStream(remote net.Addr, address string, kill func()) *Stream {
	return &Stream{
		transport: t,
		remote:    remote,
		address:   address,
		kill:      kill,
		wake:      make(chan struct{}, 1),
		shrunk:    make(chan struct{}, 1),
		lulled:    make(chan struct{}, 1),
		ended:     make(chan struct{}),
		written:   make(chan struct{}),
	}
}

// Hello returns what the peer said first. The caller must not change it.
func (s *Stream) Hello() []byte { return s.hello }

// Said returns what this end said first. The caller must not change it.
func (s *Stream) Said() []byte { return s.said }

// Keys returns the keys that both ends had in the handshake. The caller must
// not change them.
func (s *Stream) Keys() [][]byte { return s.keys }

// PublicKey returns the key in the peer's certificate, or nil. It proves something
// only with [Options.TLS]. The caller must not change it.
func (s *Stream) PublicKey() []byte { return s.certified }

// Dialed reports whether this end opened the stream.
func (s *Stream) Dialed() bool { return s.address != "" }

// Address returns the address that Dial was called with, or "" for an accepted
// stream.
func (s *Stream) Address() string { return s.address }

// RemoteAddr returns the peer's address on this connection.
func (s *Stream) RemoteAddr() net.Addr { return s.remote }

// LocalAddr returns the address of this end.
func (s *Stream) LocalAddr() net.Addr { return s.local }

// Send queues a frame. The caller must not change the frame afterwards, and may
// send the same one on other streams. Send never blocks. It returns false if it
// dropped the frame: because the queue is full, or was full and is not empty
// yet, because the stream is closed, or because the frame is longer than
// MaxFrame.
func (s *Stream) Send(frame []byte) bool { return s.send(frame, MaxFrame) }

// SendWhole is like Send, for a frame that cannot be divided and may have up to
// 32 MiB.
func (s *Stream) SendWhole(frame []byte) bool { return s.send(frame, maxWhole) }

// weight returns what a frame takes of the queue. A longer one must leave room
// for those that follow it, or each would overflow the queue.
func weight(frame []byte) int { return min(len(frame), MaxFrame) }

func (s *Stream) send(frame []byte, most int) bool {
	if len(frame) > most {
		s.long.Do(func() {
			s.transport.options.Logger.Error("frame dropped: too long", "peer", s.remote, "bytes", len(frame), "most", most)
		})
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing != nil || s.cause != nil || s.dropping {
		return false
	}
	if s.frames == maxQueue || s.bytes+weight(frame) > maxQueueBytes {
		s.dropping = true
		return false
	}
	s.frames++
	s.bytes += weight(frame)
	s.queue = append(s.queue, frame)
	signal(s.wake)
	return true
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Close ends the stream within 1 s. Frames that either end has already sent
// still arrive, if that is possible in this time. Close does not wait for the
// end, which Closed reports.
func (s *Stream) Close() {
	s.mu.Lock()
	if s.closing == nil && s.up {
		s.closing = time.AfterFunc(closeWithin, func() { s.fail(errSlow) })
		signal(s.wake)
	}
	up := s.up
	s.mu.Unlock()
	if !up {
		s.fail(ErrClosed)
	}
}

// fail ends the stream at once. Only the first cause counts.
func (s *Stream) fail(cause error) {
	s.mu.Lock()
	if s.cause == nil {
		s.cause = cause
	}
	s.mu.Unlock()
	s.kill()
}

// because returns why the stream ended. err is gRPC's error, which matters only
// if this end did not end the stream itself.
func (s *Stream) because(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cause != nil {
		return s.cause
	}
	switch err {
	case nil:
		return errors.New("the peer sent more after its last message")
	case io.EOF:
		return fmt.Errorf("the peer ended the stream without a word: %w", io.ErrUnexpectedEOF)
	}
	st := status.Convert(err)
	switch st.Code() {
	case codes.ResourceExhausted, codes.FailedPrecondition:
		return fmt.Errorf("%w: %s", errRefused, st.Message())
	case codes.Unimplemented:
		return fmt.Errorf("%w: %s", ErrNotAPeer, st.Message())
	}
	return fmt.Errorf("connection lost: %s", st.Message())
}

// open exchanges hellos with the peer, and then calls Opened.
func (s *Stream) open() error {
	s.said = s.transport.options.Hello()
	if len(s.said) > maxHello {
		return fmt.Errorf("the hello of this node has %d bytes: at most %d", len(s.said), maxHello)
	}
	late := time.AfterFunc(setupTimeout, func() { s.fail(errNoHello) })
	defer late.Stop()
	// If this fails, RecvMsg returns an error that says why.
	s.link.SendMsg(&[][]byte{s.said})
	var first [][]byte
	if err := s.link.RecvMsg(&first); err != nil {
		return s.because(err)
	}
	if len(first) != 1 || len(first[0]) > maxHello {
		return fmt.Errorf("%w: no hello of at most %d bytes came first", ErrNotAPeer, maxHello)
	}
	s.mu.Lock()
	s.hello, s.up = first[0], s.cause == nil
	cause := s.cause
	s.mu.Unlock()
	if cause != nil {
		return cause
	}
	late.Stop()
	s.transport.options.Opened(s)
	return nil
}

// serve runs an open stream until it ends, and calls Closed.
func (s *Stream) serve() error {
	go s.write()
	err := s.receive()
	if err != nil {
		s.kill()
	}
	<-s.written
	s.mu.Lock()
	if s.closing != nil {
		s.closing.Stop()
	}
	s.mu.Unlock()
	s.transport.options.Closed(s, err)
	return err
}

// receive passes on frames until both directions of the stream have ended.
//
// A message without frames is the last one of its sender. The end that receives
// it closes its own direction too. When the end that dialed has sent and
// received a last message, it ends its half of the gRPC call. Only then does
// the other end finish the call. So each end knows that everything it sent has
// arrived.
func (s *Stream) receive() error {
	defer close(s.ended)
	for {
		var frames [][]byte
		if err := s.link.RecvMsg(&frames); err != nil {
			return s.because(err)
		}
		if len(frames) == 0 {
			s.Close()
			<-s.written
			return s.finish()
		}
		for _, frame := range frames {
			s.transport.options.Received(s, frame)
		}
	}
}

// finish ends a call after both ends have sent their last message.
func (s *Stream) finish() error {
	if c, ok := s.link.(grpc.ClientStream); ok {
		c.CloseSend()
	}
	err := s.link.RecvMsg(new([][]byte))
	if err == io.EOF {
		return nil
	}
	return s.because(err)
}

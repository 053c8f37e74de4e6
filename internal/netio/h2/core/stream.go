package core

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"

	"golang.org/x/net/http2"
)

// ErrReset says that the client or the server has reset a stream.
var ErrReset = errors.New("the stream was reset")

// A Stream is one request and its answer.
type Stream struct {
	Request
	// Watcher is told when the stream has more to read, has sent all that was queued, or has ended. It may be nil.
	Watcher interface{ Changed() }

	conn *Conn
	id   uint32
	err  error // why it is closed

	inflow      inflow
	inbox       inbox
	unreceived  int64 // of Content-Length; -1: there is none
	received    bool  // the request is whole
	abandoned   bool  // the client has ended the request early, because it has seen the answer
	expects     bool  // the client waits for 100 Continue
	wide        bool  // it has wideWindow
	hasTrailers bool  // the head has announced some

	answered  bool  // the head was sent
	bodiless  bool  // the answer can have no body
	unwritten int64 // of Content-Length; -1: there is none
	window    window
	queued    []byte
	turn      int // the bytes of its present turn
	lastFrame place
}

func newStream(c *Conn, id uint32, b *block) *Stream {
	return &Stream{Request: b.request(), conn: c, id: id, inflow: inflow{room: defaultWindow}, window: c.initialWindow,
		unreceived: b.length, received: b.endsStream, expects: b.expects, hasTrailers: b.announcesTrailers}
}

// receiveData returns how many bytes it has kept.
func (s *Stream) receiveData(f *http2.DataFrame) int {
	data := f.Data()
	switch {
	case !s.inflow.take(int(f.Length)):
		s.conn.reset(s.id, http2.ErrCodeFlowControl)
	case s.answered && f.StreamEnded() && int64(len(data)) < s.unreceived: // as curl does; a reset would cost it the rest of the answer
		s.abandoned = true
	case !fitsLength(s.unreceived, len(data), f.StreamEnded()):
		s.conn.reset(s.id, http2.ErrCodeProtocol)
	default:
		s.inbox.write(data)
		s.unreceived, s.received = max(s.unreceived-int64(len(data)), -1), f.StreamEnded()
		s.free(int(f.Length) - len(data))
		s.notify()
		return len(data)
	}
	return 0
}

// fitsLength reports whether n further bytes agree with what is left of a Content-Length.
func fitsLength(left int64, n int, last bool) bool {
	return left < 0 || int64(n) == left || int64(n) < left && !last
}

func (s *Stream) receiveTrailers(b *block) {
	if !b.isTrailers() || !fitsLength(s.unreceived, 0, true) {
		s.conn.reset(s.id, http2.ErrCodeProtocol)
		return
	}
	if s.received = true; s.hasTrailers {
		s.Trailers = bytes.Clone(b.lines)
	}
	s.notify()
}

// TryRead reads the body of the request. It returns 0 and no error if nothing has come.
func (s *Stream) TryRead(b []byte) (int, error) {
	switch {
	case s.err != nil:
		return 0, s.err
	case s.received && s.inbox.size == 0:
		return 0, io.EOF
	case s.expects && !s.answered:
		s.expects = false
		s.conn.out.headers(s.id, s.conn.encoder.appendStatus(nil, []byte("100")))
	}
	n := s.inbox.read(b)
	s.conn.inflow.free(n, 0, &s.conn.out)
	more := 0
	if !s.wide && !s.received && n > 0 && s.conn.wide < mostWide {
		s.wide, more = true, wideWindow-defaultWindow
		s.conn.wide++
	}
	s.free(n + more)
	return n, nil
}

// Sized returns the length of a body without Content-Length, if all of it waits to be read. mayCome says that more can come without a read.
func (s *Stream) Sized() (length int, known, mayCome bool) {
	if s.err != nil || s.hasTrailers {
		return 0, false, false
	}
	return s.inbox.size, s.received, !s.received && !s.expects && s.inflow.room > 0
}

func (s *Stream) free(n int) {
	if !s.received {
		s.inflow.free(n, s.id, &s.conn.out)
	}
}

// Send queues the next part of an answer of HTTP/1.1, without chunks. The first part must have the whole head.
// Until [Stream.Queued] is 0, the caller must neither change b nor send more.
func (s *Stream) Send(b []byte) {
	if s.err != nil {
		return
	}
	c := s.conn
	if !s.answered {
		b = s.sendHead(b)
	}
	switch c.budget.earnStep(); {
	case len(b) == 0 || s.bodiless:
	case !fitsLength(s.unwritten, len(b), false):
		s.Reset()
	default:
		s.queued, s.unwritten = b, max(s.unwritten-int64(len(b)), -1)
		c.senders = append(c.senders, s)
		c.sendInTurns()
	}
}

func (s *Stream) sendHead(answer []byte) (body []byte) {
	line, rest, _ := bytes.Cut(answer, []byte("\n"))
	status := line[len("HTTP/1.1 "):][:3]
	block := s.conn.encoder.appendStatus(make([]byte, 0, 512), status)
	block, body, s.unwritten = s.conn.encoder.appendFields(block, rest)
	s.answered, s.lastFrame = true, s.conn.out.headers(s.id, block)
	if s.Method == http.MethodHead || string(status) == "204" || string(status) == "304" {
		s.bodiless, s.unwritten = true, 0
	}
	return body
}

// Queued returns how many bytes of the answer wait for a window or a batch.
func (s *Stream) Queued() int { return len(s.queued) }

// Complete reports whether the answer has reached the length that its head gives.
func (s *Stream) Complete() bool { return s.answered && s.unwritten == 0 && len(s.queued) == 0 }

// Err returns why the stream has ended, or nil.
func (s *Stream) Err() error { return s.err }

// Reset ends the stream, so that the client sees an error.
func (s *Stream) Reset() {
	if s.err == nil {
		s.conn.reset(s.id, http2.ErrCodeInternal)
	}
}

// Finish says that the port has done with the stream. Unless the answer is whole, it resets the
// stream, so that the client cannot take half for all.
func (s *Stream) Finish() {
	c := s.conn
	switch {
	case s.err != nil:
	case !s.answered || s.unwritten > 0 || len(s.queued) > 0:
		s.Reset()
	default:
		c.out.endStream(s.id, s.lastFrame)
		if s.close(net.ErrClosed); !s.received && !s.abandoned {
			c.declineUpload(s.id)
		}
	}
	if c.running--; c.closing {
		c.TakeNoMore()
	}
}

func (s *Stream) close(why error) {
	c, same := s.conn, func(other *Stream) bool { return other == s }
	delete(c.streams, s.id)
	c.senders = slices.DeleteFunc(c.senders, same)
	if s.wide {
		c.wide--
	}
	c.inflow.free(s.inbox.size, 0, &c.out)
	s.err, s.inbox, s.queued = why, inbox{}, nil
	s.notify()
}

// HasWindow reports whether the client would take more of this stream.
func (s *Stream) HasWindow() bool { return s.window > 0 }

func (s *Stream) notify() {
	if s.Watcher != nil {
		s.Watcher.Changed()
	}
}

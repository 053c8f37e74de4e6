package h2

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// A Stream is one request and its answer. It implements [net.Conn], until the function that got it returns.
//
// Read returns the request as HTTP/1.1. Write takes the answer as HTTP/1.1, with two differences: the first
// call must have the whole head, and the body has no chunks, since it ends with the stream.
// "100 Continue" is sent when the body of the request is first read.
//
// The deadlines of net/http end a stream even while nobody waits for the client. So they are
// in force only during a Read or a Write.
type Stream struct {
	conn    *conn
	w       http.ResponseWriter
	r       *http.Request
	control http.ResponseController

	// These belong to the reader.
	asked   bool   // the head was made
	chunked bool   // further chunks follow
	unread  []byte // of the head or a chunk
	chunk   []byte // the memory of the last one

	// These belong to the writer.
	answered bool          // the head was written
	unsent   int64         // of the body; -1: its length is not known
	patience time.Duration // for each frame
	allowed  time.Time     // when the deadline for writing was set; zero: there is none

	mu      sync.Mutex // protects the fields below, and control from use after the end
	readBy  time.Time
	reading bool
	closed  bool
}

func newStream(c *conn, w http.ResponseWriter, r *http.Request) *Stream {
	return &Stream{conn: c, w: w, r: r, control: *http.NewResponseController(w), patience: c.limits.Write}
}

// Context ends when the client resets the stream, or the connection ends.
func (s *Stream) Context() context.Context { return s.r.Context() }

// GoAway makes the connection end after the streams that it has.
func (s *Stream) GoAway() { s.conn.goAway() }

// Read implements [net.Conn].
func (s *Stream) Read(b []byte) (n int, err error) {
	switch {
	case !s.asked:
		s.asked = true
		s.unread, err = s.appendRequest(b[:0:len(b)])
	case len(s.unread) > 0:
	case s.chunked:
		s.unread, err = s.readChunk(b)
	default:
		return s.readBody(b)
	}
	n = copy(b, s.unread)
	s.unread = s.unread[n:]
	return n, err
}

// appendRequest appends the head, and perhaps the first chunk.
func (s *Stream) appendRequest(dst []byte) (_ []byte, err error) {
	var first []byte
	s.chunked = s.r.ContentLength < 0
	if reads := s.r.Method == http.MethodGet || s.r.Method == http.MethodHead; reads && s.chunked {
		// Some clients end every request with an empty frame, which is no body.
		if first, err = s.readChunk(make([]byte, 1)); err != nil {
			return nil, err
		}
		if string(first) == lastChunk+"\r\n" {
			first = nil
		}
	}
	return append(appendRequestHead(dst, s.r, s.chunked || first != nil), first...), nil
}

// readChunk returns the next part of the body with its frame. It overwrites buffer.
func (s *Stream) readChunk(buffer []byte) ([]byte, error) {
	n, err := s.readBody(buffer)
	if err != nil && err != io.EOF {
		return nil, err
	}
	s.chunk = appendChunk(s.chunk[:0], buffer[:n])
	if err == io.EOF {
		s.chunked, s.chunk = false, appendLastChunk(s.chunk, s.r.Trailer)
	}
	return s.chunk, nil
}

func (s *Stream) readBody(b []byte) (int, error) {
	if !s.setReading(true) {
		return 0, net.ErrClosed
	}
	defer s.setReading(false)
	return s.r.Body.Read(b)
}

// setReading reports whether the stream is open.
func (s *Stream) setReading(reading bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reading = reading
	s.applyReadDeadlineLocked()
	return !s.closed
}

func (s *Stream) applyReadDeadlineLocked() {
	switch {
	case s.closed:
	case s.reading:
		_ = s.control.SetReadDeadline(s.readBy) // HTTP/2 supports it
	default:
		_ = s.control.SetReadDeadline(time.Time{})
	}
}

// SetReadDeadline implements [net.Conn].
func (s *Stream) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readBy = t; s.reading {
		s.applyReadDeadlineLocked()
	}
	return nil
}

// Write implements [net.Conn]. It sends at once, except that the end of a body waits for the end of the stream.
func (s *Stream) Write(b []byte) (int, error) {
	if err := s.Context().Err(); err != nil {
		return 0, err
	}
	body := b
	if !s.answered {
		s.answered = true
		body, s.unsent = writeHead(s.w, b, s.r.Method)
	}
	for len(body) > 0 && s.unsent != 0 {
		s.allowFrame()
		n, err := s.w.Write(body[:min(len(body), frameSize)])
		if err != nil {
			return 0, err
		}
		if body = body[n:]; s.unsent > 0 {
			s.unsent = max(s.unsent-int64(n), 0)
		}
	}
	if s.unsent == 0 {
		return len(b), nil
	}
	err := s.control.Flush()
	if !s.allowed.IsZero() {
		s.allowed = time.Time{}
		_ = s.control.SetWriteDeadline(time.Time{}) // HTTP/2 supports it
	}
	return len(b), err
}

// allowFrame gives the client its time for the next frame, unless that would move the deadline by little.
func (s *Stream) allowFrame() {
	if now := time.Now(); now.Sub(s.allowed) > s.patience/32 {
		s.allowed = now
		_ = s.control.SetWriteDeadline(now.Add(s.patience)) // HTTP/2 supports it
	}
}

// SetWriteDeadline gives the client the time from now until t for each frame, and not for a whole Write:
// the streams of a connection share its bandwidth. Only the writer may call it, and t must lie ahead.
func (s *Stream) SetWriteDeadline(t time.Time) error {
	s.patience = time.Until(t)
	return nil
}

// SetDeadline sets both deadlines.
func (s *Stream) SetDeadline(t time.Time) error {
	_ = s.SetReadDeadline(t) // it does not fail
	return s.SetWriteDeadline(t)
}

// Close resets the stream, so the client sees an error. A whole answer needs no Close.
func (s *Stream) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		_ = s.control.SetWriteDeadline(time.Unix(1, 0)) // this resets it from any goroutine
	}
	return nil
}

// end reports whether the answer is whole, and the client still there.
func (s *Stream) end() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	whole := !s.closed && s.answered && s.unsent <= 0
	s.closed = true
	return whole && s.Context().Err() == nil
}

// LocalAddr implements [net.Conn].
func (s *Stream) LocalAddr() net.Addr { return s.conn.wire.LocalAddr() }

// RemoteAddr implements [net.Conn].
func (s *Stream) RemoteAddr() net.Addr { return s.conn.wire.RemoteAddr() }

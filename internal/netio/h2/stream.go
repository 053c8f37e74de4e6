package h2

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/netio/h2/core"
)

const lastChunk = "0\r\n"

// lengthWithin is how long a request without Content-Length waits for the end of a short body. Many applications read no other.
const lengthWithin = 500 * time.Millisecond

// A Stream is one request and its answer. It implements [net.Conn], until the function that got it returns.
//
// Read returns the request as HTTP/1.1. Write takes the answer as HTTP/1.1, with two differences: the first
// call must have the whole head, and the body has no chunks, since it ends with the stream.
// "100 Continue" is sent when the body of the request is first read. One goroutine may read while another writes.
type Stream struct {
	conn *conn

	// These belong to the reader.
	asked   bool   // the head was made
	chunked bool   // further chunks follow
	unread  []byte // of the head or a chunk
	chunk   []byte // the memory of the last one

	patience time.Duration // for each frame; it belongs to the writer

	// The connection's lock protects these.
	core    *core.Stream
	changed sync.Cond
	readBy  time.Time
	readFor time.Duration   // the longest time that the port has given a read; 0: it has ended the reading
	ctx     context.Context // nil: nobody has asked for it
	cancel  context.CancelFunc
}

func newStream(c *conn, of *core.Stream) *Stream {
	s := &Stream{conn: c, core: of, chunked: of.Unsized, patience: c.limits.Write}
	s.changed.L, of.Watcher = &c.mu, (*watcher)(s)
	return s
}

// A watcher is a stream as the core sees it, which holds the lock.
type watcher Stream

func (w *watcher) Changed() {
	if w.changed.Broadcast(); w.cancel != nil && w.core.Err() != nil {
		w.cancel()
	}
}

func (s *Stream) serve() {
	c := s.conn
	defer c.finish(s.core)
	c.mu.Lock()
	c.unbegun--
	reset := s.core.Err() != nil
	c.mu.Unlock()
	switch {
	case reset:
	case s.core.Refusal != nil:
		s.refuse(s.core.Refusal)
	default:
		c.answer(s)
	}
}

func (s *Stream) refuse(why *core.Refusal) {
	const answer = "HTTP/1.1 %d \r\nDate: %s\r\nContent-Type: text/plain; charset=utf-8\r\n\r\nedgecache: %s\n"
	_, _ = fmt.Fprintf(s, answer, why.Status, time.Now().UTC().Format(http.TimeFormat), why.Reason) // the client may be gone
}

// Context ends when the stream does, for example because the client has reset it.
func (s *Stream) Context() context.Context {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if s.ctx == nil {
		s.ctx, s.cancel = context.WithCancel(context.Background())
		s.core.Watcher.Changed()
	}
	return s.ctx
}

// GoAway makes the connection end after the streams that it has, and those that are on their way.
func (s *Stream) GoAway() {
	s.conn.mu.Lock()
	defer s.conn.unlock()
	s.conn.warnLocked()
}

// LeaveWhenQuiet is GoAway at the next moment without a stream, see [departure].
// If such a moment does not come soon, a later call is GoAway.
func (s *Stream) LeaveWhenQuiet() {
	c := s.conn
	c.mu.Lock()
	defer c.unlock()
	if c.departure == nil {
		c.departure = depart(c)
	} else if c.departure.overdue() {
		c.warnLocked()
	}
}

// Read implements [net.Conn].
func (s *Stream) Read(b []byte) (n int, err error) {
	switch {
	case !s.asked:
		s.unread, err = s.readHead()
		s.asked = err == nil
	case len(s.unread) > 0 || len(b) == 0:
	case s.chunked:
		s.unread, err = s.readChunk(b)
	default:
		return s.readBody(b)
	}
	n = copy(b, s.unread)
	s.unread = s.unread[n:]
	return n, err
}

// readHead returns the head, and perhaps the first chunk.
func (s *Stream) readHead() (head []byte, err error) {
	var first []byte
	if reads := s.core.Method == http.MethodGet || s.core.Method == http.MethodHead; reads && s.chunked {
		// Some clients end every request with an empty frame, which is no body.
		if first, err = s.readChunk(make([]byte, 1)); err != nil {
			return nil, err
		}
		if string(first) == lastChunk+"\r\n" {
			first = nil
		}
	} else if s.chunked {
		if length, known := s.awaitLength(); known {
			s.chunked = false
			return fmt.Appendf(s.core.Head, "Content-Length: %d\r\n\r\n", length), nil
		}
	}
	if head = s.core.Head; s.chunked || first != nil {
		head = append(head, "Transfer-Encoding: chunked\r\n"...)
	}
	return append(append(head, "\r\n"...), first...), nil
}

// awaitLength returns the length of a body that ends soon, and within the first window.
func (s *Stream) awaitLength() (length int, known bool) {
	s.conn.mu.Lock()
	defer s.conn.unlock()
	for until := time.Now().Add(lengthWithin); ; s.waitLocked(until) {
		length, known, mayCome := s.core.Sized()
		if !mayCome || time.Until(until) <= 0 {
			return length, known
		}
	}
}

// readChunk returns the next part of the body with its frame. It overwrites buffer.
func (s *Stream) readChunk(buffer []byte) ([]byte, error) {
	switch n, err := s.readBody(buffer); err {
	case nil:
		s.chunk = strconv.AppendInt(slices.Grow(s.chunk[:0], n+16), int64(n), 16)
		s.chunk = append(append(s.chunk, "\r\n"...), buffer[:n]...)
	case io.EOF:
		s.chunked, s.chunk = false, append(append(s.chunk[:0], lastChunk...), s.core.Trailers...)
	default:
		return nil, err
	}
	return append(s.chunk, "\r\n"...), nil
}

func (s *Stream) readBody(b []byte) (int, error) {
	s.conn.mu.Lock()
	defer s.conn.unlock()
	for by := s.readByLocked(); by.IsZero() || time.Until(by) > 0; by = s.readByLocked() {
		if n, err := s.core.TryRead(b); n > 0 || err != nil {
			return n, err
		}
		s.awaitBodyLocked(by)
	}
	return 0, os.ErrDeadlineExceeded
}

// awaitBodyLocked counts the client if even the head waits for the body, because the port has seen no request yet.
func (s *Stream) awaitBodyLocked(deadline time.Time) {
	if !s.asked {
		client := s.conn.limits.Stalls.Client(s)
		client.Wait(s.conn.limits.Header + len(s.core.Head))
		defer client.Done(0)
	}
	s.waitLocked(deadline)
}

// readByLocked puts the deadline off while other uploads move. The client decides whose turn it is on a slow link.
func (s *Stream) readByLocked() time.Time {
	if moving := s.conn.steppedAt.Add(s.readFor); s.readFor > 0 && moving.After(s.readBy) {
		return moving
	}
	return s.readBy
}

// waitLocked waits for a change, or until a deadline, which may be zero.
func (s *Stream) waitLocked(deadline time.Time) {
	if s.conn.flushSoonLocked(); !deadline.IsZero() {
		defer time.AfterFunc(time.Until(deadline), s.wake).Stop()
	}
	s.changed.Wait()
}

func (s *Stream) wake() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.changed.Broadcast()
}

// SetReadDeadline implements [net.Conn]. A deadline that lies ahead is put off while the uploads of the connection move.
func (s *Stream) SetReadDeadline(t time.Time) error {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if left := time.Until(t); left > 0 {
		s.readBy, s.readFor = t, max(s.readFor, left)
	} else {
		s.readBy, s.readFor = t, 0
	}
	s.changed.Broadcast()
	return nil
}

// Write implements [net.Conn]. It sends at once, except that the end of a body waits for the end of the stream.
func (s *Stream) Write(b []byte) (int, error) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.core.Send(b)
	err := s.awaitSentLocked()
	if err != nil || !s.core.Complete() {
		s.conn.flushSoonLocked()
	}
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

// awaitSentLocked resets the stream after a period of its patience in which the client has taken less than a frame of it.
// A stream that has only waited for its turn goes on, unless the client has taken no frame of any other either.
func (s *Stream) awaitSentLocked() error {
	for s.core.Queued() > 0 {
		goal, deadline := max(s.core.Queued()-core.FrameSize, 0), time.Now().Add(s.patience)
		before, _ := s.conn.core.Moved()
		hadWindow := s.core.HasWindow()
		for s.core.Queued() > 0 && time.Until(deadline) > 0 {
			s.waitLocked(deadline)
		}
		sent, _ := s.conn.core.Moved()
		awaitsTurn := (hadWindow || s.core.HasWindow()) && sent-before >= core.FrameSize
		if s.core.Queued() > goal && !awaitsTurn {
			s.core.Reset()
			return os.ErrDeadlineExceeded
		}
	}
	return s.core.Err()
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
	s.conn.mu.Lock()
	defer s.conn.unlock()
	s.core.Reset()
	return nil
}

// LocalAddr implements [net.Conn].
func (s *Stream) LocalAddr() net.Addr { return s.conn.wire.LocalAddr() }

// RemoteAddr implements [net.Conn].
func (s *Stream) RemoteAddr() net.Addr { return s.conn.wire.RemoteAddr() }

package server

import (
	"errors"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/mirror/bodies"
)

// A socket holds few unsent bytes, so that clients which do not read cost little. For a large file, the
// many wake-ups double the CPU time. So that limit is lifted once a client has taken provenBytes.
const provenBytes = 2 << 20

// A fileSender sends the spans of one body with sendfile(2).
type fileSender struct {
	*conn
	socket        syscall.RawConn
	total         int64
	lowWater      int // the limit to restore; 0: it was not lifted
	span          bodies.Span
	mayHaveWaited bool // since the span was checked
	file          syscall.RawConn
	at, end       int64 // in the file
	stepEnds      int64 // the offset at which the client has earned more time
	socketFD      int
	lastError     error
}

// newFileSender returns nil if the kernel cannot send to the connection.
func newFileSender(c *conn) *fileSender {
	if raw, ok := c.raw.(syscall.Conn); ok && c.wire == c.raw {
		if socket, err := raw.SyscallConn(); err == nil {
			return &fileSender{conn: c, socket: socket}
		}
	}
	return nil
}

// send sends c.out and a span of a file. It sets c.broken if the client has not taken them in time.
func (s *fileSender) send(span bodies.Span) (sent int64, err error) {
	if s.file, err = span.File.SyscallConn(); err != nil {
		return 0, err
	}
	if s.total >= provenBytes && s.lowWater == 0 {
		s.lowWater = s.swapLowWater(0)
	}
	s.at, s.end, s.lastError = span.At, span.At+span.Length, nil
	s.span, s.mayHaveWaited = span, false
	for s.at < s.end && s.lastError == nil && !s.broken {
		s.allowStep()
		s.stepEnds = min(s.at+writeStep, s.end)
		err := s.socket.Write(s.push)
		if s.lowWater != 0 && errors.Is(err, os.ErrDeadlineExceeded) { // a long queue wakes its writer only when a third is free
			_ = s.socket.Control(func(fd uintptr) { s.push(fd) })
		}
		s.broken = err != nil && s.at < s.stepEnds
	}
	sent = s.at - span.At
	s.total += sent
	s.countSent(int(sent))
	return sent, s.lastError
}

// push writes what the socket takes, and reports whether the step is over.
func (s *fileSender) push(fd uintptr) bool {
	if s.mayHaveWaited {
		if err := s.span.Recheck(); err != nil {
			s.lastError = err
			return true
		}
	}
	s.mayHaveWaited = true
	s.socketFD = int(fd)
	if err := s.file.Control(s.pushFrom); err != nil {
		s.lastError = err
	}
	return s.lastError != nil || s.at >= s.stepEnds
}

func (s *fileSender) pushFrom(file uintptr) {
	for s.at < s.end && s.lastError == nil {
		var n int
		var err error
		if len(s.out) > 0 { // the head leaves in one packet with the file
			n, err = unix.SendmsgN(s.socketFD, s.out, nil, nil, unix.MSG_MORE|unix.MSG_NOSIGNAL)
			s.out = s.out[:copy(s.out, s.out[max(n, 0):])]
		} else {
			n, err = unix.Sendfile(s.socketFD, int(file), &s.at, int(s.end-s.at))
		}
		switch {
		case err == unix.EAGAIN:
			return
		case err == nil && n == 0:
			s.lastError = io.ErrUnexpectedEOF
		case err != unix.EINTR:
			s.lastError = err
		}
	}
}

// swapLowWater sets the limit of unsent bytes, and returns the one before. 0 is the system's default.
func (s *fileSender) swapLowWater(bytes int) (before int) {
	_ = s.socket.Control(func(fd uintptr) { // it fails only on a closed connection
		before, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
	})
	return before
}

// close may be called on nil.
func (s *fileSender) close() {
	if s != nil && s.lowWater != 0 {
		s.swapLowWater(s.lowWater)
	}
}

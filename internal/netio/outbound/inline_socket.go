package outbound

import (
	"io"
	"net"
	"os"
	"syscall"
)

// An inlineSocket makes the system calls of a connection itself, so that its Read can be told not to wait.
// It has one Read and one Write at a time.
type inlineSocket struct {
	net.Conn
	raw     syscall.RawConn
	probing bool
	fd      uintptr // valid while probing

	in, out systemCall
}

// A systemCall has the argument and the results of a read or a write, because a closure would allocate for each.
type systemCall struct {
	call   func(fd uintptr, b []byte) (int, error)
	step   func(fd uintptr) bool // try
	buffer []byte
	n      int
	err    error
}

func newInlineSocket(tcp net.Conn) (s *inlineSocket, err error) {
	s = &inlineSocket{Conn: tcp}
	s.in.call, s.in.step = receive, s.in.try
	s.out.call, s.out.step = send, s.out.try
	s.raw, err = tcp.(syscall.Conn).SyscallConn()
	return s, err
}

// try reports whether the call need not wait.
func (c *systemCall) try(fd uintptr) (done bool) {
	for c.err = syscall.EINTR; c.err == syscall.EINTR; {
		c.n, c.err = c.call(fd, c.buffer)
	}
	return c.err != syscall.EAGAIN
}

// Read fails with [os.ErrDeadlineExceeded] if it is probing and nothing has come, because TLS goes on after
// that error. A real deadline in the past would not ask the system.
func (s *inlineSocket) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	var err error
	if s.in.buffer = b; !s.probing {
		err = s.raw.Read(s.in.step)
	} else if !s.in.try(s.fd) {
		err = os.ErrDeadlineExceeded
	}
	n, err := s.result("read", &s.in, err)
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

func (s *inlineSocket) Write(b []byte) (written int, err error) {
	for n := 0; written < len(b) && err == nil; written += n {
		s.out.buffer = b[written:]
		n, err = s.result("write", &s.out, s.raw.Write(s.out.step))
	}
	return written, err
}

// result ends a call with the errors that package net would have. waited is the error of the wait for the socket.
func (s *inlineSocket) result(op string, c *systemCall, waited error) (int, error) {
	c.buffer = nil
	if failed, ok := waited.(*net.OpError); ok {
		failed.Op = op
	}
	switch {
	case waited != nil:
		return 0, waited
	case c.err != nil:
		return 0, &net.OpError{Op: op, Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: os.NewSyscallError(op, c.err)}
	}
	return c.n, nil
}

package socket

import (
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A Conn is a TCP connection. It implements [net.Conn] and [syscall.Conn], and must be closed.
type Conn struct {
	poller  *poller
	fd      int
	remote  netip.AddrPort
	writing sync.Mutex // keeps the parts of one write together

	mu      sync.Mutex // protects the fields below; it comes before the locks of the poller
	changed sync.Cond
	in, out direction
	parked  func()
	timer   *time.Timer   // nil: no wait has had a deadline yet
	fires   time.Duration // when the timer does; 0: never
	id      int32         // 0: the socket is in no epoll set
	events  uint32        // for which it is there
	calls   int           // that use fd; the last one of a closed connection closes it
	closed  bool
	hungUp  bool // the peer has sent all, so a short read does not mean that the next one would wait
}

// A direction is reading or writing.
type direction struct {
	deadline time.Duration // since the poller's epoch; 0: none
	event    uint32
	ready    bool // a call may get on; epoll reports each change to that only once
}

func newConn(p *poller, fd int, remote netip.AddrPort) *Conn {
	c := &Conn{poller: p, fd: fd, remote: remote}
	c.in = direction{event: unix.EPOLLIN, ready: true}
	c.out = direction{event: unix.EPOLLOUT, ready: true}
	c.changed.L = &c.mu
	return c
}

// Read implements [net.Conn].
func (c *Conn) Read(b []byte) (int, error) { return c.read(b, true) }

// TryRead is Read, but returns [ErrWouldBlock] instead of waiting.
func (c *Conn) TryRead(b []byte) (int, error) { return c.read(b, false) }

func (c *Conn) read(b []byte, wait bool) (int, error) {
	for len(b) > 0 {
		if err := c.begin(&c.in, wait); err != nil {
			return 0, c.failure("read", err)
		}
		n, err := Receive(c.fd, b)
		c.mu.Lock()
		// By epoll(7), a short read has emptied a stream socket.
		emptied := err == unix.EAGAIN || 0 < n && n < len(b) && !c.hungUp
		c.endAndUnlock(&c.in, !emptied)
		switch {
		case err == unix.EAGAIN || err == unix.EINTR:
		case err != nil:
			return 0, c.failure("read", os.NewSyscallError("read", err))
		case n == 0:
			return 0, io.EOF
		default:
			return n, nil
		}
	}
	return 0, nil
}

// Write implements [net.Conn].
func (c *Conn) Write(b []byte) (int, error) {
	n, err := c.writeBuffers([][]byte{b})
	return int(n), err
}

// writeBuffers changes the elements of buffers, as [net.Buffers.WriteTo] does.
func (c *Conn) writeBuffers(buffers [][]byte) (written int64, err error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	for buffers = skip(buffers, 0); len(buffers) > 0; {
		if err := c.begin(&c.out, true); err != nil {
			return written, c.failure("write", err)
		}
		n, err := Send(c.fd, buffers)
		c.end(&c.out, err != unix.EAGAIN)
		if err != nil && err != unix.EAGAIN && err != unix.EINTR {
			return written, c.failure("write", os.NewSyscallError("write", err))
		}
		written += int64(n)
		buffers = skip(buffers, n)
	}
	return written, nil
}

// skip returns what follows the first n bytes. It does not begin with an empty buffer.
func skip(buffers [][]byte, n int) [][]byte {
	for len(buffers) > 0 && n >= len(buffers[0]) {
		n -= len(buffers[0])
		buffers = buffers[1:]
	}
	if len(buffers) > 0 {
		buffers[0] = buffers[0][n:]
	}
	return buffers
}

// Park returns at once. A worker calls then as soon as there may be something to read, or
// [Conn.Err] has an error. Only one function can be parked.
func (c *Conn) Park(then func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.parked = then
	c.wake()
}

// Go lets a worker run a job, which may block.
func (c *Conn) Go(job func()) { c.poller.add(job) }

// Err returns the error that a read would get because the connection is closed, or its deadline has passed.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refusal(&c.in)
}

// Close implements [net.Conn]. It does not wait for a system call that is under way.
func (c *Conn) Close() error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return c.failure("close", net.ErrClosed)
	}
	c.closed = true
	c.wake()
	c.calls++
	c.endAndUnlock(nil, false)
	return nil
}

// CloseWrite is that of [net.TCPConn].
func (c *Conn) CloseWrite() error {
	return c.control("shutdown", func(fd int) error { return unix.Shutdown(fd, unix.SHUT_WR) })
}

// SetLinger is that of [net.TCPConn], but Close never waits: any positive time counts as the default.
func (c *Conn) SetLinger(seconds int) error {
	var linger unix.Linger
	if seconds == 0 {
		linger.Onoff = 1
	}
	return c.control("setsockopt", func(fd int) error { return unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &linger) })
}

// LocalAddr implements [net.Conn]. The address of a closed connection is empty.
func (c *Conn) LocalAddr() net.Addr {
	var own syscall.Sockaddr
	_ = c.control("getsockname", func(fd int) (err error) {
		own, err = syscall.Getsockname(fd)
		return err
	})
	return net.TCPAddrFromAddrPort(addrOf(own))
}

// RemoteAddr implements [net.Conn].
func (c *Conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// SetDeadline implements [net.Conn].
func (c *Conn) SetDeadline(t time.Time) error { return c.setDeadline(t, &c.in, &c.out) }

// SetReadDeadline implements [net.Conn].
func (c *Conn) SetReadDeadline(t time.Time) error { return c.setDeadline(t, &c.in) }

// SetWriteDeadline implements [net.Conn].
func (c *Conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(t, &c.out) }

func (c *Conn) setDeadline(t time.Time, of ...*direction) error {
	var deadline time.Duration
	if !t.IsZero() {
		deadline = max(t.Sub(c.poller.epoch), 1)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return c.failure("set", net.ErrClosed)
	}
	for _, d := range of {
		d.deadline = deadline
	}
	c.wake()
	return nil
}

// SyscallConn implements [syscall.Conn].
func (c *Conn) SyscallConn() (syscall.RawConn, error) { return rawConn{c}, nil }

func (c *Conn) control(call string, f func(fd int) error) error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return c.failure(call, net.ErrClosed)
	}
	c.calls++
	c.mu.Unlock()
	defer c.end(nil, false)
	return c.failure(call, f(c.fd))
}

func (c *Conn) failure(op string, err error) error {
	if err == nil || err == ErrWouldBlock {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Addr: c.RemoteAddr(), Err: err}
}

// begin waits until a direction is ready, and keeps fd open until end. It clears ready before the
// system call, so that an event during the call is not lost.
func (c *Conn) begin(d *direction, wait bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		if err := c.refusal(d); err != nil {
			return err
		}
		if d.ready {
			d.ready = false
			c.calls++
			return nil
		}
		if !wait {
			return ErrWouldBlock
		}
		if err := c.subscribe(d); err != nil {
			return err
		}
		c.changed.Wait()
	}
}

// end ends a system call. If ready is set, the next one in that direction needs no event.
func (c *Conn) end(d *direction, ready bool) {
	c.mu.Lock()
	c.endAndUnlock(d, ready)
}

func (c *Conn) endAndUnlock(d *direction, ready bool) {
	if ready {
		d.ready = true
		c.wake()
	}
	c.calls--
	last := c.closed && c.calls == 0
	c.mu.Unlock()
	if last {
		c.destroy()
	}
}

// destroy needs no lock, because nothing changes the timer or the ID of a closed connection.
func (c *Conn) destroy() {
	if c.timer != nil {
		c.timer.Stop()
	}
	if c.id != 0 {
		c.poller.unregister(c.id)
	}
	closeSocket(c.fd)
	c.poller.release()
}

// refusal says why no call may begin in a direction. It needs the lock, as isTimed, wake and subscribe do.
func (c *Conn) refusal(d *direction) error {
	switch {
	case c.closed:
		return net.ErrClosed
	case !c.isTimed(d) && d.deadline <= time.Since(c.poller.epoch):
		return os.ErrDeadlineExceeded
	}
	return nil
}

// isTimed reports whether a direction has no deadline, or the timer fires by then. A timer that
// fires too early only costs a look, so a request need neither move it nor read the clock.
func (c *Conn) isTimed(d *direction) bool {
	return d.deadline == 0 || c.fires != 0 && c.fires <= d.deadline
}

// wake lets whoever waits look at the state again.
func (c *Conn) wake() {
	c.changed.Broadcast()
	if c.parked == nil {
		return
	}
	if !c.in.ready && c.refusal(&c.in) == nil {
		if c.subscribe(&c.in) == nil {
			return
		}
		c.in.deadline = 1 // the kernel has no room to watch the socket, so its time is up
	}
	c.poller.add(c.parked)
	c.parked = nil
}

// subscribe sees to it that wake is called when a direction gets ready, or its deadline passes.
func (c *Conn) subscribe(d *direction) error {
	if c.events&d.event == 0 {
		op := unix.EPOLL_CTL_MOD
		if c.events == 0 {
			op = unix.EPOLL_CTL_ADD
		}
		if c.id == 0 {
			c.id = c.poller.register(c)
		}
		events := c.events | d.event | unix.EPOLLRDHUP | unix.EPOLLET
		if err := unix.EpollCtl(c.poller.fd, op, c.fd, &unix.EpollEvent{Events: events, Fd: c.id}); err != nil {
			return os.NewSyscallError("epoll_ctl", err)
		}
		c.events = events
	}
	if c.isTimed(d) {
		return nil
	}
	c.fires = d.deadline
	left := d.deadline - time.Since(c.poller.epoch)
	if c.timer == nil {
		c.timer = time.AfterFunc(left, c.fire)
	} else {
		c.timer.Reset(left)
	}
	return nil
}

func (c *Conn) fire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fires = 0
	c.wake()
}

func (c *Conn) notify(events uint32) {
	const broken = unix.EPOLLHUP | unix.EPOLLERR
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hungUp = c.hungUp || events&(unix.EPOLLRDHUP|broken) != 0
	c.in.ready = c.in.ready || events&unix.EPOLLIN != 0 || c.hungUp
	c.out.ready = c.out.ready || events&(unix.EPOLLOUT|broken) != 0
	c.wake()
}

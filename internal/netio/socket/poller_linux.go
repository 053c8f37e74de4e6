package socket

import (
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// maxEvents is how many events one call takes from the kernel.
const maxEvents = 128

// A poller is an epoll set, and the workers of its connections.
type poller struct {
	queue
	fd    int
	file  *os.File  // owns fd
	epoch time.Time // deadlines count from it, on the monotonic clock

	mu     sync.Mutex      // protects the fields below
	conns  map[int32]*Conn // by an ID, because a late event could meet a new socket with the same descriptor
	lastID int32
	users  int // the listener and the open connections
}

// openPoller returns a poller that has one user.
func openPoller() (*poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	_ = unix.SetNonblock(fd, true) // for NewFile; if that does not poll the file, the deadline fails
	p := &poller{fd: fd, file: os.NewFile(uintptr(fd), "epoll"), epoch: time.Now(), conns: map[int32]*Conn{}, users: 1}
	if err := p.file.SetReadDeadline(time.Time{}); err != nil {
		_ = p.file.Close()
		return nil, err
	}
	go p.run()
	return p, nil
}

// retain adds a user, unless the last one has left.
func (p *poller) retain() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.users > 0 {
		p.users++
	}
	return p.users > 0
}

// release must be called without the lock of a connection, because the last call waits for run.
func (p *poller) release() {
	p.mu.Lock()
	p.users--
	last := p.users == 0
	p.mu.Unlock()
	if last {
		_ = p.file.Close()
		p.stop()
	}
}

// register returns the ID under which a connection gets its events, which is never 0.
func (p *poller) register(c *Conn) int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.lastID++; p.lastID == 0 || p.conns[p.lastID] != nil; {
		p.lastID++
	}
	p.conns[p.lastID] = c
	return p.lastID
}

func (p *poller) unregister(id int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, id)
}

// run passes events to the connections until the file is closed.
func (p *poller) run() {
	raw, _ := p.file.SyscallConn() // it fails only without a file
	var events [maxEvents]unix.EpollEvent
	var conns [maxEvents]*Conn
	_ = raw.Read(func(fd uintptr) bool {
		for {
			// Unlike the calls of a connection, this one goes through the scheduler. A program
			// that woke up without any such call might not preempt a handler that computes for long.
			n, err := unix.EpollWait(int(fd), events[:], 0)
			if err == unix.EINTR {
				continue
			}
			p.notify(events[:max(n, 0)], conns[:])
			if n < maxEvents {
				return false
			}
		}
	})
}

// notify uses conns as scratch space.
func (p *poller) notify(events []unix.EpollEvent, conns []*Conn) {
	p.mu.Lock()
	for i, e := range events {
		conns[i] = p.conns[e.Fd]
	}
	p.mu.Unlock()
	for i, e := range events {
		if c := conns[i]; c != nil {
			c.notify(e.Events)
			conns[i] = nil
		}
	}
}

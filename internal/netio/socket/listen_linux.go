package socket

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// These are the defaults of package net.
const (
	keepAliveSeconds = 15
	keepAliveProbes  = 9
)

// listenConfig sets keep-alive on the listener, from which connections inherit it. Package net
// would make four system calls for each connection.
func listenConfig() net.ListenConfig {
	config := net.ListenConfig{KeepAlive: -1, Control: keepAlive}
	config.SetMultipathTCP(false) // it makes each connection dearer, and older kernels refuse these options with it
	return config
}

// keepAlive ignores an option that the system refuses, as package net does.
func keepAlive(_, _ string, socket syscall.RawConn) error {
	return socket.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, keepAliveSeconds)
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, keepAliveSeconds)
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPCNT, keepAliveProbes)
	})
}

// A listener deals its connections out to its pollers in turn.
type listener struct {
	addr    net.Addr
	file    *os.File
	raw     syscall.RawConn
	pollers []*poller
	turn    atomic.Uint32
	closed  atomic.Bool
}

// adopt takes over the socket of a listener, because package net would add each connection to Go's poller.
func adopt(from *net.TCPListener) (net.Listener, error) {
	defer from.Close()
	fd, err := duplicate(from)
	if err != nil {
		return nil, err
	}
	// Connections inherit the first option. With the second, one is accepted together with its
	// request, or else after a second.
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT, 1)
	l := &listener{addr: from.Addr(), file: os.NewFile(uintptr(fd), "listener")}
	l.raw, _ = l.file.SyscallConn() // it fails only without a file
	for range Shards() {
		p, err := openPoller()
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
		l.pollers = append(l.pollers, p)
	}
	return l, nil
}

func duplicate(socket syscall.Conn) (fd int, err error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, err
	}
	closed := raw.Control(func(own uintptr) { fd, err = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, 0) })
	return fd, errors.Join(closed, os.NewSyscallError("fcntl", err))
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	var got accepted
	if l.raw.Read(got.try) != nil {
		return nil, l.failure(net.ErrClosed)
	}
	if got.err != nil {
		return nil, l.failure(os.NewSyscallError("accept4", got.err))
	}
	p := l.pollers[l.turn.Add(1)%uint32(len(l.pollers))]
	if !p.retain() {
		closeSocket(got.fd)
		return nil, l.failure(net.ErrClosed)
	}
	return newConn(p, got.fd, addrOf(got.from)), nil
}

// Close leaves the connections open. A poller ends with the last of its connections.
func (l *listener) Close() error {
	if l.closed.Swap(true) {
		return &net.OpError{Op: "close", Net: "tcp", Addr: l.addr, Err: net.ErrClosed}
	}
	err := l.file.Close()
	for _, p := range l.pollers {
		p.release()
	}
	return err
}

func (l *listener) failure(err error) error {
	return &net.OpError{Op: "accept", Net: "tcp", Addr: l.addr, Err: err}
}

type accepted struct {
	fd   int
	from syscall.Sockaddr
	err  error
}

func (a *accepted) try(listener uintptr) (done bool) {
	for {
		a.fd, a.from, a.err = syscall.Accept4(int(listener), syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC)
		if a.err != syscall.EINTR && a.err != syscall.ECONNABORTED {
			return a.err != syscall.EAGAIN
		}
	}
}

func addrOf(a syscall.Sockaddr) netip.AddrPort {
	switch a := a.(type) {
	case *syscall.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *syscall.SockaddrInet6:
		ip := netip.AddrFrom16(a.Addr)
		if a.ZoneId != 0 {
			ip = ip.WithZone(strconv.Itoa(int(a.ZoneId)))
		}
		return netip.AddrPortFrom(ip, uint16(a.Port))
	}
	return netip.AddrPort{}
}

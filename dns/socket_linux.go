package dns

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"runtime"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// listen opens a socket for each processor. The kernel divides the clients among
// them.
func listen(address string) (sockets []*net.UDPConn, err error) {
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var set error
		err := c.Control(func(fd uintptr) { set = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
		if err == nil {
			err = set
		}
		return err
	}}
	for range runtime.GOMAXPROCS(0) {
		c, err := config.ListenPacket(context.Background(), "udp", address)
		if err != nil {
			return sockets, err
		}
		sockets = append(sockets, c.(*net.UDPConn))
	}
	return sockets, nil
}

// batchSize is how many datagrams one system call reads or writes.
const batchSize = 32

// A message is the kernel's struct mmsghdr, see recvmmsg(2).
type message struct {
	header unix.Msghdr
	length uint32
}

// A slot has the memory for one query of a batch, and for its reply.
type slot struct {
	client         unix.RawSockaddrInet6 // has room for an address of IPv4, too
	in, out        unix.Iovec
	query          [longestQuery]byte
	control, reply []byte
	back           returnPath
}

// A batch reads and writes many datagrams with one system call. ReadBatch and
// WriteBatch of x/net would cost a fifth more for each query: they allocate each
// client's address, and the scheduler treats their calls as ones that may block.
type batch struct {
	slots            [batchSize]slot
	queries, replies [batchSize]message
	answered         [batchSize]*slot // of each reply

	// The system call that try makes, and its results:
	trap     uintptr
	messages []message
	done     int
	errno    syscall.Errno
	tryFunc  func(fd uintptr) bool // made once, so that no call allocates
}

// serve answers the datagrams of a socket, many at a time.
func (s *Server) serve(c *socket) {
	raw, err := c.SyscallConn()
	if err != nil {
		s.serveSingly(c)
		return
	}
	w, b := s.newWorker(), newBatch(c.controlSize)
	for s.ctx.Err() == nil {
		n := 0
		// Nothing is read if the socket is closed, or a client has closed its own.
		for i := range b.call(raw.Read, unix.SYS_RECVMMSG, b.queries[:]) {
			t, q := &b.slots[i], &b.queries[i]
			t.back = returnPath{addrPortOf(&t.client), c.sources.of(t.control[:q.header.Controllen])}
			if t.reply = w.respond(t.reply[:0], t.query[:q.length], c, t.back); len(t.reply) > 0 {
				b.replies[n], b.answered[n] = t.message(&t.out, t.reply, t.back.source, q.header.Namelen), t
				n++
			}
			*q = t.emptyQuery()
		}
		for sent := 0; sent < n; {
			more := b.call(raw.Write, unix.SYS_SENDMMSG, b.replies[sent:n])
			if more == 0 { // only the first reply has failed, see sendmmsg(2)
				c.send(b.answered[sent].reply, b.answered[sent].back)
			}
			sent += max(more, 1)
		}
	}
}

func newBatch(controlSize int) *batch {
	b := &batch{}
	b.tryFunc = b.try
	for i := range b.slots {
		t := &b.slots[i]
		t.control, t.reply = make([]byte, controlSize), make([]byte, 0, mostSize+longestQuery)
		b.queries[i] = t.emptyQuery()
	}
	return b
}

// call makes a system call once the socket is ready for it. It returns how many
// messages were read or written, which is 0 after an error.
func (b *batch) call(whenReady func(func(fd uintptr) bool) error, trap uintptr, messages []message) int {
	b.trap, b.messages = trap, messages
	if whenReady(b.tryFunc) != nil || b.errno != 0 {
		return 0
	}
	return b.done
}

// try returns false if the socket is not ready. The call never blocks, so the
// scheduler need not know of it.
func (b *batch) try(fd uintptr) bool {
	done, _, errno := syscall.RawSyscall6(b.trap, fd, uintptr(unsafe.Pointer(&b.messages[0])), uintptr(len(b.messages)), unix.MSG_DONTWAIT, 0, 0)
	b.done, b.errno = int(done), errno
	return errno != syscall.EAGAIN && errno != syscall.EINTR
}

func (t *slot) emptyQuery() message {
	return t.message(&t.in, t.query[:], t.control, unix.SizeofSockaddrInet6)
}

// message describes a datagram from or to the slot's client.
func (t *slot) message(vector *unix.Iovec, data, control []byte, addressLength uint32) message {
	vector.Base = &data[0]
	vector.SetLen(len(data))
	h := unix.Msghdr{Name: (*byte)(unsafe.Pointer(&t.client)), Namelen: addressLength, Iov: vector, Iovlen: 1}
	if len(control) > 0 {
		h.Control = &control[0]
		h.SetControllen(len(control))
	}
	return message{header: h}
}

func addrPortOf(a *unix.RawSockaddrInet6) netip.AddrPort {
	port := binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&a.Port))[:])
	if a.Family == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4((*unix.RawSockaddrInet4)(unsafe.Pointer(a)).Addr), port)
	}
	addr := netip.AddrFrom16(a.Addr)
	if a.Scope_id != 0 {
		addr = addr.WithZone(strconv.FormatUint(uint64(a.Scope_id), 10))
	}
	return netip.AddrPortFrom(addr, port)
}

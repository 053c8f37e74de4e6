package adapter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/url"
	"time"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/descriptor"
)

// A socket is a connection that a guest has opened.
type socket struct {
	net.Conn
	url *url.URL
}

// CloseWrite is for sock_shutdown.
func (s *socket) CloseWrite() error {
	if c, ok := s.Conn.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return errors.ErrUnsupported
}

// milliseconds reads an argument of a host function.
func milliseconds(arg uint64) time.Duration { return time.Duration(int32(arg)) * time.Millisecond }

// sockets returns how many sockets the instance has open.
func (i *instance) sockets() int {
	n := i.Descriptors.Len()
	for _, e := range i.call.exchanges {
		if !e.started.Pending() && e.err == nil && i.Descriptors.Get(e.fd) != nil {
			n--
		}
	}
	return n
}

// hasMovedSockets reports whether the instance may keep a socket to an address that its host name has left.
// Only the guest knows where a request ends, so the host replaces the whole instance between two calls.
func (i *instance) hasMovedSockets(ctx context.Context) bool {
	return !i.shares && i.Descriptors.Len() > 0 && i.out.names.Moves(ctx) > *i.moves
}

func (i *instance) openSocket(stack []uint64) {
	c := i.call
	u, err := allowlist.ParseSocket(string(i.Bytes(stack[0], min(uint64(uint32(stack[1])), maxHead))))
	switch {
	case err != nil:
		err = &httpError{guest.CodeInvalid, fmt.Errorf("sock_open: %w", err)}
	case i.sockets() >= maxSockets:
		err = &httpError{guest.CodeTooLarge, fmt.Errorf("sock_open: %d sockets are open; close those that are no longer used", maxSockets)}
		i.noteSocket(u, time.Now(), 0, err)
		c.touched, c.reused = true, c.reused || c.requests < maxSockets // earlier calls have leaked some, so a new instance can work
	default:
		err = c.count("sock_open")
	}
	if err == nil {
		if err = i.out.allowSocket(u); err != nil {
			i.noteSocket(u, time.Now(), 0, err)
			c.noteDenial(err)
		}
	}
	if err != nil {
		stack[0] = c.code(err)
		return
	}
	c.pace()
	i.Charge(connectFuel)
	ctx, cancel := within(c.ctx, milliseconds(stack[2]))
	defer cancel()
	began := time.Now()
	conn, err := i.out.connect(i.address.track(ctx), u)
	if err != nil {
		i.noteSocket(u, began, 0, err)
		stack[0] = c.code(c.noteBroken(err))
		return
	}
	c.touched = true
	if i.sockets() == 0 {
		*i.moves = i.out.names.Moves(ctx)
	}
	stack[0] = uint64(i.Descriptors.Add(&socket{conn, u}))
	i.noteSocket(u, began, int32(stack[0]), nil)
}

// descriptor returns the descriptor that is the first argument. If there is none, it
// returns nil and puts a code on the stack.
func (i *instance) descriptor(stack []uint64) *descriptor.Descriptor {
	d := i.Descriptors.Get(int32(stack[0]))
	if d == nil {
		stack[0] = api.EncodeI32(guest.CodeClosed)
	}
	return d
}

func (i *instance) secureSocket(stack []uint64) {
	d := i.descriptor(stack)
	if d == nil {
		return
	}
	s, ok := d.Stream().(*socket)
	if !ok || s.url.Scheme != allowlist.TCP {
		stack[0] = i.call.code(&httpError{guest.CodeInvalid, errors.New("sock_tls: a socket of tcp:// without TLS expected")})
		return
	}
	i.Charge(connectFuel)
	ctx, cancel := within(i.call.ctx, milliseconds(stack[1]))
	defer cancel()
	u, began := &url.URL{Scheme: allowlist.TLS, Host: s.url.Host}, time.Now()
	err := d.Upgrade(func() { _ = s.SetReadDeadline(time.Unix(1, 0)) }, func() (io.ReadWriteCloser, error) {
		_ = s.SetReadDeadline(time.Time{})
		conn, err := i.out.secure(ctx, s.Conn, u)
		return &socket{conn, u}, err
	})
	i.tell("socket", u.String(), began, "TLS begun", err)
	if err != nil {
		i.Descriptors.Close(int32(stack[0]))
		stack[0] = i.call.code(i.call.noteBroken(i.out.coded(ctx, failedAt(u.String(), u.Host, err))))
		return
	}
	stack[0] = guest.CodeOK
}

func (i *instance) readSocket(stack []uint64) {
	c, d := i.call, i.descriptor(stack)
	if d == nil {
		return
	}
	patience := milliseconds(stack[3])
	if patience == 0 {
		patience = math.MaxInt64
	}
	_ = i.Descriptors.Wait(c.ctx, patience, d.Ready) // Read tells whether something came
	n, err := d.Read(i.Buffer(stack[1], stack[2]))
	i.Charge(n)
	switch {
	case errors.Is(err, descriptor.ErrAgain):
		err = &httpError{guest.CodeTimeout, fmt.Errorf("%s: nothing came in time", nameOf(d))}
		if patience > 0 && !c.polls {
			err = c.noteBroken(err)
		}
		stack[0] = c.code(err)
	case err != nil && err != io.EOF:
		stack[0] = c.code(i.out.coded(c.ctx, fmt.Errorf("%s: %w", nameOf(d), err)))
	default:
		stack[0] = uint64(n)
	}
}

func (i *instance) writeSocket(stack []uint64) {
	c, d := i.call, i.descriptor(stack)
	if d == nil {
		return
	}
	i.Charge(guest.WriteFuel)
	if err := d.Write(c.ctx, i.Bytes(stack[1], stack[2])); err != nil {
		stack[0] = c.code(i.out.coded(c.ctx, fmt.Errorf("%s: %w", nameOf(d), err)))
		return
	}
	stack[0] = guest.CodeOK
}

func (i *instance) closeSocket(stack []uint64) {
	if i.descriptor(stack) != nil {
		i.Descriptors.Close(int32(stack[0]))
		stack[0] = guest.CodeOK
	}
}

// nameOf names a descriptor in errors.
func nameOf(d *descriptor.Descriptor) string {
	if s, ok := d.Stream().(*socket); ok {
		return s.url.String()
	}
	return "HTTP"
}

// A body is the body of an answer as the stream of a descriptor.
type body struct{ *exchange }

func (b body) Read(to []byte) (int, error) {
	n, err := b.receive(to)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (body) Write([]byte) (int, error) {
	return 0, &httpError{guest.CodeInvalid, errors.New("the body of an answer can only be read")}
}

func (b body) Close() error {
	b.cancel()
	return nil
}

func (i *instance) descriptorHTTP(stack []uint64) {
	t := i.answered(stack)
	switch {
	case t == nil:
		return
	case t.loaded != nil:
		stack[0] = i.call.code(&httpError{guest.CodeInvalid, errors.New("http_fd: the body is loaded; http_read expected")})
		return
	case t.fd == 0:
		t.fd = i.Descriptors.Add(body{t.exchange})
	}
	stack[0] = uint64(t.fd)
}

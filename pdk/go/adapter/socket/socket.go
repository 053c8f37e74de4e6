// Package socket connects an adapter to its registry by TCP, TLS or a Unix socket. It
// needs ABI 1.3, `sockets` in the manifest, and a grant such as "tcp://db:5432".
//
// A connection is an ordinary [net.Conn], with deadlines, and a read blocks only its own
// goroutine. [Dial], [DialTimeout] and [DialContext] fit the hooks that client libraries
// have. net.Dial and net.Resolver reach nothing in a module, so a library must pass the
// host's name on as it is.
//
// A connection outlives the call that opened it, so keep it in a variable for the next
// lookup. If that lookup fails on it, the host repeats the lookup in a new instance. No
// goroutine runs between calls. An instance may have 8 connections.
//
// A library may also do TLS itself, with crypto/tls. Hosts since ABI 1.4 give it the
// registry's tls.ca, or else their own authorities, as those of the system.
//
// Under go test the connections are real, and no grants apply.
package socket

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"time"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
	"github.com/edgecache/edgecache/pdk/go/adapter/internal/outage"
)

// Dial connects to an address. The network is "tcp" or "tls" for a host:port, or "unix"
// for a path. The host does TLS, with the section `tls` of the registry. All goroutines
// stand still until the connection is made, at most until the call's deadline.
func Dial(network, address string) (net.Conn, error) {
	return DialContext(context.Background(), network, address)
}

// DialTimeout is [Dial] with a time limit; 0 means none.
func DialTimeout(network, address string, timeout time.Duration) (net.Conn, error) {
	if timeout == 0 {
		return Dial(network, address)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return DialContext(ctx, network, address)
}

// DialContext is [Dial] with the deadline of a context.
func DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	c := &conn{network: network}
	var err error
	switch network {
	case "tcp", "tcp4", "tcp6":
		c.wire, err = open(ctx, "tcp", address)
	case "tls", "unix":
		c.wire, err = open(ctx, network, address)
	default:
		err = edgecache.Failed(edgecache.ErrInvalid, "the network tcp, tls or unix expected")
	}
	c.local, c.remote = addresses(network, address)
	if err != nil {
		return nil, c.failed("dial", err)
	}
	return c, nil
}

// StartTLS turns a TCP connection of this package into one with TLS, for protocols that
// agree on that in plain text first. Go on using the same connection, but drop whatever
// a buffer has read ahead: anybody may have sent it. No other goroutine may use the
// connection meanwhile.
func StartTLS(ctx context.Context, connection net.Conn) error {
	c, ok := connection.(*conn)
	if !ok {
		return edgecache.Failed(edgecache.ErrInvalid, "StartTLS: a connection of socket.Dial expected, not %T", connection)
	}
	return c.failed("start TLS", c.wire.startTLS(ctx))
}

// A transport has what both a file and a net.Conn can do.
type transport interface {
	io.ReadWriteCloser
	SetDeadline(time.Time) error
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

// A conn gives the same errors and addresses in a module and in a test.
type conn struct {
	*wire
	network       string
	local, remote net.Addr
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.wire.Read(b)
	return n, c.failed("read", err)
}

func (c *conn) Write(b []byte) (int, error) {
	n, err := c.wire.Write(b)
	return n, c.failed("write", err)
}

// failed returns an error in the form of package net, and notes it as an outage.
func (c *conn) failed(op string, err error) error {
	if err == nil {
		return nil
	}
	switch wrapped := err.(type) {
	case *os.PathError:
		err = wrapped.Err
	case *net.OpError:
		err = wrapped.Err
	}
	code := edgecache.ErrUnavailable
	switch {
	case errors.Is(err, os.ErrClosed):
		err = net.ErrClosed
	case errors.Is(err, edgecache.ErrTimeout):
		err, code = os.ErrDeadlineExceeded, edgecache.ErrTimeout
	case os.IsTimeout(err):
		code = edgecache.ErrTimeout
	}
	failure := &net.OpError{Op: op, Net: c.network, Addr: c.remote, Err: err}
	if errors.As(err, &code) {
		failure.Addr = nil // the host adds its reason, which names the address
	}
	outage.Code.Store(int32(code))
	if err == io.EOF && op == "read" {
		return err
	}
	return failure
}

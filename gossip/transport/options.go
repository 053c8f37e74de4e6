package transport

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"
)

const (
	MaxFrame = 4 << 20 // bytes
	MaxKeys  = 64      // of a keyring
)

// maxWhole is the limit of [Stream.SendWhole], in bytes.
const maxWhole = 32 << 20

const (
	maxStreams    = 4096
	maxHandshakes = 512 // at once, on accepted connections
	maxHello      = 16 << 10
	maxLabel      = 255

	maxQueue      = 4096 // frames that wait on one stream
	maxQueueBytes = 16 << 20
	packBytes     = 64 << 10 // small frames are sent together, up to this size

	setupTimeout = 3 * time.Second // the limit for a connection, for its handshake and for a hello

	// pingAfter is how long a connection may be silent before gRPC pings it. gRPC allows
	// no shorter time on a dialed one, and a shorter one would end the streams of a starved peer.
	pingAfter   = 10 * time.Second
	closeWithin = time.Second
)

// Options say who a node is and what it does with streams. For one stream the
// functions are called one at a time, except that Overflowed may be called
// while Received runs. For different streams they are called at the same time.
type Options struct {
	Listen   string          // host:port
	Hello    func() []byte   // returns what this end says first on a stream; may be nil
	Label    string          // nodes with different labels refuse each other
	TLS      TLS             // zero: the node makes its own certificate, which proves nothing
	Keys     func() [][]byte // returns the keyring, the key in use first; called at each handshake; may be nil
	Insecure bool            // serve and dial any address, even without certificate files and keys
	Guests   Guests          // clients of another protocol on the same port; zero: there are none

	Unattached func() bool // reports whether the node has no cluster, which it tells those that it refuses; may be nil

	Opened     func(s *Stream)               // both ends have said hello
	Received   func(s *Stream, frame []byte) // called in the order of the frames; may keep the frame
	Overflowed func(s *Stream)               // frames were dropped, and the queue is empty again
	Closed     func(s *Stream, err error)    // the last call, once for each Opened; nil: one of the ends closed the stream
	Logger     *slog.Logger
}

// TLS names PEM files, all three or none. They are read again when they change.
type TLS struct{ Cert, Key, CA string }

func (o Options) withDefaults() Options {
	if o.Hello == nil {
		o.Hello = func() []byte { return nil }
	}
	if o.Keys == nil {
		o.Keys = func() [][]byte { return nil }
	}
	if o.Opened == nil {
		o.Opened = func(*Stream) {}
	}
	if o.Received == nil {
		o.Received = func(*Stream, []byte) {}
	}
	if o.Overflowed == nil {
		o.Overflowed = func(*Stream) {}
	}
	if o.Closed == nil {
		o.Closed = func(*Stream, error) {}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

func (o Options) validate() error {
	var errs []error
	host, _, err := net.SplitHostPort(o.Listen)
	switch {
	case err != nil:
		errs = append(errs, fmt.Errorf("listen %q: want host:port: %w", o.Listen, err))
	case !o.protected() && !IsLoopback(host):
		errs = append(errs, fmt.Errorf("listen %q: %w", o.Listen, ErrUnprotected))
	}
	if len(o.Label) > maxLabel {
		errs = append(errs, fmt.Errorf("label of %d bytes: at most %d", len(o.Label), maxLabel))
	}
	if t := o.TLS; t != (TLS{}) && (t.Cert == "" || t.Key == "" || t.CA == "") {
		errs = append(errs, errors.New("tls: cert, key and ca are needed, all three or none"))
	}
	return errors.Join(errs...)
}

// protected reports whether addresses other than loopback may be served and
// dialed: peers have to prove something, or Insecure waives that.
func (o Options) protected() bool {
	return o.Insecure || o.TLS != (TLS{}) || len(o.Keys()) > 0
}

// permits returns an error if nothing would protect a connection with an
// address. New has checked the listener, but the keys may have gone since.
func (o Options) permits(address string) error {
	host, _, err := net.SplitHostPort(address)
	if err == nil && !IsLoopback(host) && !o.protected() {
		return ErrUnprotected
	}
	return nil
}

// IsLoopback reports whether a host is localhost or a loopback address.
func IsLoopback(host string) bool {
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

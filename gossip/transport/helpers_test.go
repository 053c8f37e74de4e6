package transport_test

import (
	"context"
	"crypto/x509"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
)

const deadline = testkit.Patience

// A node is a transport whose calls can be awaited.
type node struct {
	*transport.Transport
	opened     chan *transport.Stream
	received   chan []byte
	overflowed chan *transport.Stream
	closed     chan error
}

// start opens a transport on a free loopback port.
func start(t *testing.T, o transport.Options) *node {
	t.Helper()
	n := &node{
		opened:     make(chan *transport.Stream, 64),
		received:   make(chan []byte, 1<<16),
		overflowed: make(chan *transport.Stream, 64),
		closed:     make(chan error, 64),
	}
	if o.Listen == "" {
		o.Listen = "127.0.0.1:0"
	}
	o.Opened = func(s *transport.Stream) { n.opened <- s }
	if o.Overflowed == nil {
		o.Overflowed = func(s *transport.Stream) { n.overflowed <- s }
	}
	o.Closed = func(_ *transport.Stream, err error) { n.closed <- err }
	if o.Received == nil {
		o.Received = func(_ *transport.Stream, frame []byte) { n.received <- frame }
	}
	var err error
	if n.Transport, err = transport.New(o); err != nil {
		t.Fatal(err)
	}
	if err := n.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

// connect opens a stream from a to b and returns both ends.
func connect(t *testing.T, a, b *node) (dialed, accepted *transport.Stream) {
	t.Helper()
	if err := dial(t, a, b.Addr().String()); err != nil {
		t.Fatal(err)
	}
	return await(t, a.opened), await(t, b.opened)
}

func dial(t *testing.T, n *node, address string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	return n.Dial(ctx, address)
}

func await[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(deadline):
		t.Fatal("nothing came")
		panic("unreachable")
	}
}

func keys(keys ...string) func() [][]byte {
	return func() (out [][]byte) {
		for _, k := range keys {
			out = append(out, []byte(k))
		}
		return out
	}
}

// A sink collects log lines and can be waited for.
type sink struct{ lines chan string }

func newSink() *sink { return &sink{make(chan string, 1024)} }

func (s *sink) Write(b []byte) (int, error) {
	s.lines <- string(b)
	return len(b), nil
}

func (s *sink) logger() *slog.Logger { return slog.New(slog.NewTextHandler(s, nil)) }

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// filesOf writes a new certificate of an authority into a directory.
func filesOf(t *testing.T, ca *testkit.Certificate, dir string) transport.TLS {
	t.Helper()
	// A peer's certificate need not name its host.
	c := ca.Issue(t, "node", func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = nil, nil })
	files := transport.TLS{Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key"), CA: filepath.Join(dir, "ca")}
	for file, content := range map[string][]byte{files.Cert: c.CertPEM, files.Key: c.KeyPEM, files.CA: ca.CertPEM} {
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

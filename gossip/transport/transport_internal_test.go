package transport

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTooManyStreams(t *testing.T) {
	server, dialer := opened(t), opened(t)
	for range maxStreams {
		s := server.newStream(nil, "", func() {})
		if err := server.add(s); err != nil {
			t.Fatal(err)
		}
		defer server.remove(s)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	if err := dialer.Dial(ctx, server.Addr().String()); err == nil || !strings.Contains(err.Error(), "at most 4096 streams") {
		t.Errorf("dial: %v, want that there are too many streams", err)
	}
	if err := server.add(server.newStream(nil, "x", func() {})); !errors.Is(err, ErrBusy) {
		t.Errorf("add: %v, want %v", err, ErrBusy)
	}
}

// Close ends dials and handshakes that are under way, and does not wait for their limit.
func TestCloseDuringHandshakes(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	n := opened(t, func(n *Transport) { n.handshakeLimit = time.Hour })
	dialErr, closed := make(chan error, 1), make(chan error, 1)
	go func() { dialErr <- n.Dial(context.Background(), silent.Addr().String()) }()
	dialed, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer dialed.Close()
	mute, err := net.Dial("tcp", n.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()
	testkit.Until(t, "the accepted handshake is under way", func() bool { return n.handshakes.Load() == 1 })
	go func() { closed <- n.Close() }()
	testkit.Until(t, "Close and Dial return", func() bool { return len(closed) > 0 && len(dialErr) > 0 })
	if err := <-dialErr; !errors.Is(err, ErrClosed) {
		t.Errorf("dial: %v, want %v", err, ErrClosed)
	}
}

func opened(t *testing.T, change ...func(*Transport)) *Transport {
	t.Helper()
	transport, err := New(Options{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range change {
		f(transport)
	}
	if err := transport.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { transport.Close() })
	return transport
}

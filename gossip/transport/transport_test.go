package transport_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestCloseOfATransport(t *testing.T) {
	for _, name := range []string{"dialed", "accepted"} {
		t.Run(name, func(t *testing.T) {
			a, b := start(t, transport.Options{}), start(t, transport.Options{})
			dialed, accepted := connect(t, a, b)
			for range 1000 {
				dialed.Send(make([]byte, 1000))
				accepted.Send(make([]byte, 1000))
			}
			first := a
			if name == "accepted" {
				first = b
			}
			first.Close()
			if len(first.closed) != 1 {
				t.Error("Close returned before Closed")
			}
			for _, n := range []*node{a, b} {
				if err := await(t, n.closed); err != nil {
					t.Error("closed:", err)
				}
				if len(n.received) != 1000 {
					t.Errorf("%d frames came, want 1000", len(n.received))
				}
			}
			if err := first.Dial(context.Background(), b.Addr().String()); !errors.Is(err, transport.ErrClosed) {
				t.Errorf("dial of a closed transport: %v, want %v", err, transport.ErrClosed)
			}
			first.Close()
		})
	}
}

// If a connection dies without being closed, the end that accepted it notices
// within seconds.
func TestDeadPeer(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	a, b := start(t, transport.Options{}), start(t, transport.Options{})
	listener := listen(t)
	var relay sync.WaitGroup
	defer relay.Wait()
	var frozen atomic.Bool
	pass := func(to, from net.Conn) {
		defer to.Close()
		b := make([]byte, 1<<16)
		for {
			n, err := from.Read(b)
			if err != nil {
				return
			}
			if frozen.Load() {
				continue
			}
			if _, err := to.Write(b[:n]); err != nil {
				io.Copy(io.Discard, from)
				return
			}
		}
	}
	relay.Go(func() {
		from, err := listener.Accept()
		if err != nil {
			return
		}
		to, err := net.Dial("tcp", b.Addr().String())
		if err != nil {
			from.Close()
			t.Error(err)
			return
		}
		relay.Go(func() { pass(to, from) })
		pass(from, to)
	})
	if err := dial(t, a, listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	await(t, b.opened)
	frozen.Store(true)
	if err := await(t, b.closed); err == nil {
		t.Error("closed without an error")
	}
	a.Close()
}

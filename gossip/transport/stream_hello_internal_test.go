package transport

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A peer that was let in must say hello and open a stream. Otherwise its
// connection is closed.
func TestNoHello(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	server, dialer := opened(t), opened(t)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	raw, err := dialer.connect(ctx, server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	conn, err := dialer.handshake(ctx, raw, true)
	if err != nil {
		t.Fatal(err)
	}
	client, err := newClient(raw, conn)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	link, err := client.NewStream(ctx, &service.Streams[0], method)
	if err != nil {
		t.Fatal(err)
	}
	idle, err := dialer.connect(ctx, server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	mute, err := dialer.handshake(ctx, idle, true)
	if err != nil {
		t.Fatal(err)
	}
	var frames [][]byte
	if err := link.RecvMsg(&frames); err != nil {
		t.Fatal("the other's hello:", err)
	}
	if err := link.RecvMsg(&frames); err == nil || ctx.Err() != nil {
		t.Errorf("without a hello: %v, want an error within %v", err, setupTimeout)
	}
	mute.SetReadDeadline(time.Now().Add(testkit.Patience))
	if _, err := io.Copy(io.Discard, mute); err != nil && strings.Contains(err.Error(), "timeout") {
		t.Error("a connection without a stream stays open")
	}
}

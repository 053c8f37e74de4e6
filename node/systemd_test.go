package node

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestOnlyAServerThatReactsIsAlive(t *testing.T) {
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	secure := httptest.NewTLSServer(http.NotFoundHandler())
	defer secure.Close()
	stuck := testkit.Listen(t, testkit.Address(t)) // the kernel takes connections for it, and nobody serves them
	defer stuck.Close()
	refusing, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer refusing.Close()
	go func() {
		for conn, err := refusing.Accept(); err == nil; conn, err = refusing.Accept() {
			conn.Close()
		}
	}()

	for _, c := range []struct {
		what   string
		server net.Listener
		secure bool
	}{{"a server", plain.Listener, false}, {"a server with TLS", secure.Listener, true}, {"a busy one", refusing, false}, {"a busy one with TLS", refusing, true}} {
		if err := reacts(t.Context(), c.server.Addr().String(), c.secure, testkit.Patience); err != nil {
			t.Errorf("%s: %v", c.what, err)
		}
	}
	for _, secure := range []bool{false, true} {
		if reacts(t.Context(), stuck.Addr().String(), secure, 50*time.Millisecond) == nil {
			t.Errorf("a stuck server reacts (TLS: %v)", secure)
		}
	}
	stuck.Close()
	if reacts(t.Context(), stuck.Addr().String(), false, time.Second) == nil {
		t.Error("a closed port reacts")
	}
}

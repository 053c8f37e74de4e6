//go:build linux

package relay_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

func start(t *testing.T) *relay.Relay {
	relay.NeedDialer(t)
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	return relay.Start(t, testkit.Address(t), server.Listener.Addr().String())
}

func ask(t *testing.T, r *relay.Relay) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", r.Address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_, _ = io.WriteString(c, "GET / HTTP/1.0\r\n\r\n") // the relay may have closed it
	return c
}

func answered(c net.Conn) bool {
	answer, _ := io.ReadAll(c) // a reset is no answer either
	return len(answer) > 0
}

func TestARelayFailsOnlyForTheProcessesThatItIsGiven(t *testing.T) {
	r := start(t)
	if r.Set(relay.Dead, os.Getppid()); !answered(ask(t, r)) {
		t.Error("no answer, while the relay is dead for another process")
	}
	if r.Set(relay.Dead, os.Getpid()); answered(ask(t, r)) {
		t.Error("an answer, while the relay is dead for this process")
	}
}

func TestADeadRelayRefusesAndComesBack(t *testing.T) {
	r := start(t)
	r.Set(relay.Dead)
	if _, err := net.Dial("tcp", r.Address); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("connecting gives %v", err)
	}
	if r.Set(relay.Open); !answered(ask(t, r)) {
		t.Error("no answer after the fault")
	}
}

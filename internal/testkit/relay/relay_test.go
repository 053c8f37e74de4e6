//go:build linux

package relay_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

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

// greet starts a server that sends a text on each connection, and ends the connection.
func greet(t *testing.T, text string) (address string) {
	l := testkit.Listen(t, testkit.Address(t))
	var serving sync.WaitGroup
	serving.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = io.WriteString(c, text) // the client would miss it
			c.Close()
		}
	})
	t.Cleanup(func() {
		l.Close()
		serving.Wait()
	})
	return l.Addr().String()
}

func hear(t *testing.T, r *relay.Relay) string {
	t.Helper()
	c, err := net.Dial("tcp", r.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	text, err := io.ReadAll(c)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestABalancerTakesItsServersInTurnAndSkipsADeadOne(t *testing.T) {
	r := relay.Start(t, testkit.Address(t), greet(t, "a"), testkit.Address(t), greet(t, "c"))
	got := []string{hear(t, r), hear(t, r), hear(t, r), hear(t, r)}
	if want := []string{"a", "c", "c", "a"}; !slices.Equal(got, want) || r.Carried() != 4 {
		t.Errorf("%q in %d bytes, want %q in 4", got, r.Carried(), want)
	}
}

func TestASlowRelayDeliversAllAndNothingEarly(t *testing.T) {
	const delay, transfer = 10 * time.Millisecond, 100 * time.Millisecond
	text := strings.Repeat("0123456789", 10_000)
	r := relay.Start(t, testkit.Address(t), greet(t, text))
	r.Slow(8_000_000, delay)
	began := time.Now()
	if got := hear(t, r); got != text || time.Since(began) < 3*delay+transfer {
		t.Errorf("%d of %d bytes after %v, want at least %v", len(got), len(text), time.Since(began), 3*delay+transfer)
	}
}

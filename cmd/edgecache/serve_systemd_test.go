package main

import (
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// notifySocket returns a function that waits for the next message to systemd.
func notifySocket(t *testing.T) (next func() string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	return func() string {
		t.Helper()
		if err := socket.SetReadDeadline(time.Now().Add(testkit.Patience)); err != nil {
			t.Fatal(err)
		}
		message := make([]byte, 1000)
		n, err := socket.Read(message)
		if err != nil {
			t.Fatal(err)
		}
		return string(message[:n])
	}
}

func TestANodeTellsSystemdItsState(t *testing.T) {
	next := notifySocket(t)
	t.Setenv("WATCHDOG_USEC", "600000000") // so that only the first sign of life comes during the test
	want := func(begin string) {
		t.Helper()
		if got := next(); !strings.HasPrefix(got, begin) {
			t.Fatalf("systemd was told %q, want %q", got, begin)
		}
	}
	s := startServe(t, "--config", testkit.Files(t, "edgecache.yaml", twoPorts))
	want("READY=1")
	want("WATCHDOG=1")
	if status, body := s.request(http.MethodPost, s.base+"/v1/config/reload"); status != http.StatusOK {
		t.Fatalf("reload: %d %s", status, body)
	}
	want("RELOADING=1\nMONOTONIC_USEC=")
	want("READY=1")
	s.end(0)
	want("STOPPING=1")
}

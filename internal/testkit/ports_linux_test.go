package testkit_test

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAPortIsHeldWhileNobodyListens(t *testing.T) {
	address, peer := testkit.Address(t), testkit.NewServer(t, nil).Listener.Addr().String()
	local, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	for _, when := range []string{"before its server starts", "after its server has ended"} {
		if _, err := (&net.Dialer{LocalAddr: local}).Dial("tcp", peer); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("a connection from the port %s: %v, want %v", when, err, syscall.EADDRINUSE)
		}
		if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("a connection to the port %s: %v, want %v", when, err, syscall.ECONNREFUSED)
		}
		if err := testkit.Listen(t, address).Close(); err != nil {
			t.Fatal(err)
		}
	}
}

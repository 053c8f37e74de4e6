//go:build !linux

package relay

import (
	"net"
	"testing"
)

// NeedDialer skips the test, because only Linux tells who owns a socket.
func NeedDialer(t testing.TB) { t.Skip("only Linux tells who owns a socket") }

// Dialer finds nobody.
func Dialer(net.Conn, []int) int { return -1 }

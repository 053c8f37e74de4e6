package nameserver

import (
	"net"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// These are the addresses between which [Host] moves.
const (
	OldIP = "127.0.0.2"
	NewIP = "127.0.0.3"
)

// A Move has one port at two addresses, each of which leads to a server. [Host] has the old address at first.
type Move struct {
	*Server
	Address  string // Host with the port
	Old, New *relay.Relay
}

// StartMove takes the servers as URLs or as addresses of 127.0.0.1. They may be the same. See [Start] for the resolver.
func StartMove(t testing.TB, oldServer, newServer string) *Move {
	t.Helper()
	return StartMoveAt(t, testkit.Ports(t, 1)[0], oldServer, newServer)
}

// StartMoveAt is [StartMove] with a given port.
func StartMoveAt(t testing.TB, port, oldServer, newServer string) *Move {
	t.Helper()
	probe, err := net.Listen("tcp", OldIP+":0")
	if err != nil {
		t.Skipf("the loopback has only one address: %v", err)
	}
	_ = probe.Close() // it has carried nothing
	front := func(ip, server string) *relay.Relay {
		if _, address, isURL := strings.Cut(server, "://"); isURL {
			server = address
		}
		return relay.Start(t, net.JoinHostPort(ip, port), server)
	}
	return &Move{Server: Start(t, OldIP), Address: net.JoinHostPort(Host, port), Old: front(OldIP, oldServer), New: front(NewIP, newServer)}
}

// Now gives the name the new address. The old server runs on.
func (m *Move) Now() { m.Set(NewIP) }

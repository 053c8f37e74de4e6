package relay

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// Front starts a relay through which the other members reach this one. It must come before their configuration.
func Front(t testing.TB, address string, member *testkit.Node) *Relay {
	t.Helper()
	member.Advertised = address
	return Start(t, address, member.Peer)
}

// Uplink gives a leaf a further parent, which it reaches through the returned relay.
func Uplink(t testing.TB, address string, leaf, parent *testkit.Node) *Relay {
	t.Helper()
	leaf.Parents = append(leaf.Parents, address)
	return Start(t, address, parent.Peer)
}

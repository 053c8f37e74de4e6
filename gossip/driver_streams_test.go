package gossip_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// While a stream opens, a node may take another id, for example because its disk
// is a copy of another member's. The peer still knows the stream by the old id,
// so the node must not say anything on it.
func TestAStreamIsNotUsedUnderAnotherID(t *testing.T) {
	t.Parallel()
	m := newMember(t, "edge-1", registrytest.NewFake("r"), nil)
	m.start()
	said := make(chan string, 64)
	peer, err := transport.New(transport.Options{
		Listen: "127.0.0.1:0",
		Hello: func() []byte {
			return protocol.AppendHello(nil, protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: 1, Epoch: 1, Name: "edge-2", Address: "127.0.0.1:1"})
		},
		Received: func(*transport.Stream, []byte) {
			select {
			case said <- "a frame":
			default:
			}
		},
		Closed: func(*transport.Stream, error) { said <- "the end" },
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := peer.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := peer.Close(); err != nil {
			t.Error(err)
		}
	})
	gossip.Renewed(m.node, func() {
		if err := peer.Dial(t.Context(), m.node.Address()); err != nil {
			t.Error(err)
		}
		if err := m.store.Renew(true); err != nil {
			t.Error(err)
		}
	})
	select {
	case what := <-said:
		if what != "the end" {
			t.Errorf("the peer gets %s from a node that it takes for another", what)
		}
	case <-time.After(testkit.Patience):
		t.Error("the stream stays open")
	}
}

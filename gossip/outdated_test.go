package gossip_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const upgradeFirst = "upgrade to 0.9 first"

// A releasedPeer says the hello of a release, and notes what it is sent.
type releasedPeer struct {
	*transport.Transport
	minor          atomic.Uint32
	refused, shown atomic.Bool
}

func newReleasedPeer(t *testing.T, minor uint32) *releasedPeer {
	p := &releasedPeer{}
	p.minor.Store(minor)
	var err error
	p.Transport, err = transport.New(transport.Options{
		Listen: "127.0.0.1:0",
		Hello: func() []byte {
			return protocol.AppendHello(nil, protocol.Hello{Major: 1, Minor: uint16(p.minor.Load()), Node: 1, Epoch: 1, Name: "edge-2", Address: "127.0.0.1:1"})
		},
		Received: func(_ *transport.Stream, data []byte) {
			if f, _ := protocol.ParseFrame(data); f == (protocol.Refused{Reason: protocol.ReasonVersion}) {
				p.refused.Store(true)
			} else {
				p.shown.Store(true)
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

func asksForUpgrade(m *member) bool {
	return strings.Contains(fmt.Sprint(m.node.Faults()), upgradeFirst)
}

func TestAPeerIsRefusedUntilItRunsRelease09(t *testing.T) {
	t.Parallel()
	for _, minor := range []uint32{0, 3, 11} { // the three forms of a hello
		said := &logBuffer{}
		m := newMember(t, "edge-1", registrytest.NewFake("r"), func(o *gossip.Options) { o.Logger = slog.New(slog.NewTextHandler(said, nil)) })
		m.start()
		peer := newReleasedPeer(t, minor)
		dialUntil := func(what string, done func() bool) {
			testkit.Eventually(t, what, func() error {
				if done() {
					return nil
				}
				return fmt.Errorf("1.%d: dialed with error %v; faults: %v", peer.minor.Load(), peer.Dial(t.Context(), m.node.Address()), m.node.Faults())
			})
		}
		dialUntil("the peer is refused", func() bool { return peer.refused.Load() && asksForUpgrade(m) })
		if peer.shown.Load() || !strings.Contains(said.String(), upgradeFirst) {
			t.Errorf("1.%d: it got other frames: %t; the log: %s", minor, peer.shown.Load(), said)
		}
		peer.minor.Store(12)
		dialUntil("the peer is let in", func() bool { return peer.shown.Load() && !asksForUpgrade(m) })
	}
}

func TestANodeThatJoinsAReleaseBefore09SaysWhyItIsUnsynced(t *testing.T) {
	t.Parallel()
	peer := newReleasedPeer(t, 11)
	m := newMember(t, "edge-1", registrytest.NewFake("r"), func(o *gossip.Options) { o.Join = []string{peer.Addr().String()} })
	m.start()
	testkit.Eventually(t, "the node names the remedy", func() error {
		if why := m.node.WhyUnsynced(t.Context()); why == nil || !strings.Contains(why.Remedy, upgradeFirst) || !asksForUpgrade(m) || !peer.refused.Load() {
			return fmt.Errorf("%+v; faults: %v", why, m.node.Faults())
		}
		return nil
	})
	if peer.shown.Load() {
		t.Error("the peer got more than the refusal")
	}
}

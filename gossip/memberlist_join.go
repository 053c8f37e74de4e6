package gossip

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

const (
	joinEvery = 500 * time.Millisecond
	joinAgain = 3 * time.Second // then an address that failed is tried again
	joinTries = 3               // after so many failures in a row, the port counts as closed
)

// A joinTry is the last try to reach memberlist at an address.
type joinTry struct {
	at     time.Time
	failed int // tries in a row
}

// joinPeers adds connected members to memberlist if it does not know
// them. It ends when the node is closed, or has restarted memberlist.
func (m *memberlistNode) joinPeers() {
	n := m.node
	tick := time.NewTicker(joinEvery)
	defer tick.Stop()
	tried := map[string]joinTry{}
	for n.memberlist.Load() == m {
		for _, h := range n.peers.connected() {
			if n.isolated.Load() || n.ctx.Err() != nil {
				break
			}
			m.join(h, tried)
		}
		select {
		case <-tick.C:
		case <-n.ctx.Done():
			return
		}
	}
}

func (m *memberlistNode) join(h protocol.Hello, tried map[string]joinTry) {
	n := m.node
	if h.Node == n.self() || !n.members.stays(h.Node) || n.agreed != nil && !n.agreed.IsSharedBy(h.Node) || m.knows(h) {
		return
	}
	if _, err := netip.ParseAddrPort(h.Gossip); err != nil {
		return // the peer does not run memberlist
	}
	last := tried[h.Gossip]
	if time.Since(last.at) < joinAgain {
		return
	}
	try := joinTry{at: time.Now()}
	if _, err := m.list.Join([]string{h.Gossip}); err != nil {
		try.failed = last.failed + 1
		m.log.Debug("gossip: peer not met", "peer", h.Name, "address", h.Gossip, "err", err)
	}
	if tried[h.Gossip] = try; try.failed == joinTries {
		m.unmet.Do(func() {
			m.log.Warn("gossip: a member's gossip.listen is not reached, so only streams carry invalidations to it: open that port for TCP and UDP; further ones are not logged",
				"member", h.Name, "address", h.Gossip)
		})
	}
}

// knows reports whether memberlist has a peer as alive, at the address that the
// peer gives.
func (m *memberlistNode) knows(h protocol.Hello) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, other := range m.alive {
		if other.Node == h.Node && other.Gossip == h.Gossip {
			return true
		}
	}
	return false
}

// mistaken logs that a node has taken this port for the port of streams.
func (m *memberlistNode) mistaken(by net.Addr) {
	level := slog.LevelWarn
	if m.misled.Swap(true) {
		level = slog.LevelDebug // the node tries again and again
	}
	m.log.Log(context.Background(), level, "gossip: a node's gossip.join has this node's gossip.listen instead of its gossip.peer_listen: correct its gossip.join",
		"node", by.String(), "join", m.node.reachedAt(), "instead_of", m.at)
}

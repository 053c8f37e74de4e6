package gossip

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
)

const (
	// strangerFor is how long an address is left alone after a stranger has
	// answered there. A member that returns to it dials this node meanwhile.
	strangerFor = 3 * time.Second
	// strangerKept is how long a stranger is remembered after it was last met.
	strangerKept = time.Minute
)

// strangers has the nodes of other clusters that this node has met because one
// of them took over the address of a member, or cannot merge with this cluster yet.
type strangers struct {
	mu  sync.Mutex         // protects met
	met map[string]meeting // by the address that this node dialed, or else by the one that the stranger gives
}

// A meeting describes the streams with one stranger.
type meeting struct {
	id          protocol.NodeID
	gossip      string // the address of its mesh
	first, last time.Time
	logged      bool
}

// note notes a stranger, and reports whether to log it. That is so once, and
// only if it stays a stranger: a new member may answer at the address of an old
// one a moment before this node hears of it.
func (s *strangers) note(address string, h protocol.Hello) (log bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.met, func(_ string, m meeting) bool { return now.Sub(m.last) > strangerKept })
	if s.met == nil || len(s.met) >= mostRefusals {
		s.met = map[string]meeting{}
	}
	m, ok := s.met[address]
	if !ok || m.id != h.Node {
		m = meeting{id: h.Node, first: now}
	}
	log = !m.logged && now.Sub(m.first) >= strangerFor
	m.gossip, m.last, m.logged = h.Gossip, now, m.logged || log
	s.met[address] = m
	return log
}

// at reports whether a stranger has just answered at an address.
func (s *strangers) at(address string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	m, ok := s.met[address]
	return ok && time.Since(m.last) < strangerFor
}

// gossipingAt returns the stranger whose mesh was recently at an address.
func (s *strangers) gossipingAt(address string) (id protocol.NodeID, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.met {
		if m.gossip == address && time.Since(m.last) < 2*strangerFor {
			return m.id, true
		}
	}
	return 0, false
}

// noteStranger notes that the peer of a stream is of another cluster.
func (d *driver) noteStranger(s *transport.Stream, why protocol.Reason) {
	of, ok := d.peers.of(s)
	address := cmp.Or(s.Address(), of.hello.Address)
	if !ok || !d.strangers.note(address, of.hello) {
		return
	}
	advice := "it has this cluster's key or CA, so give each cluster its own, or a gossip.label"
	if why == protocol.ReasonStranded {
		advice = "if the unsynced one is left from before a rebuild, run there: " + forgetFailed
	}
	d.log.Warn("gossip: a node of another cluster is ignored; "+advice, "node", of.hello.Name, "address", address, "because", why.String())
}

package gossip

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

const (
	// nonMemberFor is how long an address is left alone after a non-member has
	// answered there. A member that returns to it dials this node meanwhile.
	nonMemberFor = 3 * time.Second
	// nonMemberKept is how long a non-member is remembered after it was last met.
	nonMemberKept = time.Minute
)

// nonMembers has the nodes of other clusters that this node has met and refused.
type nonMembers struct {
	mu  sync.Mutex         // protects met
	met map[string]meeting // by the address that this node dialed, or else by the one that the non-member gives
}

// A meeting describes the streams with one non-member.
type meeting struct {
	id          protocol.NodeID
	name        string
	address     string // the one that it gives
	gossip      string // the address of its memberlist
	why         protocol.Reason
	first, last time.Time
	logged      bool
}

// note notes a non-member, and reports whether to log it. That is so once, and
// only if it stays a non-member: a new member may answer at the address of an old
// one a moment before this node hears of it.
func (s *nonMembers) note(address string, h protocol.Hello, why protocol.Reason) (m meeting, log bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.met, func(_ string, m meeting) bool { return now.Sub(m.last) > nonMemberKept })
	if s.met == nil || len(s.met) >= mostRefusals {
		s.met = map[string]meeting{}
	}
	m, ok := s.met[address]
	if !ok || m.id != h.Node {
		m = meeting{id: h.Node, first: now}
	}
	log = !m.logged && now.Sub(m.first) >= nonMemberFor
	m.name, m.address, m.gossip, m.why = h.Name, h.Address, h.Gossip, why
	m.last, m.logged = now, m.logged || log
	s.met[address] = m
	return m, log
}

// lasting returns the non-members that were logged, and are still met.
func (s *nonMembers) lasting() (list []meeting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.met {
		again := slices.ContainsFunc(list, func(other meeting) bool { return other.id == m.id })
		if m.logged && time.Since(m.last) < refusedFor && !again {
			list = append(list, m)
		}
	}
	slices.SortFunc(list, func(a, b meeting) int { return cmp.Compare(a.address, b.address) })
	return list
}

// at reports whether a non-member has just answered at an address.
func (s *nonMembers) at(address string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	m, ok := s.met[address]
	return ok && time.Since(m.last) < nonMemberFor
}

// gossipingAt returns the non-member whose memberlist was recently at an address.
func (s *nonMembers) gossipingAt(address string) (id protocol.NodeID, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.met {
		if m.gossip == address && time.Since(m.last) < 2*nonMemberFor {
			return m.id, true
		}
	}
	return 0, false
}

// noteNonMember notes that the peer of a stream is of another cluster.
func (d *driver) noteNonMember(s *transport.Stream, why protocol.Reason) {
	of, ok := d.peers.of(s)
	if !ok {
		return
	}
	d.union.noteRefusal(s.Address(), why)
	address := cmp.Or(s.Address(), of.hello.Address)
	if m, log := d.nonMembers.note(address, of.hello, why); log {
		d.log.Warn("gossip: a node of another cluster is refused; "+d.nonMemberRemedy(m), "node", m.name, "address", address, "because", why.String())
	}
}

// nonMemberFaults returns a fault for each node of another cluster that this node keeps refusing.
func (n *Node) nonMemberFaults() (list []registry.Fault) {
	for _, m := range n.nonMembers.lasting() {
		if !n.members.has(m.id) {
			list = append(list, fault.WithRemedy(fault.ClusterDegraded, "",
				fmt.Sprintf("peer %s at %s is of another cluster, and is refused", m.name, m.address), n.nonMemberRemedy(m)))
		}
	}
	return list
}

func (n *Node) nonMemberRemedy(m meeting) string {
	if m.why == protocol.ReasonStranded {
		return strandedRemedy
	}
	return "correct gossip.join, and give each cluster its own key; or to make one cluster of the two, run `" + n.command("edgecache members join "+m.address) + "`"
}

const strandedRemedy = "start the dead members of the unsynced cluster, or if they are gone for good, run there: " + forgetFailed

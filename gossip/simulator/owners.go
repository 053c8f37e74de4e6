package simulator

import (
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ownership"
)

const (
	registryName = "registry"
	noticeWithin = 3 * protocol.Second // so long a node may take to notice that it has lost the registry, or has it again
	handOver     = 5 * protocol.Second // then no work may be left with a node that cannot do it
)

// An access is a node's way to the registry.
type access struct {
	other     bool // it is configured differently, so it has another fingerprint
	lost      bool
	changedAt protocol.Time // when lost last changed
	noticedAt protocol.Time // from when on the node knows of that
	said      *ownership.Announcement
}

// cutRegistry takes the registry from a node, or gives it back. A cut may outlast
// all other faults.
func (s *sim) cutRegistry(n *node) {
	a := &n.registry
	if s.now-a.changedAt < handOver+protocol.Second {
		return
	}
	a.lost, a.changedAt, a.noticedAt = !a.lost, s.now, s.now+s.upTo(noticeWithin)
	s.trace("%s reaches the registry: %t", n.name, !a.lost)
}

// announce tells the peers what this node can do, if they have not heard it.
func (n *node) announce() {
	s, a := n.s, &n.registry
	if n.paused || s.Faults&RegistryCuts == 0 {
		return
	}
	reaches := !a.lost || s.Break == BreakReachUntold
	if a.said == nil || s.now >= a.noticedAt && a.said.Registries[0].Reaches != reaches {
		fingerprint := fmt.Sprint(a.other && s.Break != BreakOneFingerprint)
		a.said = &ownership.Announcement{Registries: []ownership.Capability{{Name: registryName, Fingerprint: fingerprint, Reaches: reaches}}}
	}
	said := a.said
	for _, end := range n.streams {
		if end.told != said {
			n.tell(said)
			return
		}
	}
}

func (n *node) tell(said *ownership.Announcement) {
	for _, end := range n.inOrder() {
		if _, ready := n.core.Peer(end.number); ready && end.told != said && len(end.line) < mostStuck {
			end.told = said
			n.s.carry(end, func(b *stream) { b.heard = said })
		}
	}
}

// group returns the members among which a node chooses owners, and their
// processes by id.
func (n *node) group() (*ownership.Group, map[uint64]*node) {
	workers := n.core.Workers()
	var members []ownership.Member
	nodes := map[uint64]*node{}
	add := func(o *node, id protocol.NodeID, said *ownership.Announcement) {
		members = append(members, ownership.Member{ID: uint64(id), Self: o == n, Synced: slices.Contains(workers, id), Said: said})
		nodes[uint64(id)] = o
	}
	add(n, n.disk.id, n.registry.said)
	for _, end := range n.inOrder() {
		if id, ready := n.core.Peer(end.number); ready && end.heard != nil {
			add(end.peer.from, id, end.heard)
		}
	}
	return ownership.Choose(members).Registry(registryName), nodes
}

// auditOwners regularly checks the owners, in runs in which nothing excuses a
// late hand-over.
func (s *sim) auditOwners() {
	if s.calm || !s.onlySickness() {
		return
	}
	s.after(250*protocol.Millisecond, s.auditOwners)
	for _, n := range s.nodes {
		if n.synced > n.clock() {
			n.syncedAt = s.now
		}
	}
	s.checkOwners()
}

// checkOwners checks that each healthy node gives each name to a node that can
// do the work.
func (s *sim) checkOwners() {
	if s.Faults&RegistryCuts == 0 {
		return
	}
	for _, n := range s.nodes {
		if !s.isWorker(n) {
			continue
		}
		group, nodes := n.group()
		for i := range names {
			name := fmt.Sprintf("service-%d", i)
			if w, ok := group.Owner(name); !ok {
				s.violated("%s knows no owner of %s", n.name, name)
			} else if why := s.unfit(nodes[w.ID], n); why != "" {
				s.violated("%s gives %s to %s, which %s", n.name, name, nodes[w.ID].name, why)
			}
		}
	}
}

// isWorker reports whether a node is healthy.
func (s *sim) isWorker(n *node) bool { return n.up && !n.gone && n != s.sick }

// unfit says why a node must not be an owner for another one any more, or
// returns "".
func (s *sim) unfit(owner, of *node) string {
	able := func(o *node) bool {
		a := o.registry
		return s.isWorker(o) && a.other == of.registry.other && !a.lost && s.now-a.changedAt > handOver
	}
	cutOff := s.link(owner, of).noTCP || s.link(of, owner).noTCP
	switch a := owner.registry; {
	case a.other != of.registry.other:
		return "has another fingerprint"
	case a.lost && s.now-a.changedAt > handOver && slices.ContainsFunc(s.nodes, able):
		return "lost the registry long ago, though another node has it"
	case cutOff && s.now-s.sickAt > handOver:
		return "it has not reached for long"
	case !s.calm && s.now-owner.syncedAt > handOver:
		return "has been unsynced for long"
	}
	return ""
}

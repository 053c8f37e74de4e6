package gossip

import (
	"errors"

	"github.com/hashicorp/memberlist"
)

var (
	errExpelled = errors.New("it was expelled from the cluster")
	errNoMember = errors.New("it is not a member")
)

// NotifyAlive implements memberlist.AliveDelegate. It refuses expelled nodes,
// so that memberlist takes them for dead, whatever other nodes say. It also
// refuses non-members: memberlist goes on sending to the address of a dead node,
// where a node of another cluster may listen by now. joinPeers adds a new
// member once the streams have let it in.
func (m *memberlistNode) NotifyAlive(n *memberlist.Node) error {
	switch h, err := parseMeta(n.Meta); {
	case n.Name == m.name:
	case err != nil || !m.node.members.has(h.Node):
		return errNoMember
	case m.node.members.expelled(h.Node):
		return errExpelled
	}
	return nil
}

// shuns reports whether an address belongs to an expelled node or a non-member.
// The node sends nothing there, so that memberlist finds the node dead.
func (m *memberlistNode) shuns(address string) bool {
	if id, ok := m.node.nonMembers.gossipingAt(address); ok && !m.node.members.has(id) {
		return true
	}
	if !m.node.members.anyExpelled() {
		return false
	}
	for _, h := range m.nodes() {
		if h.Gossip == address && m.node.members.expelled(h.Node) {
			return true
		}
	}
	return false
}

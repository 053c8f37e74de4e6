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
)

const (
	outdatedFault  = "runs a release before 0.9, and is refused"
	outdatedRemedy = "upgrade to 0.9 first"
)

// outdated has the nodes that this node has refused because their release is too old.
type outdated struct {
	mu  sync.Mutex // protects met
	met map[protocol.NodeID]outdatedNode
}

type outdatedNode struct {
	hello           protocol.Hello
	refused, logged time.Time
}

func (o outdatedNode) String() string {
	return fmt.Sprintf("peer %s at %s %s", o.hello.Name, o.hello.Address, outdatedFault)
}

// note notes a refusal, and reports whether to log it.
func (o *outdated) note(h protocol.Hello) (log bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	if o.met == nil || len(o.met) >= mostRefusals {
		o.met = map[protocol.NodeID]outdatedNode{}
	}
	logged := o.met[h.Node].logged
	if log = now.Sub(logged) >= refusalAgain; log {
		logged = now
	}
	o.met[h.Node] = outdatedNode{h, now, logged}
	return log
}

// upgraded forgets the node that a newer one has replaced. On a new disk, that has another id.
func (o *outdated) upgraded(h protocol.Hello) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.met, func(id protocol.NodeID, old outdatedNode) bool { return id == h.Node || old.hello.Address == h.Address })
}

// recent returns the nodes that were refused recently, by name.
func (o *outdated) recent() (list []outdatedNode) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, old := range o.met {
		if time.Since(old.refused) < refusedFor {
			list = append(list, old)
		}
	}
	slices.SortFunc(list, func(a, b outdatedNode) int {
		return cmp.Or(cmp.Compare(a.hello.Name, b.hello.Name), cmp.Compare(a.hello.Node, b.hello.Node))
	})
	return list
}

// refuseOutdated closes a stream before its node becomes a peer, so no other code meets such a node.
// The node gets the only reason about versions that it knows. That keeps it from beginning a cluster
// of its own.
func (n *Node) refuseOutdated(s *transport.Stream, h protocol.Hello) {
	if n.outdated.note(h) {
		n.log.Warn("gossip: a peer "+outdatedFault+": "+outdatedRemedy, "node", h.Name, "address", h.Address, "version", h.Version)
	}
	s.Send(protocol.AppendFrame(nil, protocol.Refused{Reason: protocol.ReasonVersion}))
	s.Close()
}

package gossip

import (
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// owners has what this node announces, and what follows from the announcements
// of all members.
type owners struct {
	table atomic.Pointer[ownership.Table]        // only the driver sets it
	own   atomic.Pointer[ownership.Announcement] // nil: nothing was announced yet
	mu    sync.Mutex                             // held while own is replaced

	returning sync.Map // has the ids for which [Node.Returns] holds
}

// Returns reports whether the last announcement of a member said that it may soon be back. That outlasts its stream.
func (n *Node) Returns(member uint64) bool {
	_, returns := n.owners.returning.Load(member)
	return returns
}

func (o *owners) noteReturn(member uint64, returns bool) {
	if returns {
		o.returning.Store(member, struct{}{})
	} else {
		o.returning.Delete(member)
	}
}

// Announce changes what this node says about itself. change gets a copy of the
// present announcement, and may replace its lists, but not their elements. It
// must not wait. The members hear of the result within 100 ms.
func (n *Node) Announce(change func(*ownership.Announcement)) {
	n.owners.mu.Lock()
	defer n.owners.mu.Unlock()
	was := n.announced()
	next := *was
	if change(&next); !next.Equal(was) {
		n.owners.own.Store(&next)
	}
}

var nothingAnnounced = new(ownership.Announcement)

func (n *Node) announced() *ownership.Announcement {
	if a := n.owners.own.Load(); a != nil {
		return a
	}
	return nothingAnnounced
}

// Ownership returns who fetches, watches and follows what, and what the members
// have announced. It takes no lock.
func (n *Node) Ownership() *ownership.Table { return n.owners.table.Load() }

// owner returns the node that owns a key, or 0 if there is none.
func (n *Node) owner(k registry.Key) protocol.NodeID {
	t := n.Ownership()
	g := t.Registry(k.Registry)
	if g == nil {
		return protocol.NodeID(t.OwnerAmongAll(k.Registry, k.Name))
	}
	if w, ok := g.Owner(k.Name); ok {
		return protocol.NodeID(w.ID)
	}
	return 0
}

// peerToAsk returns the node that fetches a key for this one, or 0 if there is
// none. For a key that this node owns, that is its deputy.
func (n *Node) peerToAsk(k registry.Key) protocol.NodeID {
	owner := n.owner(k)
	if owner != n.self() {
		return owner
	}
	if w, ok := n.Ownership().Registry(k.Registry).Deputy(k.Name); ok {
		return protocol.NodeID(w.ID)
	}
	return 0
}

// AskToWatch asks a member to watch some names. It does not wait for the reply,
// and the request may be lost.
func (n *Node) AskToWatch(member uint64, r ownership.Request) {
	frame := appendRequest(nil, r)
	n.onDriver(func(d *driver) {
		for conn, l := range d.links {
			if peer, ready := d.core.Peer(conn); ready && uint64(peer) == member {
				d.sendSoon(l, outgoing{frame: frame})
			}
		}
	})
}

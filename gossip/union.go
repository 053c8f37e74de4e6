package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/base/retry"
)

// Join makes one cluster of this node's and that of the node at an address, which is
// that node's gossip.peer_listen. It returns nil once this node is synced with the
// members of both, also if they were one cluster before.
func (n *Node) Join(ctx context.Context, address string) error {
	if host, port, err := net.SplitHostPort(address); err != nil || host == "" || port == "" {
		return fmt.Errorf("%q: host:port of a member of the other cluster expected, for example edge-1:7402", address)
	}
	if !n.union.begin(address) {
		return errors.New("this node is joining a cluster already: wait until that has ended")
	}
	defer n.union.end()
	var peer protocol.NodeID
	for {
		if !n.peers.connectedTo(peer) {
			if err := n.transport.Dial(ctx, address); err != nil {
				return n.unfinishedJoin(peer, err)
			}
			peer = n.peers.answeredAt(address)
		}
		if peer == n.self() {
			return fmt.Errorf("%s %w: name a member of the other cluster", address, ErrSelf)
		}
		if err := retry.Sleep(ctx, dialEvery); err != nil {
			return n.unfinishedJoin(peer, err)
		}
		if n.union.isStranded() {
			return fmt.Errorf("%s: %s", protocol.ReasonStranded, strandedRemedy)
		}
		if n.isSyncedWith(ctx, peer) {
			return nil
		}
	}
}

// isSyncedWith reports whether this node and another are synced members of one cluster.
func (n *Node) isSyncedWith(ctx context.Context, peer protocol.NodeID) bool {
	return n.askDriver(ctx, func(d *driver) error {
		if synced := d.core.SyncedMembers(); !slices.Contains(synced, peer) || !slices.Contains(synced, d.self()) {
			return errors.New("not synced")
		}
		return nil
	}) == nil
}

// unfinishedJoin says how far a join has come that ends with an error.
func (n *Node) unfinishedJoin(peer protocol.NodeID, err error) error {
	switch refusal := n.refusals.ofThis(); {
	case refusal != "":
		return errors.New(refusal)
	case peer != 0 && n.members.has(peer):
		return errors.New("the clusters are uniting, but are not synced yet: edgecache members shows who is missing")
	case peer != 0:
		return fmt.Errorf("the node there has not become a member, so see its status: %w", err)
	}
	return err
}

// A union is an operator's order to unite with another cluster. It holds while [Node.Join] runs.
type union struct {
	mu       sync.Mutex // protects the fields below
	address  string     // "": there is no order
	stranded bool       // see [protocol.ReasonStranded]
}

// begin reports false if another order holds.
func (u *union) begin(address string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.address != "" {
		return false
	}
	u.address, u.stranded = address, false
	return true
}

func (u *union) end() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.address = ""
}

func (u *union) isOrderedAt(address string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.address != "" && u.address == address
}

// noteRefusal notes why the core has refused the node at an address that was dialed.
func (u *union) noteRefusal(address string, why protocol.Reason) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.stranded = u.stranded || address != "" && address == u.address && why == protocol.ReasonStranded
}

func (u *union) isStranded() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.stranded
}

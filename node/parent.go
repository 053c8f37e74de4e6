package node

import (
	"cmp"
	"context"
	"net"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// guests gives the connections of leaves, which arrive on the port for members, to the
// parent.
func (n *Node) guests() transport.Guests {
	return transport.Guests{Protocol: link.Protocol, Serve: func(c net.Conn) { n.parent.Serve(c) }}
}

// openParent begins to take leaves, if the node has a port for them. It must be called
// before the node joins its cluster.
func (n *Node) openParent(cfg *config.Config) (err error) {
	o := link.ParentSetup{
		Self: n.self(), Policy: cfg.LeafPolicy(),
		Admit: n.server.AdmitLeaf, Rotations: n.rotations, Draining: n.draining.Load, Logger: n.log,
	}
	switch {
	case n.gossip != nil:
		o.Members, o.File = n.gossip, cfg.InDataDir("cluster.json")
		o.Shunned = func() bool { ready, _ := n.restart.Ready(); return !ready }
		o.Roster, o.Flags = cfg.InDataDir("leaves.json"), n.flags
	case n.leaf != nil && cfg.Leaves.Listen != "":
		o.Above = n.leaf
	default:
		return nil
	}
	o.Handler = n.forLeaves()
	if n.parent, err = link.OpenParent(o); err != nil {
		if n.gossip != nil { // the certificate may be that of gossip.tls, and the error must name that key
			return cmp.Or(cfg.Gossip.Check(), err)
		}
		return explainListen(err)
	}
	n.onClose(n.parent.Close)
	return nil
}

// forLeaves returns who gets the frames of this node's leaves.
func (n *Node) forLeaves() link.Handler {
	n.onClose(n.deployedDown.Close)
	return link.Split{Freezes: n.freezes.ForLeaves(), Lease: n.leaseDown(), Deployed: n.deployedDown, Copies: n.newCopiesDown()}
}

func (n *Node) self() link.Self {
	return link.Self{Name: n.options.Name, Version: n.version, Zone: n.options.Zone}
}

// answerMember serves the call of another member.
func (n *Node) answerMember(ctx context.Context, from uint64, request []byte) []byte {
	if answer := n.parent.Answer(ctx, request); answer != nil {
		return answer
	}
	if answer := n.lease.Answer(ctx, request); answer != nil {
		return answer
	}
	if answer := n.freezes.Answer(ctx, from, request); answer != nil {
		return answer
	}
	if answer := n.rotations.Answer(from, request); answer != nil {
		return answer
	}
	if answer := n.mirrors.keeper.Answer(from, request); answer != nil {
		return answer
	}
	if answer := n.answerPluginLog(request); answer != nil {
		return answer
	}
	if answer := n.restart.Answer(ctx, request); answer != nil {
		return answer
	}
	return n.rollouts.Serve(ctx, from, request)
}

// Fleet returns the members and a page of the leaves below them. On a leaf, it returns
// those below that leaf.
func (n *Node) Fleet(ctx context.Context, q registry.FleetQuery) registry.Fleet {
	var members []registry.MemberStatus
	if n.leaf == nil {
		members = n.Members()
	}
	if n.parent != nil {
		return n.parent.View(ctx, q, members)
	}
	var alone registry.Fleet
	for _, m := range members {
		alone.Members = append(alone.Members, registry.FleetMember{MemberStatus: m})
	}
	return alone
}

// reloadFleet applies the sections `parent` and `leaves`.
func (n *Node) reloadFleet(cfg *config.Config) {
	if n.parent != nil {
		n.parent.SetPolicy(cfg.LeafPolicy())
	}
	if n.leaf != nil {
		n.leaf.SetOptions(cfg.Parent)
	}
}

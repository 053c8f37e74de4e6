package node

import (
	"cmp"
	"context"
	"net"
	"path/filepath"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/fleet/link"
	"github.com/edgecache/edgecache/registry"
)

// guests gives the connections of leaves, which arrive on the port for members, to the
// parent.
func (n *Node) guests() transport.Guests {
	return transport.Guests{Protocol: link.Protocol, Serve: func(c net.Conn) { n.parent.Serve(c) }}
}

// openParent begins to take leaves, if the node has a port for them. It must be called
// before the node joins its cluster.
func (n *Node) openParent(cfg *Config) (err error) {
	o := link.ParentSetup{
		Self: n.self(), Policy: cfg.leafPolicy(),
		Admit: n.server.AdmitLeaf, Draining: n.draining.Load, Logger: n.log,
	}
	switch {
	case n.gossip != nil:
		o.Members, o.File = n.gossip, cfg.inDataDir("cluster.json")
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
	return link.Split{Lease: n.leaseDown(), Copies: n.newCopiesDown()}
}

func (n *Node) self() link.Self {
	return link.Self{Name: n.options.Name, Version: n.version, Zone: n.options.Zone}
}

// inDataDir returns the path of a file, or "" if the node has no disk.
func (c *Config) inDataDir(name string) string {
	if c.Node.DataDir == "" {
		return ""
	}
	return filepath.Join(c.Node.DataDir, name)
}

func (c *Config) leafPolicy() link.Policy {
	p := link.Policy{LeavesOptions: c.Leaves}
	p.TLS = cmp.Or(p.TLS, link.TLS{Cert: c.Gossip.TLS.Cert, Key: c.Gossip.TLS.Key})
	host, _, _ := net.SplitHostPort(cmp.Or(c.Leaves.Listen, c.Gossip.PeerListen))
	p.Loopback = transport.IsLoopback(host)
	if c.HTTP.TLS.ClientCA != "" {
		p.Bypassed = "http.tls.client_ca"
	} else if len(c.Filters) > 0 {
		p.Bypassed = "filters"
	}
	return p
}

// answerMember serves the call of another member.
func (n *Node) answerMember(ctx context.Context, from uint64, request []byte) []byte {
	if answer := n.parent.Answer(ctx, request); answer != nil {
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
func (n *Node) reloadFleet(cfg *Config) {
	if n.parent != nil {
		n.parent.SetPolicy(cfg.leafPolicy())
	}
	if n.leaf != nil {
		n.leaf.SetOptions(cfg.Parent)
	}
}

package testkit

import (
	"cmp"
	"fmt"
	"maps"
	"testing"
)

// A Cluster gives nodes their names and addresses, and writes into their configurations how
// they find each other. A test adds the nodes, changes what differs in each, configures them, and
// starts them:
//
//   - [Node.Parents] makes a node a leaf. All others are members.
//   - [Process.Program] lets a node run a release from [BuildRelease].
//   - Front and Uplink of the package relay put a link that can fail before a member, or above a leaf.
type Cluster struct {
	Nodes []*Node

	Seeds      int     // how many of the first members are in gossip.join; 0: all
	Standalone bool    // the members get no section gossip, and so know nothing of each other
	Gossip     Section // further keys of that section, for each member
	Parent     Section // the same for each leaf

	t       testing.TB
	program string
}

// NewCluster returns a cluster without nodes.
func NewCluster(t testing.TB, program string) *Cluster { return &Cluster{t: t, program: program} }

// Add returns a further node with reserved ports. It has no configuration, and has not been started.
func (c *Cluster) Add() *Node {
	c.t.Helper()
	return c.AddAt(Address(c.t), Address(c.t), Address(c.t), Address(c.t))
}

// AddAt is [Cluster.Add] with these addresses. If gossip is empty, the node chooses one.
func (c *Cluster) AddAt(data, admin, peer, gossip string) *Node {
	c.t.Helper()
	n := NewNode(c.t, c.program, data, admin)
	n.Name, n.Peer, n.gossip, n.cluster = fmt.Sprint("edge-", len(c.Nodes)+1), peer, gossip, c
	c.Nodes = append(c.Nodes, n)
	return n
}

// seeds returns the addresses at which nodes join the cluster.
func (c *Cluster) seeds() (join []string) {
	for _, n := range c.Nodes {
		if n.Parents == nil && (c.Seeds == 0 || len(join) < c.Seeds) {
			join = append(join, cmp.Or(n.Advertised, n.Peer))
		}
	}
	return join
}

// connect adds to a node's configuration the section parent or gossip.
func (c *Cluster) connect(n *Node, config map[string]Section) {
	switch {
	case n.Parents != nil:
		config["parent"] = Section{"address": n.Parents}
		maps.Copy(config["parent"], c.Parent)
	case !c.Standalone:
		gossip := Section{"peer_listen": n.Peer, "advertise": n.Advertised, "listen": n.gossip, "join": c.seeds()}
		maps.DeleteFunc(gossip, func(_ string, value any) bool { return value == "" })
		maps.Copy(gossip, c.Gossip)
		config["gossip"] = gossip
	}
}

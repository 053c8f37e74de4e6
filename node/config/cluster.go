package config

import (
	"cmp"
	"net"
	"path/filepath"
	"reflect"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
)

// Clustered reports whether the section `gossip` differs from its defaults,
// which means that the node is in a cluster.
func (c *Config) Clustered() bool {
	o := c.Gossip
	if len(o.Join) == 0 {
		o.Join = nil // an empty list is the same as none
	}
	return !reflect.DeepEqual(o, gossip.Defaults())
}

// completeGossip sets the listeners that the section `gossip` does not name.
// It also names the place for changed keys.
func (c *Config) completeGossip() {
	if c.Node.DataDir != "" {
		c.Gossip.KeptKeys = filepath.Join(c.Node.DataDir, "gossip-keys.json")
	}
	for i, address := range c.Gossip.Join {
		c.Gossip.Join[i] = link.WithPort(address)
	}
	c.Gossip = c.Gossip.WithListeners()
}

// IsLeaf reports whether the section `parent` differs from its defaults.
func (c *Config) IsLeaf() bool {
	o := c.Parent
	if len(o.Address) == 0 {
		o.Address = nil // an empty list is the same as none
	}
	return !reflect.DeepEqual(o, link.ParentDefaults())
}

// validateFleet checks the sections `parent` and `leaves`.
func (c *Config) validateFleet(m *strictyaml.Mistakes) {
	m.Section("leaves", c.Leaves.Validate())
	if !c.IsLeaf() {
		switch {
		case c.Leaves.Listen != "":
			m.Add("leaves.listen", "it is only for a node with a parent; other nodes take leaves on gossip.peer_listen, also if they are alone")
		case c.Leaves.TLS != link.TLS{} && !c.Clustered():
			m.Add("leaves.tls", "this node has no port for leaves: set gossip.peer_listen, also if it is alone")
		}
		return
	}
	m.Section("parent", c.Parent.Validate())
	if len(c.Registries) > 0 {
		m.Add("registries", "a leaf gets its registries from its parent: remove either registries or parent")
	}
	if len(c.Feeds) > 0 {
		m.Add("feeds", "a leaf follows no feeds: move them to the members, or remove parent")
	}
	if c.Clustered() {
		m.Add("gossip", "a leaf is no member of the cluster: remove either gossip or parent; a leaf has leaves.listen for leaves of its own, and parent.unsynced")
	}
	if c.Leaves.Listen == "" && c.Leaves.TLS != (link.TLS{}) {
		m.Add("leaves.tls", "this node has no port for leaves: set leaves.listen")
	}
}

// LeafPolicy returns which leaves the node takes.
func (c *Config) LeafPolicy() link.Policy {
	p := link.Policy{LeavesOptions: c.Leaves}
	p.TLS = cmp.Or(p.TLS, link.TLS{Cert: c.Gossip.TLS.Cert, Key: c.Gossip.TLS.Key})
	host, _, _ := net.SplitHostPort(cmp.Or(c.Leaves.Listen, c.Gossip.PeerListen))
	p.Loopback = transport.IsLoopback(host)
	return p
}

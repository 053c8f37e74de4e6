package node

import (
	"context"
	"reflect"
	"time"

	"github.com/edgecache/edgecache/internal/fleet/link"
	"github.com/edgecache/edgecache/strictyaml"
)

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

// probeLimit is below the time that doctor gives a check.
const probeLimit = 4 * time.Second

// ProbeParents asks each address of parent.address whether it would take this leaf.
func (c *Config) ProbeParents(ctx context.Context) ([]link.Probe, error) {
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	l, err := link.NewLeaf(link.LeafSetup{Self: link.Self{Name: c.Node.Name}, Options: c.Parent, File: c.inDataDir(parentFile)})
	if err != nil {
		return nil, err
	}
	defer l.Close()
	return l.Probe(ctx), nil
}

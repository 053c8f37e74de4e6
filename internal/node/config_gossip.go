package node

import (
	"net"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/fleet/link"
)

// completeGossip sets the listeners that the section `gossip` does not name. A
// node with only certificates may have given the default port of memberlist to
// another listener, since earlier versions ran no memberlist there. Then
// memberlist gets any free port. It also names the place for changed keys.
func (c *Config) completeGossip() {
	if c.Node.DataDir != "" {
		c.Gossip.KeptKeys = filepath.Join(c.Node.DataDir, "gossip-keys.json")
	}
	for i, address := range c.Gossip.Join {
		c.Gossip.Join[i] = link.WithPort(address)
	}
	named := c.Gossip.Listen != ""
	c.Gossip = c.Gossip.WithListeners()
	host, port, err := net.SplitHostPort(c.Gossip.Listen)
	if named || err != nil || !c.Gossip.AgreesOnKey() {
		return
	}
	for _, other := range []string{c.HTTP.Listen, c.Admin.Listen, c.DNS.Listen, c.Nacos.Listen, c.Gossip.PeerListen} {
		if strings.HasSuffix(other, ":"+port) {
			c.Gossip.Listen = net.JoinHostPort(host, "0")
		}
	}
}

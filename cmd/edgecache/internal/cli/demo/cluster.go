package demo

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"

	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
)

const anyPort = "127.0.0.1:0"

var nodeNames = []string{"demo-1", "demo-2", "demo-3"}

// ownConfig is the part of the configuration in which the nodes differ.
const ownConfig = `node: {name: %s, data_dir: %q, relative_to: file}
store: {min_free: 0%%}
http: {listen: %q}
admin: {listen: %q}
dns: {listen: %q}
gossip: {peer_listen: "127.0.0.1:0", join: [%s]}
log: {level: error}
`

// A cluster is the demo's nodes, which run in this process.
type cluster struct {
	dir     string     // has their configurations and their data
	shared  string     // the part of the configuration that is the same for all
	first   node.Addrs // where the first node listens; the system chooses the others' ports
	options node.Options
	nodes   []*node.Node
}

// start starts all nodes, with the data that they had before. If it fails, the
// caller must still stop the cluster.
func (c *cluster) start() error {
	at, join := c.first, ""
	for _, name := range nodeNames {
		own := fmt.Sprintf(ownConfig, name, filepath.Join(c.dir, name), at.HTTP, at.Admin, at.DNS, join)
		n, err := c.startNode(filepath.Join(c.dir, name+".yaml"), own+c.shared)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
		at, join = node.Addrs{HTTP: anyPort, Admin: anyPort, DNS: anyPort}, fmt.Sprintf("%q", c.nodes[0].Addrs().Peer)
	}
	return nil
}

// startNode writes a configuration to a file and runs a node with it, like the
// command serve.
func (c *cluster) startNode(path, text string) (*node.Node, error) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return nil, err
	}
	o := c.options
	o.Source = config.Source{File: path}
	cfg, _, err := o.Source.Load()
	if err != nil {
		return nil, err
	}
	n, err := node.New(cfg, o)
	if err != nil {
		return nil, err
	}
	if err := n.Open(); err != nil {
		return nil, errors.Join(fmt.Errorf("%w (here by --listen or --admin)", err), n.Close())
	}
	return n, nil
}

// stop closes all nodes. Only what is on their disks remains.
func (c *cluster) stop() error {
	var errs []error
	for _, n := range c.nodes {
		errs = append(errs, n.Close())
	}
	c.nodes = nil
	return errors.Join(errs...)
}

func dataURL(n *node.Node) string { return "http://" + n.Addrs().HTTP }

// freeAddress returns the address if its port is free. Otherwise it returns
// another address of this machine, with a free port, and says so.
func freeAddress(out io.Writer, address string) (string, error) {
	l, err := net.Listen("tcp", address)
	if err == nil {
		return address, l.Close()
	}
	l, other := net.Listen("tcp", anyPort)
	if other != nil {
		return "", err
	}
	free := l.Addr().String()
	fmt.Fprintf(out, "%s is taken: the demo uses %s\n", address, free)
	return free, l.Close()
}

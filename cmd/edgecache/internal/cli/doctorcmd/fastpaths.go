package doctorcmd

import (
	"context"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// lookAtFastPaths names the fast paths that are off. The node works without them, so none is wrong.
func (p *patient) lookAtFastPaths(_ context.Context, n *doctor.Notes) {
	for _, path := range p.fastPaths() {
		switch {
		case path.Name == node.Sendfile && !p.hasMirror():
		case path.Off != "":
			n.Doubt(path.Remedy, "%s is off: %s", path.Name, path.Off)
		default:
			n.Saw("%s", path.Name)
		}
	}
}

// fastPaths returns what the running node has found. This process stands in only for a node that
// does not run, because it may be outside of the node's sandbox.
func (p *patient) fastPaths() []registry.FastPath {
	switch {
	case p.running != nil:
		return p.running.FastPaths
	case p.process != nil:
		return nil
	case p.cfg.Node.DataDir == "":
		return node.TryFastPaths(p.cfg, "")
	}
	dir, _, _ := config.ExistingDir(p.cfg.Node.DataDir) // the check of the disk reports an error
	return node.TryFastPaths(p.cfg, dir)
}

func (p *patient) hasMirror() bool {
	for range p.cfg.MirrorPorts {
		return true
	}
	return false
}

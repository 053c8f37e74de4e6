package node

import (
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// mirrorsServing is the server's Deps.Serving.
func (n *Node) mirrorsServing(names []string, url string) []registry.Selector {
	var all []*mirror.Options
	for _, name := range names {
		o := &mirror.Options{Name: name}
		if s := n.mirrors.server(name); s != nil {
			o = s.Naming()
		} else if in, ok := n.inheritedMirror(name); ok { // a leaf can invalidate a mirror for which it has no port
			o = in.applyTo(*o)
		}
		all = append(all, o)
	}
	return mirror.Serving(all, n.mirrors.config.Load().HTTP.Hosts, url)
}

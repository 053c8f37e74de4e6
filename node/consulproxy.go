package node

import (
	"net/url"
	"slices"

	face "github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
)

// newUpstream returns the Consul that consul.proxy means, or nil if that is off.
func (n *Node) newUpstream(cfg *config.Config, opened sources) (*face.Upstream, error) {
	r, err := cfg.ProxiedConsul()
	if r == nil || err != nil {
		return nil, err
	}
	o := r.Options.(*consul.Options)
	u := &face.Upstream{Registry: r.Name, Address: o.Addresses(), TLS: o.TLS, Query: url.Values{}, Token: o.Secret, Name: askedFor(r.Ask),
		KeyStores: cfg.KeyStores(), Sole: isSole(cfg, r), Shared: n.shared(opened, r.Name)}
	for key, value := range map[string]string{"dc": o.Datacenter, "ns": o.Namespace, "partition": o.Partition} {
		if value != "" {
			u.Query.Set(key, value)
		}
	}
	return u, u.Open()
}

// isSole reports whether the node has all services of this Consul as they are, and no others.
func isSole(cfg *config.Config, r *config.Registry) bool {
	o := r.Options.(*consul.Options)
	narrowed := len(o.Tags) > 0 || len(o.NodeMeta) > 0 || r.Ask != "{name}" || !slices.Equal(r.Services, registry.Strings{"*"})
	return !narrowed && !slices.ContainsFunc(cfg.Registries, func(other config.Registry) bool {
		return other.Kind == registry.KindService && other.Name != r.Name
	})
}

// useUpstream lets further requests go to this Consul, or to none if it is nil.
func (n *Node) useUpstream(u *face.Upstream) {
	if old := n.upstream.Swap(u); old != nil {
		old.Close()
	}
}
